export { watchDashboards } from './dashboard_config_maps.ts';
export { withLimits, withNamespaceLabel } from './enforcement.ts';
export type { ReferenceKind } from './http_settings.ts';
export { nodeZone } from './node_zone.ts';
export { PodPeers } from './pod_peers.ts';
export { type PodSpec, parsePodName, runsNode } from './pods.ts';
export { References } from './references.ts';
export { type SelectedObject, type SelectedObjects, watchSelectedObjects } from './selected_objects.ts';
export { type ExtraKind, type KubernetesFlags, parseLimit } from './settings.ts';
export { isObject, type Json, Spec } from './spec.ts';
export { StatefulSetFollower } from './stateful_set.ts';
export {
  extraOperatorKinds,
  type OperatorKind,
  operatorKinds,
  type Translation,
  translate,
} from './translate.ts';
