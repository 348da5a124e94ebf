/** The `pod` role, and the pod labels that endpoints inherit. */
import { hostPort, type Meta } from '../meta_labels.ts';
import { type KubernetesObject, type ObjectTargets, objectMeta, type RoleContext } from './objects.ts';

interface ContainerPort {
  readonly name?: string;
  readonly containerPort: number;
  readonly protocol?: string;
}
interface ContainerSpec {
  readonly name: string;
  readonly image?: string;
  readonly ports?: readonly ContainerPort[];
}
interface ContainerStatus {
  readonly name: string;
  readonly containerID?: string;
}

interface ApiPod extends KubernetesObject {
  readonly spec?: { nodeName?: string; containers?: ContainerSpec[]; initContainers?: ContainerSpec[] };
  readonly status?: {
    podIP?: string;
    hostIP?: string;
    phase?: string;
    conditions?: { type: string; status: string }[];
    containerStatuses?: ContainerStatus[];
    initContainerStatuses?: ContainerStatus[];
  };
}

interface Container extends Required<ContainerSpec> {
  readonly id: string | undefined;
  readonly isInit: boolean;
}

/** The small part of a pod that is kept in memory. */
export interface Pod extends KubernetesObject {
  readonly ip: string | undefined;
  readonly hostIp: string | undefined;
  readonly nodeName: string | undefined;
  readonly phase: string | undefined;
  readonly ready: string;
  readonly containers: readonly Container[];
}

export function compactPod({ metadata, spec = {}, status = {} }: ApiPod): Pod {
  const containers = (isInit: boolean, specs?: ContainerSpec[], statuses?: ContainerStatus[]): Container[] =>
    (specs ?? []).map(({ name, image = '', ports = [] }) => ({
      name,
      image,
      ports,
      isInit,
      id: statuses?.find((found) => found.name === name)?.containerID,
    }));
  return {
    metadata,
    ip: status.podIP,
    hostIp: status.hostIP,
    nodeName: spec.nodeName,
    phase: status.phase,
    ready: status.conditions?.find(({ type }) => type === 'Ready')?.status.toLowerCase() ?? 'unknown',
    containers: containers(false, spec.containers, status.containerStatuses).concat(
      containers(true, spec.initContainers, status.initContainerStatuses),
    ),
  };
}

const controllerOf = (object: KubernetesObject | undefined) =>
  object?.metadata.ownerReferences?.find(({ controller }) => controller);

function controllerName(object: KubernetesObject | undefined, kind: string): string | undefined {
  const controller = controllerOf(object);
  return controller?.kind === kind ? controller.name : undefined;
}

export function podMeta(pod: Pod, { find, attachMetadata }: RoleContext): Meta {
  const { namespace, uid } = pod.metadata;
  const controller = controllerOf(pod);
  const job = controllerName(pod, 'Job');
  return {
    pod_ip: pod.ip,
    pod_ready: pod.ready,
    pod_phase: pod.phase,
    pod_node_name: pod.nodeName,
    pod_host_ip: pod.hostIp,
    pod_uid: uid,
    pod_controller_kind: controller?.kind,
    pod_controller_name: controller?.name,
    pod_deployment_name: controllerName(
      find('replicaset', controllerName(pod, 'ReplicaSet'), namespace),
      'Deployment',
    ),
    pod_job_name: attachMetadata.job ? job : undefined,
    pod_cronjob_name: controllerName(find('job', job, namespace), 'CronJob'),
    ...objectMeta('pod', pod),
  };
}

export function containerMeta(container: Container, port: ContainerPort | undefined): Meta {
  return {
    pod_container_name: container.name,
    pod_container_image: container.image,
    pod_container_init: container.isInit,
    pod_container_port_name: port?.name,
    pod_container_port_number: port?.containerPort,
    pod_container_port_protocol: port?.protocol,
  };
}

export function podTargets(pod: Pod, context: RoleContext): ObjectTargets {
  const { ip } = pod;
  if (!ip) return { labels: {}, targets: [] };
  const node = context.find('node', pod.nodeName);
  if (context.selectsNodes && node === undefined) return { labels: {}, targets: [] };
  const targets = pod.containers.flatMap((container) =>
    (container.ports.length > 0 ? container.ports : [undefined]).map((port) => ({
      __address__: port ? hostPort(ip, port.containerPort) : ip,
      pod_container_id: container.id,
      ...containerMeta(container, port),
    })),
  );
  return {
    labels: Object.assign(podMeta(pod, context), context.attachMetadata.node ? objectMeta('node', node) : {}),
    targets,
  };
}
