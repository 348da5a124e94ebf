import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { resolveNodeFlags } from '../../../node/index.ts';
import { runCli } from '../../cli.ts';

/** Runs `torchring stack` with one file for each document. */
async function stack(words: string, ...documents: (object | string)[]) {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'stack-'));
  const files = documents.map((document, index) => {
    const file = join(directory.path, `${index}.yaml`);
    writeFileSync(file, typeof document === 'string' ? document : JSON.stringify(document));
    return file;
  });
  const printed = { out: '', error: '' };
  const exitCode = await runCli(['stack', ...words.split(' '), '--image=registry/torchring:1', ...files], {
    out: (text) => (printed.out += text),
    error: (text) => (printed.error += text),
  });
  return { ...printed, exitCode, written: parse(printed.out, { version: '1.1' }) };
}

const prometheus = (spec: object = {}) => ({
  apiVersion: 'monitoring.coreos.com/v1',
  kind: 'Prometheus',
  metadata: { name: 'main', namespace: 'watch' },
  spec: { version: 'v3.17.0', ...spec },
});
const valuesOf = (prometheusSpec: object) => ({ prometheus: { prometheusSpec } });
const variablesOf = ({ env }: { env: { name: string; value?: string }[] }): Record<string, string> =>
  Object.fromEntries(env.map(({ name, value }) => [name, value ?? 'main-0']));

test('the values add two pods, follow the route prefix, and name no port that the team may have renamed', async () => {
  const spec = { replicas: 2, portName: 'web', routePrefix: '/prom/' };
  const { written, error, exitCode } = await stack('values', prometheus(spec), valuesOf(spec));
  assert.equal(exitCode, 0);
  const { replicas, version, containers } = written.prometheus.prometheusSpec;
  assert.deepEqual([replicas, version, containers[0].image], [4, 'v3.17.0', 'registry/torchring:1']);
  assert.deepEqual(containers[0].readinessProbe, { httpGet: { path: '/prom/-/in-sync', port: 9090 } });
  const variables = variablesOf(containers[0]);
  assert.equal(variables['TORCHRING_URL'], 'http://localhost:9090/prom');
  const expanded = JSON.parse(
    JSON.stringify(variables)
      .replace('$(POD_IP)', '::1')
      .replaceAll(/\$\((\w+)\)/g, '$1'),
  );
  const flags = resolveNodeFlags(new Map(), expanded, (path) => path.endsWith('.yml'));
  assert.deepEqual(flags.takeOverUrls, ['http://prometheus-source-shard:9090/prom']);
  assert.deepEqual(written.prometheus.podDisruptionBudget, { enabled: false });
  assert.match(written.extraManifests['torchring-budget'], /maxUnavailable: 1/);
  assert.match(error, /kubectl -n watch exec .* namespace=watch .*PrometheusOperatorResourceError/);
});

test("the team's lists stay as Helm reads them, and a second run changes nothing", async () => {
  const ownValues = `
extraManifests:
  - {kind: ConfigMap, mode: 0644, enabled: yes, data: {day: 2027-01-05, at: 12:30, quoted: "on", name: "{{ .Release.Name }}"}}
  - "kind: Secret"
prometheus:
  prometheusSpec:
    containers:
      - {name: proxy, image: proxy}
      - name: prometheus
        env: [{name: HTTP_PROXY, value: proxy}]
        readinessProbe: {tcpSocket: {port: 1}, failureThreshold: 9}`;
  const first = await stack('values', prometheus({ containers: [{ name: 'proxy' }] }), ownValues, {
    prometheus: { prometheusSpec: { retention: '1d' } },
  });
  const data = { day: '2027-01-05', at: '12:30', quoted: 'on', name: '{{ .Release.Name }}' };
  assert.deepEqual(first.written.extraManifests.slice(0, -4), [
    { kind: 'ConfigMap', mode: 0o644, enabled: true, data },
    'kind: Secret',
  ]);
  const { prometheusSpec } = first.written.prometheus;
  const [node, ...others] = prometheusSpec.containers;
  assert.deepEqual(others, [{ name: 'proxy', image: 'proxy' }]);
  assert.deepEqual(node.env.at(-1), { name: 'HTTP_PROXY', value: 'proxy' });
  assert.deepEqual(Object.keys(node.readinessProbe), ['failureThreshold', 'httpGet']);

  for (const files of [[ownValues], [ownValues, first.out]]) {
    const again = await stack('values', prometheus(prometheusSpec), ...files);
    assert.deepEqual(again.written, first.written);
    assert.match(again.error, /^Before the upgrade, silence .*\n.* silence add .*\n$/);
  }
});

test('one stream can hold a List, and the values of a release that has none or nests them', async () => {
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [prometheus()] });
  assert.equal((await stack('values', `${list}\n---\nnull\n`)).written.prometheus.prometheusSpec.replicas, 3);
  const nested = await stack('values', `${list}\n---\nkube-prometheus-stack: {extraManifests: [own]}`);
  assert.equal(nested.written['kube-prometheus-stack'].extraManifests[0], 'own');
});

