import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LabelsBuilder } from '../../model/index.ts';
import { type OperatorKind, translate } from '../../operator/index.ts';
import { populateTarget } from '../../scrape/settings.ts';
import { parsePrometheusConfig } from '../config/config.ts';
import { ruleFileChecks } from '../config/config_files.ts';
import { decodeObject, rejectionReason } from './object_config.ts';

const files = parsePrometheusConfig('', { file: 'prometheus.yml' });
const secret = { name: 'auth', key: 'token' };

async function load(kind: OperatorKind, spec: unknown) {
  const read = async () => new Map([['token', 'hunter2']]);
  const translation = await translate(kind, spec, {
    namespace: 'shop',
    name: 'web',
    kubeconfigFile: '',
    read,
  });
  return {
    ...translation,
    ...(await decodeObject(`${kind}/shop/web`, translation, files, ruleFileChecks([]))),
  };
}

function labels(values: Record<string, string>, prefix = ''): LabelsBuilder {
  const builder = new LabelsBuilder();
  for (const [name, value] of Object.entries(values)) builder.set(prefix + name, value);
  return builder;
}

/** The target that the object's first job makes of these `__meta_kubernetes_` labels, unless it drops them. */
async function target(kind: OperatorKind, spec: unknown, meta: Record<string, string>) {
  const [job] = (await load(kind, spec)).scrapeConfigs;
  assert.ok(job);
  const discovered = labels(meta, '__meta_kubernetes_');
  discovered.set('__address__', 'host:80');
  const result = populateTarget(discovered.labels(), job);
  return 'url' in result ? result : undefined;
}

const pod = {
  namespace: 'shop',
  pod_name: 'web-0',
  pod_container_name: 'app',
  pod_container_port_name: 'http',
  pod_container_port_number: '80',
  pod_label_a_b: 'v1',
  pod_labelpresent_a_b: 'true',
};
const podLabels = { container: 'app', instance: 'host:80', namespace: 'shop', pod: 'web-0' };

test('a ServiceMonitor gives targets the labels of the operator', async () => {
  const meta = { ...pod, service_name: 'front', service_label_team: 'red', endpoint_port_name: 'metrics' };
  const endpoints = [{ port: 'metrics', path: '/m', scheme: 'HTTPS', params: { a: ['b'] } }];
  const spec = { selector: {}, targetLabels: ['team'], podTargetLabels: ['a/b'], endpoints };
  for (const [jobLabel, job] of [
    ['', 'front'],
    ['absent', 'front'],
    ['team', 'red'],
  ] as const) {
    const found = await target('ServiceMonitor', { ...spec, jobLabel }, meta);
    const expected = { ...podLabels, a_b: 'v1', endpoint: 'metrics', service: 'front', team: 'red', job };
    assert.deepEqual(found?.publicLabels, labels(expected).labels());
    assert.equal(found?.url, 'https://host:80/m?a=b');
  }
  assert.equal(await target('ServiceMonitor', spec, { ...meta, endpoint_port_name: 'other' }), undefined);
  assert.equal(await target('ServiceMonitor', spec, { ...meta, pod_phase: 'Failed' }), undefined);
});

test('a PodMonitor applies its own relabelings last, and keeps an empty replacement', async () => {
  const relabelings = [
    { action: 'Replace', targetLabel: 'container', replacement: '', sourceLabels: ['pod'] },
  ];
  const found = await target(
    'PodMonitor',
    { selector: {}, podMetricsEndpoints: [{ targetPort: 80, relabelings }] },
    pod,
  );
  assert.deepEqual(
    found?.publicLabels,
    labels({ ...podLabels, container: '', endpoint: '80', job: 'shop/web' }).labels(),
  );
});

test('selectors follow the rules of Kubernetes', async () => {
  for (const [key, operator, values, isKept] of [
    ['a/b', 'In', ['v0', 'v1'], true],
    ['a/b', 'In', ['v.'], false],
    ['c', 'In', [''], false],
    ['a/b', 'NotIn', ['v1'], false],
    ['c', 'NotIn', ['v1'], true],
    ['a/b', 'Exists', [], true],
    ['c', 'Exists', [], false],
    ['a/b', 'DoesNotExist', [], false],
  ] as const) {
    const spec = { selector: { matchExpressions: [{ key, operator, values }] }, podMetricsEndpoints: [{}] };
    assert.equal(
      (await target('PodMonitor', spec, pod)) !== undefined,
      isKept,
      `${key} ${operator} ${values}`,
    );
  }
});

