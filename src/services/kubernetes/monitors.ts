/** Translates ServiceMonitor and PodMonitor objects: one scrape config per endpoint. */
import { proxySettings } from './http_settings.ts';
import { discoveryConfig, jobSettings, type ObjectContext, saveJobName } from './job_settings.ts';
import { copy, copyObjectLabel, filter, meta, relabelings, selectorFilters, set } from './relabeling.ts';
import type { Json, Spec } from './spec.ts';

interface MonitorKind {
  readonly selects: 'service' | 'pod';
  readonly role: string;
  readonly endpointsField: string;
  readonly portNameLabel: string;
  /** Sets `job` and the other labels that depend on the kind. */
  readonly labelRules: readonly Json[];
}

const podLabels = (spec: Spec): Json[] =>
  spec.strings('podTargetLabels').map((name) => copyObjectLabel('pod', name));

export function serviceMonitorJobs(spec: Spec, context: ObjectContext): Promise<Json[]> {
  const role = spec.string('serviceDiscoveryRole')?.toLowerCase() ?? 'endpoints';
  if (role !== 'endpoints' && role !== 'endpointslice') {
    throw spec.error('serviceDiscoveryRole', 'must be Endpoints or EndpointSlice');
  }
  const prefix = role === 'endpoints' ? 'endpoint' : role;
  const addressTarget = [meta(`${prefix}_address_target_kind`), meta(`${prefix}_address_target_name`)];
  return monitorJobs(spec, context, {
    selects: 'service',
    role,
    endpointsField: 'endpoints',
    portNameLabel: meta(`${prefix}_port_name`),
    labelRules: [
      { source_labels: addressTarget, regex: 'Node;(.*)', target_label: 'node' },
      copy(meta('service_name'), 'service'),
      ...spec.strings('targetLabels').map((name) => copyObjectLabel('service', name)),
      ...podLabels(spec),
      copy(meta('service_name'), 'job'),
    ],
  });
}

export function podMonitorJobs(spec: Spec, context: ObjectContext): Promise<Json[]> {
  return monitorJobs(spec, context, {
    selects: 'pod',
    role: 'pod',
    endpointsField: 'podMetricsEndpoints',
    portNameLabel: meta('pod_container_port_name'),
    labelRules: [...podLabels(spec), set('job', `${context.namespace}/${context.name}`)],
  });
}

/** Keeps the endpoint's port and names it in the `endpoint` label. */
function portRules(endpoint: Spec, kind: MonitorKind): Json[] {
  const select = (label: string, port: string): Json[] => [
    filter('keep', [label], port),
    set('endpoint', port),
  ];
  const numberLabel = meta('pod_container_port_number');
  const name = endpoint.string('port');
  if (name !== undefined) return select(kind.portNameLabel, name);
  if (kind.selects === 'pod' && endpoint.has('portNumber')) {
    return [filter('keep', [numberLabel], String(endpoint.value('portNumber')))];
  }
  const target = endpoint.value('targetPort');
  if (target === undefined || target === 0) return [];
  if (typeof target === 'number') return select(numberLabel, String(target));
  return select(meta('pod_container_port_name'), endpoint.requiredString('targetPort'));
}

function monitorJobs(spec: Spec, context: ObjectContext, kind: MonitorKind): Promise<Json[]> {
  if (!spec.has('selector')) throw spec.error('selector', 'is required');
  const jobLabel = spec.string('jobLabel');
  const discovery = discoveryConfig(kind.role, spec, context);
  const commonRules = [
    saveJobName,
    ...selectorFilters(kind.selects, spec.object('selector')),
    copy(meta('namespace'), 'namespace'),
    copy(meta('pod_name'), 'pod'),
    copy(meta('pod_container_name'), 'container'),
    ...kind.labelRules,
    ...(jobLabel === undefined ? [] : [copyObjectLabel(kind.selects, jobLabel, 'job')]),
  ];
  const dropFinished = filter('drop', [meta('pod_phase')], '(Failed|Succeeded)');
  const job = async (endpoint: Spec, index: number): Promise<Json> => ({
    job_name: `${kind.selects}Monitor/${context.namespace}/${context.name}/${index}`,
    metrics_path: endpoint.string('path'),
    scheme: endpoint.string('scheme')?.toLowerCase(),
    ...endpoint.snakeCased('params', 'honorLabels', 'honorTimestamps', 'trackTimestampsStaleness'),
    ...(await jobSettings(spec, endpoint, context)),
    ...(await proxySettings(endpoint, context.read)),
    kubernetes_sd_configs: [discovery],
    relabel_configs: [
      ...commonRules,
      ...(endpoint.boolean('filterRunning') === false ? [] : [dropFinished]),
      ...portRules(endpoint, kind),
      ...relabelings(endpoint, 'relabelings'),
    ],
  });
  return Promise.all(spec.objects(kind.endpointsField).map(job));
}
