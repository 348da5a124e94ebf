/** The values of the `--kubernetes.*` and `--operator.*` flags. */
import type { extraOperatorKinds } from './translate.ts';

export type ExtraKind = (typeof extraOperatorKinds)[number];
const limitNames = [
  'sampleLimit',
  'targetLimit',
  'labelLimit',
  'labelNameLengthLimit',
  'labelValueLengthLimit',
  'keepDroppedTargets',
  'bodySizeLimit',
] as const;

export interface KubernetesFlags {
  /** Empty for in-cluster access. */
  readonly kubernetesKubeconfig: string;
  readonly kubernetesNodeName: string;
  readonly kubernetesPod: string;
  readonly kubernetesStatefulSet: string;
  readonly operatorEnable: boolean;
  readonly operatorSelector: string;
  readonly operatorNamespaceSelector: string;
  /** Empty for all namespaces. */
  readonly operatorNamespaces: readonly string[];
  readonly operatorExtraKinds: readonly ExtraKind[];
  readonly operatorMatcherStrategy: 'OnNamespace' | 'None';
  readonly operatorServiceAccountNamespaces: readonly string[];
  readonly operatorEnforcedNamespaceLabel: string;
  readonly operatorUnenforcedNamespaces: readonly string[];
  readonly operatorEnforcedLimits: readonly string[];
  readonly operatorDashboardSelector: string;
}

export function parseLimit(text: string): { name: (typeof limitNames)[number]; value: number } {
  const [, given, digits] = /^(\w+)=([1-9]\d*)$/.exec(text) ?? [];
  const name = limitNames.find((each) => each === given);
  if (name !== undefined) return { name, value: Number(digits) };
  throw new Error(
    `expected NAME=NUMBER, with a number above 0 and one of the names ${limitNames.join(', ')}`,
  );
}
