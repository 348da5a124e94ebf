/** The series of kube-state-metrics and of an API server. */
import {
  addressOf,
  bytesPerMachine,
  coresPerMachine,
  nodeNameOf,
  type Pod,
  type Workload,
} from './objects.ts';
import type { SeriesList } from './series.ts';

const truth = 'true false unknown';

export function podState(list: SeriesList, { workload, name, uid, machine, seed, isCrashing }: Pod): void {
  const pod = { namespace: workload.namespace, pod: name, uid };
  const node = nodeNameOf(machine);
  const { ownerKind, ownerName } = workload;
  list.constant('kube_pod_info', 1, {
    ...pod,
    host_ip: addressOf(machine),
    pod_ip: `100.${64 + (machine >> 8)}.${machine & 255}.${seed & 255}`,
    node,
    created_by_kind: ownerKind,
    created_by_name: ownerName,
    host_network: 'false',
  });
  list.constant('kube_pod_owner', 1, {
    ...pod,
    owner_kind: ownerKind,
    owner_name: ownerName,
    owner_is_controller: 'true',
  });
  list.states('kube_pod_status_phase', 'phase', 'Pending Succeeded Failed Unknown Running', 'Running', pod);
  list.states('kube_pod_status_ready', 'condition', truth, String(!isCrashing), pod);
  list.states('kube_pod_status_qos_class', 'qos_class', 'BestEffort Burstable Guaranteed', 'Burstable', pod);
  const reasons = 'Evicted NodeAffinity NodeLost Shutdown UnexpectedAdmissionError';
  list.states('kube_pod_status_reason', 'reason', reasons, '', pod);
  const container = { ...pod, container: workload.container };
  list.constant('kube_pod_container_status_running', Number(!isCrashing), container);
  list.counter('kube_pod_container_status_restarts_total', isCrashing ? 0.003 : 0, container);
  if (isCrashing)
    list.constant('kube_pod_container_status_waiting_reason', 1, {
      ...container,
      reason: 'CrashLoopBackOff',
    });
  const cpu = { ...container, node, resource: 'cpu', unit: 'core' };
  const memory = { ...container, node, resource: 'memory', unit: 'byte' };
  const size = 1 + (ownerName.length % 4);
  for (const [kind, factor] of Object.entries({ requests: 1, limits: 2 })) {
    list.constant(`kube_pod_container_resource_${kind}`, (size * factor) / 10, cpu);
    list.constant(`kube_pod_container_resource_${kind}`, size * factor * 2 ** 28, memory);
  }
}

const workloadGauges: Readonly<Record<Workload['kind'], string>> = {
  Deployment:
    'spec_replicas status_replicas_available status_replicas_updated metadata_generation status_observed_generation',
  StatefulSet:
    'replicas status_replicas_ready status_replicas_updated metadata_generation status_observed_generation',
  DaemonSet:
    'status_desired_number_scheduled status_current_number_scheduled status_updated_number_scheduled status_number_available',
  CronJob: 'status_active',
};

export function workloadState(list: SeriesList, { kind, namespace, name, ownerName }: Workload): void {
  const type = kind.toLowerCase();
  const labels = { namespace, [type]: name };
  list.constant(`kube_${type}_labels`, 1, labels);
  for (const gauge of workloadGauges[kind].split(' ')) list.constant(`kube_${type}_${gauge}`, 12, labels);
  for (const object of ['service', 'endpoint', 'configmap', 'secret'])
    list.constant(`kube_${object}_info`, 1, { namespace, [object]: name });
  const owner = { namespace, owner_kind: kind, owner_name: name, owner_is_controller: 'true' };
  if (kind === 'CronJob') list.constant('kube_job_owner', 1, { ...owner, job_name: ownerName });
  if (kind === 'StatefulSet')
    list.constant('kube_persistentvolumeclaim_info', 1, { namespace, persistentvolumeclaim: `data-${name}` });
  if (kind !== 'Deployment') return;
  list.constant('kube_replicaset_owner', 1, { ...owner, replicaset: ownerName });
  list.states('kube_deployment_status_condition', 'status', truth, 'true', {
    ...labels,
    condition: 'Progressing',
  });
}

