export * from './config/exports.ts';
export { ApiError, BadTargetsError } from './errors.ts';
export { filePathLabel } from './file.ts';
export { expandGlob } from './glob.ts';
export { parseGroupList } from './group_list.ts';
export {
  type KubernetesAccess,
  KubernetesClient,
  kubeconfigCertificate,
  kubernetesAccess,
  ownNamespace,
  serviceAccountDirectory,
} from './kubernetes/client.ts';
export type { KubernetesObject } from './kubernetes/objects.ts';
export { type WatchedObjects, watchKubernetes } from './kubernetes/watch.ts';
export { createDiscoveryMetrics, type DiscoveryMetrics } from './metrics.ts';
export { ProviderTrials } from './provider_trials.ts';
export type { DiscoveryDeps } from './refresh.ts';
export { createDiscovery, discoveryScope, supportedMechanisms, unsupportedMechanisms } from './registry.ts';
export { type Discovery, type Publish, type TargetGroup, unreadGroup } from './target_group.ts';