test('a Probe sends the URL of an ingress to its prober', async () => {
  const spec = { prober: { url: 'prober:9115' }, module: 'ok', targets: { ingress: {} } };
  const meta = { namespace: 'shop', ingress_name: 'front', ingress_scheme: 'https', ingress_path: '/a' };
  const found = await target('Probe', spec, meta);
  assert.equal(found?.url, 'http://prober:9115/probe?module=ok&target=https%3A%2F%2Fhost%3A80%2Fa');
  const expected = {
    ingress: 'front',
    instance: 'https://host:80/a',
    job: 'probe/shop/web',
    namespace: 'shop',
  };
  assert.deepEqual(found?.publicLabels, labels(expected).labels());
});

test('settings reach the job, Secrets are hidden, and unsupported fields are listed', async () => {
  const oauth2 = {
    clientId: { configMap: secret },
    clientSecret: secret,
    tokenUrl: 'http://127.0.0.1/token',
  };
  const { scrapeConfigs, jobPlaces, ignoredFields } = await load('ServiceMonitor', {
    selector: {},
    sampleLimit: 7,
    scrapeClass: 'mesh',
    convertClassicHistogramsToNHCB: true,
    nativeHistogramMinBucketFactor: '1100m',
    endpoints: [
      { interval: '5s', enableHttp2: false, basicAuth: { password: secret }, bearerTokenSecret: { key: '' } },
      { oauth2, intervall: '1s' },
    ],
  });
  const [first, second] = scrapeConfigs;
  assert.deepEqual(
    [first?.scrapeIntervalMs, first?.sampleLimit, first?.nativeHistogramMinBucketFactor],
    [5_000, 7, 1.1],
  );
  assert.equal(first?.httpClientConfig.basicAuth?.password, 'hunter2');
  assert.equal(second?.httpClientConfig.oauth2?.clientSecret, 'hunter2');
  assert.match(jobPlaces.get('serviceMonitor/shop/web/1')?.shownYaml ?? '', /password"?: "?<secret>/);
  assert.deepEqual(ignoredFields, ['spec.scrapeClass', 'spec.endpoints[1].intervall']);
});

test('an invalid endpoint is rejected with its reason', async () => {
  for (const [endpoint, reason] of [
    [{ bearerTokenFile: 'token' }, /endpoints\[0\].bearerTokenFile: objects cannot read/],
    [{ tlsConfig: { keyFile: 'key' } }, /keyFile: objects cannot read/],
    [{ oauth2: { tlsConfig: { caFile: 'ca' } } }, /caFile: objects cannot read/],
    [{ authorization: { credentialsFile: 'token' } }, /credentialsFile: objects cannot read/],
    [{ bearerTokenSecret: { ...secret, namespace: 'other' } }, /must be in the namespace of the object/],
    [{ bearerTokenSecret: { ...secret, name: '../../other/secrets/auth' } }, /invalid Secret name/],
    [{ bearerTokenSecret: { ...secret, key: 'absent' } }, /Secret auth has no key "absent"/],
    [{ tlsConfig: { cert: { secret }, keySecret: secret } }, /cert/],
    [{ interval: '1s', scrapeTimeout: '2s' }, /scrape timeout greater/],
    [{ relabelings: [{ action: 'keep', regex: '(' }] }, /regex/],
    [{ port: 80 }, /port: expected a string/],
    ['http', /expected an object/],
  ] as const) {
    const loading = load('ServiceMonitor', { selector: {}, endpoints: [endpoint] });
    assert.match(await loading.then(() => 'accepted', rejectionReason), reason);
  }
  await assert.rejects(load('PodMonitor', { selector: { app: 'web' } }), /spec.selector.app: unknown field/);
});

test('a PrometheusRule is checked like a rule file', async () => {
  const spec = (expr: unknown) => ({
    groups: [{ name: 'g', partial_response_strategy: 'warn', rules: [{ alert: 'A', expr, for: '' }] }],
  });
  const [group] = (await load('PrometheusRule', spec(1))).ruleGroups;
  assert.deepEqual([group?.file, group?.rules[0]?.expr], ['PrometheusRule/shop/web', '1']);
  await assert.rejects(load('PrometheusRule', spec('up ==')), /could not parse expression/);
});
