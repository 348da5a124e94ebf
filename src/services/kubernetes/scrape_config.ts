/** Translates a ScrapeConfig object. */
import { httpSettings, proxySettings, token } from './http_settings.ts';
import { jobSettings, type ObjectContext, saveJobName } from './job_settings.ts';
import { relabelings, set } from './relabeling.ts';
import type { Json, Spec } from './spec.ts';

type Mechanism = (spec: Spec, context: ObjectContext) => Json | Promise<Json>;

const clientSettings = async (spec: Spec, context: ObjectContext): Promise<Json> => ({
  ...(await httpSettings(spec, context.read, context.serviceAccountDirectory)),
  ...(await proxySettings(spec, context.read)),
});

const kubernetes: Mechanism = async (spec, context) => ({
  role: spec.requiredString('role').toLowerCase(),
  ...(spec.has('apiServer')
    ? { ...spec.snakeCased('apiServer'), ...(await clientSettings(spec, context)) }
    : { kubeconfig_file: context.kubeconfigFile || undefined }),
  namespaces: spec.object('namespaces').snakeCased('ownNamespace', 'names'),
  attach_metadata: spec.object('attachMetadata').snakeCased('node'),
  selectors: spec.objects('selectors').map((each) => ({
    role: each.requiredString('role').toLowerCase(),
    ...each.snakeCased('label', 'field'),
  })),
});

const consul: Mechanism = async (spec, context) => ({
  ...spec.snakeCased(
    'pathPrefix',
    'datacenter',
    'namespace',
    'partition',
    'services',
    'tags',
    'tagSeparator',
  ),
  ...spec.snakeCased('nodeMeta', 'filter', 'allowStale', 'refreshInterval'),
  server: spec.requiredString('server'),
  scheme: spec.string('scheme')?.toLowerCase(),
  token: await token(spec.object('tokenRef'), context.read),
  ...(await clientSettings(spec, context)),
});

/** Files and cloud providers are left out: they would use the node's own files and credentials. */
const mechanisms: Readonly<Record<string, readonly [section: string, translate: Mechanism]>> = {
  staticConfigs: ['static_configs', (spec) => spec.snakeCased('targets', 'labels')],
  dnsSDConfigs: ['dns_sd_configs', (spec) => spec.snakeCased('names', 'type', 'port', 'refreshInterval')],
  httpSDConfigs: [
    'http_sd_configs',
    async (spec, context) => ({
      ...spec.snakeCased('url', 'refreshInterval'),
      ...(await clientSettings(spec, context)),
    }),
  ],
  kubernetesSDConfigs: ['kubernetes_sd_configs', kubernetes],
  consulSDConfigs: ['consul_sd_configs', consul],
};

export async function scrapeConfigJobs(spec: Spec, context: ObjectContext): Promise<Json[]> {
  const discovery: Json = {};
  for (const field of spec.fields().filter((name) => name.endsWith('Configs'))) {
    const [section, translate] = mechanisms[field] ?? [];
    if (section === undefined || translate === undefined)
      throw spec.error(field, 'is not supported in objects; put this job into prometheus.yml');
    discovery[section] = await Promise.all(spec.objects(field).map((each) => translate(each, context)));
  }
  const jobName = spec.string('jobName');
  const job = {
    job_name: `scrapeConfig/${context.namespace}/${context.name}`,
    ...(await jobSettings(spec, spec, context)),
    ...(await proxySettings(spec, context.read)),
    ...spec.snakeCased('scrapeInterval', 'metricsPath', 'params', 'enableCompression'),
    ...spec.snakeCased('honorLabels', 'honorTimestamps', 'trackTimestampsStaleness'),
    scheme: spec.string('scheme')?.toLowerCase(),
    ...discovery,
    relabel_configs: [
      saveJobName,
      ...(jobName === undefined ? [] : [set('job', jobName)]),
      ...relabelings(spec, 'relabelings'),
    ],
  };
  return [job];
}
