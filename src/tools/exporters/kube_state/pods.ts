/** The families of pods and their containers. */
import {
  conditionOfType,
  type Family,
  info,
  owner,
  phase,
  type Resource,
  type Sample,
  type StateObject,
  stateSet,
  unixSeconds,
} from './family.ts';
import { type ResourceList, resourceSamples } from './quantity.ts';

interface ContainerState {
  readonly running?: object;
  readonly waiting?: { readonly reason?: string };
  readonly terminated?: { readonly reason?: string; readonly exitCode: number; readonly finishedAt?: string };
}

interface ContainerStatus {
  readonly name: string;
  readonly image?: string;
  readonly imageID?: string;
  readonly containerID?: string;
  readonly ready?: boolean;
  readonly restartCount?: number;
  readonly state?: ContainerState;
  readonly lastState?: ContainerState;
}

type Pod = StateObject<
  {
    nodeName?: string;
    priorityClassName?: string;
    hostNetwork?: boolean;
    containers?: { name: string; image?: string; resources?: Record<string, ResourceList | undefined> }[];
  },
  {
    hostIP?: string;
    podIP?: string;
    reason?: string;
    qosClass?: string;
    startTime?: string;
    containerStatuses?: ContainerStatus[];
    initContainerStatuses?: ContainerStatus[];
  }
>;

function containerFamilies(
  prefix: string,
  field: 'containerStatuses' | 'initContainerStatuses',
): Record<string, Family<Pod>> {
  const value = (help: string, read: (container: ContainerStatus) => number | undefined): Family<Pod> => [
    help,
    ({ status }) =>
      (status[field] ?? []).flatMap((each): Sample[] => {
        const result = read(each);
        return result === undefined ? [] : [[{ container: each.name }, result]];
      }),
  ];
  const reason = (
    help: string,
    read: (container: ContainerStatus) => ContainerState['waiting'],
  ): Family<Pod> => [
    help,
    ({ status }) =>
      (status[field] ?? []).flatMap((each) => {
        const state = read(each);
        return state === undefined ? [] : info({ container: each.name, reason: state.reason });
      }),
  ];
  const families = {
    ready: value('Whether the container is ready.', (each) => Number(each.ready === true)),
    running: value('Whether the container is running.', (each) => Number(each.state?.running !== undefined)),
    waiting: value('Whether the container is waiting.', (each) => Number(each.state?.waiting !== undefined)),
    terminated: value('Whether the container has terminated.', (each) =>
      Number(each.state?.terminated !== undefined),
    ),
    restarts_total: value('Restarts of the container.', (each) => each.restartCount ?? 0),
    waiting_reason: reason('Why the container is waiting.', (each) => each.state?.waiting),
    terminated_reason: reason('Why the container has terminated.', (each) => each.state?.terminated),
    last_terminated_reason: reason('Why the previous run ended.', (each) => each.lastState?.terminated),
    last_terminated_exitcode: value(
      'Exit code of the previous run.',
      (each) => each.lastState?.terminated?.exitCode,
    ),
    last_terminated_timestamp: value('End of the previous run, in Unix time.', (each) =>
      unixSeconds(each.lastState?.terminated?.finishedAt),
    ),
  };
  return Object.fromEntries(Object.entries(families).map(([name, family]) => [prefix + name, family]));
}

const resources = (field: string): Family<Pod> => [
  `The container's resource ${field}.`,
  ({ spec }) =>
    (spec.containers ?? []).flatMap(({ name, resources }) =>
      resourceSamples(resources?.[field], { container: name, node: spec.nodeName }),
    ),
];

const knownReasons = [
  'Evicted',
  'NodeAffinity',
  'NodeLost',
  'PreemptionByScheduler',
  'SchedulingGated',
  'Shutdown',
  'TerminationByKubelet',
  'UnexpectedAdmissionError',
];

function statusReasons({ status }: Pod): Sample[] {
  const given = [
    status.reason,
    ...(status.conditions ?? []).map(({ reason }) => reason),
    ...(status.containerStatuses ?? []).map(({ state }) => state?.terminated?.reason),
  ];
  const reasons = knownReasons.filter((reason) => given.includes(reason));
  if (status.reason && !knownReasons.includes(status.reason)) reasons.push('Other');
  return reasons.flatMap((reason) => info({ reason }));
}

function podInfo({ metadata, spec, status }: Pod): Sample[] {
  const controller = metadata.ownerReferences?.find((each) => each.controller);
  return info({
    host_ip: status.hostIP,
    pod_ip: status.podIP,
    node: spec.nodeName,
    created_by_kind: controller?.kind,
    created_by_name: controller?.name,
    priority_class: spec.priorityClassName,
    host_network: String(spec.hostNetwork === true),
  });
}

const containerInfo = ({ spec, status }: Pod): Sample[] =>
  (status.containerStatuses ?? []).flatMap(({ name, image, imageID, containerID }) =>
    info({
      container: name,
      image_spec: spec.containers?.find((each) => each.name === name)?.image,
      image,
      image_id: imageID,
      container_id: containerID,
    }),
  );

export const pods: Resource<Pod> = {
  apiVersion: 'v1',
  kind: 'pod',
  hasUidLabel: true,
  families: {
    info: ['Information about the pod.', podInfo],
    owner,
    start_time: ['Start of the pod, in Unix time.', ({ status }) => unixSeconds(status.startTime)],
    deletion_timestamp: [
      'When the terminating pod will be deleted, in Unix time.',
      ({ metadata }) => unixSeconds(metadata.deletionTimestamp),
    ],
    status_phase: phase('Pending', 'Succeeded', 'Failed', 'Unknown', 'Running'),
    status_qos_class: [
      'The quality of service class.',
      ({ status }) => stateSet('qos_class', ['BestEffort', 'Burstable', 'Guaranteed'], status.qosClass),
    ],
    status_ready: ['Whether the pod is ready.', (pod) => conditionOfType(pod, 'Ready')],
    status_scheduled: ['Whether the pod is scheduled.', (pod) => conditionOfType(pod, 'PodScheduled')],
    status_unschedulable: [
      'Present while the pod cannot be scheduled.',
      ({ status }) =>
        status.conditions?.some((each) => each.type === 'PodScheduled' && each.status === 'False')
          ? 1
          : undefined,
    ],
    status_reason: ['Why the pod is in its state.', statusReasons],
    container_info: ['Information about the container.', containerInfo],
    container_resource_requests: resources('requests'),
    container_resource_limits: resources('limits'),
    ...containerFamilies('container_status_', 'containerStatuses'),
    ...containerFamilies('init_container_status_', 'initContainerStatuses'),
  },
};
