/** The parts of a scrape config that all kinds of objects have in common. */
import { httpSettings, type ReadReference } from './http_settings.ts';
import { copy, relabelings } from './relabeling.ts';
import { isObjectName, type Json, type Spec } from './spec.ts';

export interface ObjectContext {
  readonly namespace: string;
  readonly name: string;
  /** Empty for in-cluster access. */
  readonly kubeconfigFile: string;
  readonly read: ReadReference;
  /** An AlertmanagerConfig acts on the alerts of all namespaces. */
  readonly matchesAllAlerts?: boolean;
  /** Set if the object may use the token and CA of the node's service account. */
  readonly serviceAccountDirectory?: string | undefined;
}

/** The operator offers this label to an object's own relabeling rules. */
export const saveJobName: Json = copy('job', '__tmp_prometheus_job_name');

/** A Probe or ScrapeConfig is its own `endpoint`. */
export async function jobSettings(spec: Spec, endpoint: Spec, context: ObjectContext): Promise<Json> {
  return {
    scrape_interval: endpoint.string('interval'),
    scrape_timeout: endpoint.string('scrapeTimeout'),
    ...spec.snakeCased(
      'sampleLimit',
      'targetLimit',
      'labelLimit',
      'labelNameLengthLimit',
      'labelValueLengthLimit',
      'bodySizeLimit',
      'keepDroppedTargets',
      'scrapeProtocols',
      'fallbackScrapeProtocol',
      'scrapeNativeHistograms',
      'nativeHistogramBucketLimit',
      'convertClassicHistogramsToNHCB',
    ),
    always_scrape_classic_histograms: spec.boolean('scrapeClassicHistograms'),
    native_histogram_min_bucket_factor: quantity(spec, 'nativeHistogramMinBucketFactor'),
    ...(await httpSettings(endpoint, context.read, context.serviceAccountDirectory)),
    metric_relabel_configs: relabelings(endpoint, 'metricRelabelings'),
  };
}

/** Kubernetes writes the quantity 1.1 as "1100m". */
function quantity(spec: Spec, field: string): number | undefined {
  if (!spec.has(field)) return undefined;
  const text = String(spec.value(field));
  const value = Number(text.replace(/m$/, 'e-3'));
  if (!Number.isFinite(value)) throw spec.error(field, 'expected a number');
  return value;
}

export function discoveryConfig(role: string, spec: Spec, context: ObjectContext): Json {
  const selector = spec.object('namespaceSelector');
  const names = selector.strings('matchNames');
  if (!names.every(isObjectName)) throw selector.error('matchNames', 'invalid namespace name');
  const namespaces = { names: names.length > 0 ? names : [context.namespace] };
  return {
    role,
    kubeconfig_file: context.kubeconfigFile || undefined,
    namespaces: selector.boolean('any') ? undefined : namespaces,
    attach_metadata: spec.object('attachMetadata').boolean('node') ? { node: true } : undefined,
  };
}
