/** Translates a Probe into a scrape config that sends its targets to a prober, such as the blackbox exporter. */
import { proxySettings } from './http_settings.ts';
import { discoveryConfig, jobSettings, type ObjectContext, saveJobName } from './job_settings.ts';
import { copy, meta, relabelings, selectorFilters, set } from './relabeling.ts';
import type { Json, Spec } from './spec.ts';

interface Targets {
  readonly discovery: Json;
  /** These set `__param_target`. */
  readonly rules: readonly Json[];
}

function staticTargets(source: Spec, { namespace }: ObjectContext): Targets {
  const labels = { namespace, ...source.stringMap('labels') };
  return {
    discovery: { static_configs: [{ targets: source.strings('static'), labels }] },
    rules: [copy('__address__', '__param_target')],
  };
}

function ingressTargets(source: Spec, context: ObjectContext): Targets {
  return {
    discovery: { kubernetes_sd_configs: [discoveryConfig('ingress', source, context)] },
    rules: [
      ...selectorFilters('ingress', source.object('selector')),
      {
        source_labels: [meta('ingress_scheme'), '__address__', meta('ingress_path')],
        regex: '(.+);(.+);(.+)',
        ...set('__param_target', '$1://$2$3'),
      },
      copy(meta('namespace'), 'namespace'),
      copy(meta('ingress_name'), 'ingress'),
      copy('__address__', '__tmp_ingress_address'),
    ],
  };
}

function parameters(spec: Spec): Json {
  const entries = spec.objects('params').map((each) => [each.requiredString('name'), each.strings('values')]);
  if (spec.has('module')) entries.push(['module', [spec.requiredString('module')]]);
  return Object.fromEntries(entries);
}

export async function probeJobs(spec: Spec, context: ObjectContext): Promise<Json[]> {
  const prober = spec.object('prober');
  const address = prober.requiredString('url');
  if (address.includes('/')) throw prober.error('url', 'must be host or host:port, without a scheme or path');
  const targets = spec.object('targets');
  const isStatic = targets.has('staticConfig');
  if (!isStatic && !targets.has('ingress')) throw spec.error('targets', 'needs staticConfig or ingress');
  const source = targets.object(isStatic ? 'staticConfig' : 'ingress');
  const { discovery, rules } = (isStatic ? staticTargets : ingressTargets)(source, context);
  const jobName = spec.string('jobName');
  const job = {
    job_name: `probe/${context.namespace}/${context.name}`,
    metrics_path: prober.string('path') ?? '/probe',
    scheme: prober.string('scheme')?.toLowerCase(),
    params: parameters(spec),
    ...(await jobSettings(spec, spec, context)),
    ...(await proxySettings(prober, context.read)),
    ...discovery,
    relabel_configs: [
      saveJobName,
      ...(jobName === undefined ? [] : [set('job', jobName)]),
      ...rules,
      copy('__param_target', 'instance'),
      set('__address__', address),
      ...relabelings(source, 'relabelingConfigs'),
    ],
  };
  return [job];
}
