/** What all Kubernetes objects have in common, and the labels derived from it. */
import { type Meta, tagMeta } from '../meta_labels.ts';

export interface KubernetesObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { kind: string; name: string; controller?: boolean }[];
  };
}

export const objectKey = (name: string, namespace?: string): string =>
  namespace ? `${namespace}/${name}` : name;

export type Kind =
  'node' | 'namespace' | 'pod' | 'service' | 'endpoints' | 'endpointslice' | 'ingress' | 'replicaset' | 'job';

export interface RoleContext {
  /** Whether a node selector restricts the pods. */
  readonly selectsNodes: boolean;
  readonly attachMetadata: { readonly node: boolean; readonly job: boolean };
  /** Looks up a related object, if its kind is watched. The group is rebuilt when the result changes. */
  find<T extends KubernetesObject>(kind: Kind, name: string | undefined, namespace?: string): T | undefined;
}

/** The targets of one object, and the labels that they share. */
export interface ObjectTargets {
  readonly labels: Meta;
  readonly targets: readonly Meta[];
}

export function objectMeta(kind: Kind, object: KubernetesObject | undefined): Meta {
  if (object === undefined) return {};
  const { name, labels, annotations } = object.metadata;
  return Object.assign(
    tagMeta(`${kind}_label_`, labels, `${kind}_labelpresent_`),
    tagMeta(`${kind}_annotation_`, annotations, `${kind}_annotationpresent_`),
    kind === 'namespace' ? {} : { [`${kind}_name`]: name },
  );
}