export function namespaceState(list: SeriesList, namespace: string): void {
  list.constant('kube_namespace_labels', 1, { namespace });
  list.constant('kube_namespace_created', 1_700_000_000, { namespace });
  list.constant('kube_ingress_info', 1, { namespace, ingress: 'public' });
  list.constant('kube_networkpolicy_labels', 1, { namespace, networkpolicy: 'default-deny' });
  list.constant('kube_hpa_labels', 1, { namespace, hpa: 'frontend' });
  for (const [resource, hard] of Object.entries({ 'requests.cpu': 100, 'requests.memory': 2 ** 38 })) {
    const quota = { namespace, resource, resourcequota: 'compute' };
    list.constant('kube_resourcequota', hard, { ...quota, type: 'hard' });
    list.constant('kube_resourcequota', hard / 2, { ...quota, type: 'used' });
  }
}

export function nodeState(list: SeriesList, machine: number): void {
  const node = nodeNameOf(machine);
  list.constant('kube_node_info', 1, { node, internal_ip: addressOf(machine), kubelet_version: 'v1.33.2' });
  list.constant('kube_node_role', 1, { node, role: machine < 3 ? 'control-plane' : 'worker' });
  list.constant('kube_node_spec_unschedulable', 0, { node });
  for (const condition of ['Ready', 'MemoryPressure', 'DiskPressure', 'PIDPressure'])
    list.states('kube_node_status_condition', 'status', truth, String(condition === 'Ready'), {
      node,
      condition,
    });
  for (const name of ['kube_node_status_allocatable', 'kube_node_status_capacity']) {
    list.constant(name, coresPerMachine, { node, resource: 'cpu', unit: 'core' });
    list.constant(name, bytesPerMachine, { node, resource: 'memory', unit: 'byte' });
    list.constant(name, 110, { node, resource: 'pods', unit: 'integer' });
  }
}

const resources =
  'pods nodes services endpoints configmaps secrets leases events deployments replicasets'.split(' ');
const requests = [
  ['GET', 'resource'],
  ['LIST', 'namespace'],
  ['LIST', 'cluster'],
  ['POST', 'resource'],
  ['PUT', 'resource'],
  ['PATCH', 'resource'],
  ['DELETE', 'resource'],
] as const;
const requestBounds = '0.05 0.1 0.2 0.4 0.6 0.8 1.0 1.5 2.0 3.0 5.0 10.0 20.0 30.0 45.0 60.0';

export function apiServer(list: SeriesList, resourceCount: number): void {
  for (let i = 0; i < resourceCount; i++) {
    for (const [verb, scope] of requests) {
      const labels = {
        component: 'apiserver',
        resource: resources[i] ?? `custom${i}`,
        scope,
        verb,
        version: 'v1',
      };
      list.histogram('apiserver_request_sli_duration_seconds', requestBounds, 4, labels);
      for (const [code, rate] of Object.entries({ 200: 4, 404: 0.05, 500: 0.002 }))
        list.counter('apiserver_request_total', rate, { ...labels, code });
    }
  }
  for (const [code, rate] of Object.entries({ 200: 5, 503: 0.001 }))
    list.counter('rest_client_requests_total', rate, { code, host: '[::1]:6443', method: 'GET' });
  list.counter('apiserver_request_terminations_total', 0.001, { code: '429', component: 'apiserver' });
  list.constant('aggregator_unavailable_apiservice', 0, { name: 'v1beta1.metrics.k8s.io' });
  list.constant('kubernetes_build_info', 1, { git_version: 'v1.33.2', platform: 'linux/amd64' });
}
