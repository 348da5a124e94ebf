/** The scrape targets of a Kubernetes cluster, labelled as kube-prometheus labels them. */
import { Labels } from '../../../src/lib/model/index.ts';
import { apiServer, namespaceState, nodeState, podState, workloadState } from './control_plane_series.ts';
import { cadvisorMachine, cadvisorPod, kubelet, nodeExporter } from './machine_series.ts';
import {
  addressOf,
  nodeNameOf,
  type Pod,
  podOf,
  podsPerMachine,
  type Workload,
  workloadsOf,
} from './objects.ts';
import { intervalMs, type LabelSet, noise, type Series, SeriesList, tickOf } from './series.ts';

export interface ClusterOptions {
  /** 1 is 150 machines of 40 pods, with 325,000 series. */
  readonly scale: number;
  /** The share of the pods that is replaced each minute. */
  readonly churn: number;
  /** When the cluster was created. It has no samples before. */
  readonly createdMs: number;
}

/** Series that begin and end together. */
export interface Unit {
  readonly series: readonly Series[];
  readonly firstTick: number;
  /** The first scrape without them. */
  readonly endTick: number;
}

export interface Target {
  readonly labels: LabelSet & { readonly job: string };
  /** When in each interval its history was scraped. */
  readonly offsetMs: number;
  /** Each returns the unit that it holds at a scrape, which is the same object until the unit is replaced. */
  readonly slots: readonly Slot[];
}

type Slot = (tick: number) => Unit;

export const clusterName = 'production';

export function clusterTargets(options: ClusterOptions): Target[] {
  const machines = Math.max(1, Math.round(150 * options.scale));
  const workloads = workloadsOf(machines);
  const targets: Target[] = [];
  const add = (labels: Target['labels'], fill: (list: SeriesList) => void, pods: Slot[] = []): void => {
    const list = new SeriesList(targets.length + 1);
    fill(list);
    const unit = {
      series: list.series,
      firstTick: tickOf(options.createdMs),
      endTick: Number.POSITIVE_INFINITY,
    };
    const offsetMs = Math.floor(noise(targets.length, 1) * intervalMs);
    targets.push({ labels: { cluster: clusterName, ...labels }, offsetMs, slots: [() => unit, ...pods] });
  };
  const pods = (first: number, length: number, fill: (list: SeriesList, pod: Pod) => void): Slot[] =>
    Array.from({ length }, (_, i) => podSlot(options, workloads, first + i, fill));

  for (let i = 0; i < 3; i++) {
    const place = {
      instance: `${addressOf(i)}:6443`,
      endpoint: 'https',
      namespace: 'default',
      service: 'kubernetes',
    };
    add({ job: 'apiserver', ...place }, (list) => apiServer(list, Math.ceil(10 * options.scale)));
  }
  const objects = (list: SeriesList): void => {
    for (const workload of workloads) workloadState(list, workload);
    for (const namespace of new Set(workloads.map((one) => one.namespace))) namespaceState(list, namespace);
    for (let machine = 0; machine < machines; machine++) nodeState(list, machine);
  };
  const stateLabels = {
    job: 'kube-state-metrics',
    instance: '100.64.0.9:8443',
    container: 'kube-rbac-proxy-main',
  };
  add(stateLabels, objects, pods(0, machines * podsPerMachine, podState));
  for (let machine = 0; machine < machines; machine++) {
    const node = nodeNameOf(machine);
    const firstSlot = machine * podsPerMachine;
    const place = {
      job: 'kubelet',
      instance: `${addressOf(machine)}:10250`,
      endpoint: 'https-metrics',
      namespace: 'kube-system',
      node,
      service: 'kubelet',
    };
    const containers = pods(firstSlot, podsPerMachine, cadvisorPod);
    add(
      { ...place, metrics_path: '/metrics/cadvisor' },
      (list) => cadvisorMachine(list, machine),
      containers,
    );
    add({ ...place, metrics_path: '/metrics' }, (list) =>
      kubelet(list, machine, workloads[machine + 1] as Workload),
    );
    const pod = {
      container: 'kube-rbac-proxy',
      namespace: 'monitoring',
      pod: podOf(workloads, firstSlot, 0).name,
    };
    const exporter = {
      job: 'node-exporter',
      instance: node,
      endpoint: 'https',
      service: 'node-exporter',
      ...pod,
    };
    add(exporter, (list) => nodeExporter(list, machine));
  }
  return targets;
}

function podSlot(
  { churn, createdMs }: ClusterOptions,
  workloads: readonly Workload[],
  slot: number,
  fill: (list: SeriesList, pod: Pod) => void,
): Slot {
  const isReplaced = churn > 0 && slot % podsPerMachine !== 0;
  const life = isReplaced ? Math.ceil(60_000 / intervalMs / churn) : 2 ** 30;
  const origin = tickOf(createdMs) - (isReplaced ? Math.floor(noise(slot, 2) * life) : 0);
  let unit: Unit | undefined;
  return (tick) => {
    if (unit !== undefined && tick >= unit.firstTick && tick < unit.endTick) return unit;
    const generation = Math.floor((tick - origin) / life);
    const pod = podOf(workloads, slot, generation);
    const list = new SeriesList(pod.seed);
    fill(list, pod);
    const firstTick = origin + generation * life;
    unit = { series: list.series, firstTick, endTick: firstTick + life };
    return unit;
  };
}

/** As stored with `honor_labels: true`. */
export const storedLabels = (target: Target, { name, labels }: Series): Labels =>
  Labels.fromRecord({ ...target.labels, ...labels, __name__: name });
