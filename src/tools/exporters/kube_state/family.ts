/** The building blocks of metric families that are derived from Kubernetes objects. */
import type { KubernetesObject } from '../../../collect/discovery/index.ts';

/** An absent label value is exposed as the empty string. */
export type SampleLabels = Readonly<Record<string, string | undefined>>;
export type Sample = readonly [labels: SampleLabels, value: number];

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
}

export interface StateObject<Spec = object, Status = object> {
  readonly metadata: KubernetesObject['metadata'] & {
    readonly generation?: number;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
  };
  readonly spec: Spec;
  readonly status: Status & { readonly phase?: string; readonly conditions?: readonly Condition[] };
}

/** A number is one sample without further labels, and undefined is none. */
export type Family<T> = readonly [help: string, read: (object: T) => readonly Sample[] | number | undefined];

export interface Resource<T = never> {
  readonly apiVersion: string;
  /** Family names start with `kube_KIND`. */
  readonly kind: string;
  /** The label with the object's name, if it is not `kind`. */
  readonly nameLabel?: string;
  readonly hasUidLabel?: boolean;
  readonly isMetadataOnly?: boolean;
  /** By the rest of the name. */
  readonly families: Readonly<Record<string, Family<T>>>;
}

export const info = (labels: SampleLabels = {}): Sample[] => [[labels, 1]];

export const unixSeconds = (time: string | undefined): number | undefined =>
  time ? Math.floor(Date.parse(time) / 1000) : undefined;

export const sanitized = (name: string): string => name.replaceAll(/[^a-zA-Z0-9_]/g, '_');

/** One sample for each state, of which the current one is 1. */
export const stateSet = (label: string, states: readonly string[], current: string | undefined): Sample[] =>
  current ? states.map((state) => [{ [label]: state }, Number(state === current)]) : [];

const conditionStatuses = ['true', 'false', 'unknown'];

export const conditionOfType = ({ status }: StateObject, type: string): Sample[] =>
  stateSet(
    'condition',
    conditionStatuses,
    status.conditions?.find((each) => each.type === type)?.status.toLowerCase(),
  );

export const allConditions = (
  { status }: StateObject,
  moreLabels?: (condition: Condition) => SampleLabels,
): Sample[] =>
  (status.conditions ?? []).flatMap((each) =>
    stateSet('status', conditionStatuses, each.status.toLowerCase()).map(
      ([labels, value]): Sample => [{ ...moreLabels?.(each), condition: each.type, ...labels }, value],
    ),
  );

export const owner: Family<StateObject> = [
  'The owners of the object.',
  ({ metadata: { ownerReferences = [] } }) =>
    ownerReferences.length === 0
      ? info({ owner_kind: '', owner_name: '', owner_is_controller: '' })
      : ownerReferences.flatMap(({ kind, name, controller = false }) =>
          info({ owner_kind: kind, owner_name: name, owner_is_controller: String(controller) }),
        ),
];

export const generation: Family<StateObject> = [
  'The generation of the desired state.',
  ({ metadata }) => metadata.generation ?? 0,
];

/** The API server omits a count that is zero. */
export const statusCount = (field: string): Family<StateObject> => [
  `The field status.${field}.`,
  ({ status }) => (status as Record<string, number | undefined>)[field] ?? 0,
];

export const phase = (...phases: string[]): Family<StateObject> => [
  'The current phase.',
  ({ status }) => stateSet('phase', phases, status.phase),
];
