import assert from 'node:assert/strict';
import { test } from 'node:test';
import { populateTarget } from '../../collect/scrape/settings.ts';
import { LabelsBuilder } from '../../lib/model/index.ts';
import {
  type OperatorKind,
  translate,
  withLimits,
  withNamespaceLabel,
} from '../../services/kubernetes/index.ts';
import { parsePrometheusConfig } from './config.ts';
import { ruleFileChecks } from './config_files.ts';
import { decodeObject, rejectionReason } from './object_config.ts';

const files = parsePrometheusConfig('', { file: 'prometheus.yml' });
const secret = { name: 'auth', key: 'token' };

async function load(kind: OperatorKind, spec: unknown, matchesAllAlerts = false) {
  const read = async () => new Map([['token', 'hunter2']]);
  const translation = await translate(kind, spec, {
    namespace: 'shop',
    name: 'web',
    kubeconfigFile: '',
    read,
    matchesAllAlerts,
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

test("only the service account's token can be named, and only where it is allowed", async () => {
  const token = '/var/run/secrets/kubernetes.io/serviceaccount/token';
  const spec = (bearerTokenFile: string) => ({ selector: {}, endpoints: [{ bearerTokenFile }] });
  const allowed = {
    namespace: 'a',
    name: 'b',
    kubeconfigFile: '',
    read: async () => new Map(),
    serviceAccountDirectory: '/account',
  };
  await assert.rejects(load('ServiceMonitor', spec(token)), /--operator.service-account-namespace/);
  await assert.rejects(translate('ServiceMonitor', spec(`${token}/../namespace`), allowed), /cannot read/);
  const [job] = (await translate('ServiceMonitor', spec(token), allowed)).scrapeConfigs;
  assert.equal(job?.['bearer_token_file'], '/account/token');
});

test('a ScrapeConfig becomes one job, whose limits can be capped', async () => {
  const config = await load('ScrapeConfig', {
    scrapeInterval: '20s',
    sampleLimit: 500,
    labelLimit: 5,
    staticConfigs: [{ targets: ['127.0.0.1:1'] }],
    dnsSDConfigs: [{ names: ['localhost'], type: 'A', port: 1 }],
    httpSDConfigs: [{ url: 'http://127.0.0.1:1', authorization: { credentials: secret } }],
    kubernetesSDConfigs: [{ role: 'Pod', selectors: [{ role: 'Pod', label: 'a=b' }] }],
    consulSDConfigs: [{ server: '127.0.0.1:1', tokenRef: secret }],
  });
  const [job] = withLimits(config, ['sampleLimit=100', 'labelLimit=100', 'targetLimit=100']).scrapeConfigs;
  assert.deepEqual(
    [
      job?.jobName,
      job?.scrapeIntervalMs,
      job?.sampleLimit,
      job?.labelLimit,
      job?.targetLimit,
      config.ignoredFields,
    ],
    ['scrapeConfig/shop/web', 20_000, 100, 5, 100, []],
  );
  await assert.rejects(load('ScrapeConfig', { fileSDConfigs: [{ files: ['a.json'] }] }), /not supported/);
});

test('an AlertmanagerConfig is confined to its namespace and names no file', async () => {
  const other = [{ name: 'namespace', value: 'bank' }];
  const key = {
    apiKey: secret,
    details: [{ key: 'a', value: 'b' }],
    httpConfig: { bearerTokenSecret: secret },
  };
  const { alertmanager, ignoredFields } = await load('AlertmanagerConfig', {
    route: { receiver: 'r', matchers: other, routes: [{ muteTimeIntervals: ['night'] }] },
    receivers: [{ name: 'r', opsgenieConfigs: [{ apiURL: 'http://127.0.0.1:1/', ...key }] }],
    inhibitRules: [{ targetMatch: other }],
    muteTimeIntervals: [
      {
        name: 'night',
        timeIntervals: [
          { times: [{ startTime: '00:00', endTime: '06:00' }], daysOfMonth: [{ start: 1, end: 5 }] },
        ],
      },
    ],
  });
  const [route] = alertmanager?.route.routes ?? [];
  const [rule] = alertmanager?.inhibitRules ?? [];
  assert.deepEqual([route?.receiver, route?.continue, ignoredFields], ['shop/web/r', true, []]);
  for (const matchers of [route?.matchers, rule?.sourceMatchers, rule?.targetMatchers])
    assert.deepEqual(
      matchers?.map(({ name, value }) => `${name}=${value}`),
      ['namespace=shop'],
    );
  for (const settings of [{ urlFile: 'a' }, { url_file: 'a' }, { httpCONFIG: { bearerTokenFile: 'a' } }]) {
    const receivers = [{ name: 'r', webhookConfigs: [settings] }];
    await assert.rejects(load('AlertmanagerConfig', { receivers }), /cannot read|unknown field/);
  }
});

test('with the matcher strategy None, an AlertmanagerConfig has only its own matchers', async () => {
  const matchers = [{ name: 'namespace', value: 'bank' }];
  const spec = { route: { receiver: 'r', matchers }, receivers: [{ name: 'r' }], inhibitRules: [{}] };
  const { alertmanager } = await load('AlertmanagerConfig', spec, true);
  assert.deepEqual(alertmanager?.route.routes[0]?.matchers, [{ ...matchers[0], type: '=' }]);
  assert.deepEqual(alertmanager?.inhibitRules[0]?.sourceMatchers, []);
});

test('the enforced label reaches every selector, the results of rules, and scraped series', () => {
  const rule = {
    record: 'r',
    expr: 'a{team="bank"} / rate(b[5m]) + max_over_time(c[1h:])',
    labels: { team: 'bank' },
  };
  const job = { relabel_configs: [], metric_relabel_configs: [] };
  const given = { scrapeConfigs: [job], ruleGroups: [{ rules: [rule] }], ignoredFields: [] };
  const { scrapeConfigs, ruleGroups } = withNamespaceLabel(given, 'team', 'shop', {});
  const expr = 'a{team="shop"} / rate(b{team="shop"}[5m]) + max_over_time(c{team="shop"}[1h:])';
  assert.deepEqual(ruleGroups, [{ rules: [{ record: 'r', expr, labels: { team: 'shop' } }] }]);
  const set = [{ target_label: 'team', replacement: 'shop' }];
  assert.deepEqual(scrapeConfigs, [{ relabel_configs: set, metric_relabel_configs: set }]);
});

test("an object cannot lead a scrape to one of the node's Unix sockets", async () => {
  const relabelings = [{ targetLabel: '__unix_socket__', replacement: '/nonexistent' }];
  const found = await target(
    'PodMonitor',
    { selector: {}, podMetricsEndpoints: [{ port: 'http', relabelings }] },
    pod,
  );
  assert.equal(found?.labels.get('__unix_socket__'), '');
});