test('whatever would fail is named, and no values are written', async () => {
  const same = (spec: object) => [prometheus(spec), valuesOf(spec)];
  const cases: [RegExp, (object | string)[], string?][] = [
    [/OrderedReady.*Set Parallel/, same({ podManagementPolicy: 'OrderedReady' })],
    [/listenLocal.*\n- automount/, same({ listenLocal: true, automountServiceAccountToken: false })],
    [/paused/, same({ paused: true })],
    [/maxUnavailable/, same({ updateStrategy: { rollingUpdate: { maxUnavailable: '100%' } } })],
    [/the command of/, same({ containers: [{ name: 'prometheus', command: ['/bin/prometheus'] }] })],
    [/cannot upload/, same({ thanos: { objectStorageConfig: { secret: {} } } })],
    [/fail:\n- .* --odd\..*\n$/, same({ additionalArgs: [{ name: 'odd' }, { name: 'no-auto-gomaxprocs' }] })],
    [/--take-over.config.file/, same({ web: { tlsConfig: {} } })],
    [/must be above 3/, same({ replicas: 3 }), ' --replicas=3'],
    [/the object has 2, but the values have 1/, [prometheus({ shards: 2 }), {}]],
    [/storageSpec: the values differ/, [prometheus({ storage: { volumeClaimTemplate: {} } }), {}]],
    [/the values lack proxy/, [prometheus({ containers: [{ name: 'proxy' }] }), {}]],
    [/no Helm values/, [`${JSON.stringify(prometheus())}\n---\n`]],
    [/the input has PrometheusAgent/, [{ ...prometheus(), kind: 'PrometheusAgent' }, {}]],
    [/the input has 2/, [prometheus(), prometheus(), {}]],
    [/1\.yaml: .*line 2/, [prometheus(), 'a: 1\nb: c: d']],
    [/prometheusSpec.containers: expected a list/, [prometheus(), valuesOf({ containers: 'x' })]],
  ];
  for (const [expected, documents, options = ''] of cases) {
    const { out, error, exitCode } = await stack(`values${options}`, ...documents);
    assert.match(error, expected);
    assert.deepEqual([out, exitCode], ['', 1]);
  }
});

test('whatever needs preparation is a warning', async () => {
  const named = async (spec: object, values: object): Promise<unknown> =>
    (await stack('values', prometheus(spec), values)).error.match(/(?<=^Warning: )[\w.]+/gm);
  const storage = { volumeClaimTemplate: { spec: {} } };
  assert.equal(await named({ storage, shards: 2 }, valuesOf({ storageSpec: storage, shards: null })), null);
  const spec = {
    hostNetwork: true,
    updateStrategy: { type: 'OnDelete' },
    thanos: {},
    remoteWrite: [{}],
    enableFeatures: ['exemplar-storage', 'odd'],
  };
  const values = { prometheus: { networkPolicy: { enabled: true } } };
  assert.equal(
    String(await named(spec, values)),
    'storageSpec,Each,networkPolicy,updateStrategy,thanos,remoteWrite,enableFeatures',
  );
});

test('with TLS, the nodes read Prometheus with the given file', async () => {
  const object = prometheus({ web: { tlsConfig: {} } });
  const { written } = await stack('values --take-over.config.file=/tls.yml', object, {});
  const variables = variablesOf(written.prometheus.prometheusSpec.containers[0]);
  assert.match(variables['TORCHRING_TAKE_OVER'] ?? '', /^https:/);
  assert.equal(variables['TORCHRING_TAKE_OVER_CONFIG_FILE'], '/tls.yml');
});

test("a trial has none of the labels that the operator's Services select, and can become ready", async () => {
  const matchLabels = { 'app.kubernetes.io/name': 'prometheus', 'operator.prometheus.io/name': 'main' };
  const readinessProbe = { httpGet: { path: '/prom/-/ready', port: 'web' } };
  const args = ['--web.route-prefix=/prom', '--no-storage.tsdb.wal-compression', '--web.page-title=a=b'];
  const containers = [
    { name: 'prometheus', args, readinessProbe },
    { name: 'config-reloader' },
    { name: 'thanos-sidecar' },
  ];
  const { written } = await stack('trial', {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'prometheus-main', namespace: 'watch', ownerReferences: [{}] },
    spec: {
      replicas: 2,
      serviceName: 'operated',
      selector: { matchLabels },
      template: { metadata: { labels: { ...matchLabels, team: 'shop' } }, spec: { containers } },
    },
  });
  assert.deepEqual(written.metadata, { name: 'torchring-trial', namespace: 'watch' });
  const { metadata, spec } = written.spec.template;
  assert.deepEqual(metadata.labels, { team: 'shop', 'app.kubernetes.io/name': 'torchring-trial' });
  const [node, ...others] = spec.containers;
  assert.deepEqual(others, [{ name: 'config-reloader' }]);
  assert.deepEqual([node.args, node.readinessProbe], [['--web.route-prefix=/prom'], readinessProbe]);
  assert.deepEqual(variablesOf(node), {
    TORCHRING_SHADOW: 'true',
    TORCHRING_TAKE_OVER: 'http://prometheus-main-0.operated:9090/prom',
    TORCHRING_URL: 'http://localhost:9090/prom',
  });
});
