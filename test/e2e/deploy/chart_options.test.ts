/** The chart's optional objects, rendered by the real Helm, and given to a real API server and a real node. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import { until } from '../../../src/lib/base/testing/until.ts';
import { servicesUp, skipWithoutServices as skip, startService } from '../../compatibility/peers/services.ts';
import { currentProgram } from '../../harness/node.ts';
import { TestNodes, testDirectory } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';

const root = join(import.meta.dirname, '../../..');
const chart = ['torchring', join(root, 'deploy/helm/torchring'), '--namespace=default', '--values=-'];
const required = { image: { repository: 't' }, existingClusterSecret: 'cluster' };
const on = { enabled: true };
const execute = promisify(execFile);

async function tool(name: string, words: readonly string[], values: object = {}): Promise<string> {
  const binaries = (await execute(servicesUp, ['install', 'kubernetes'])).stdout.trim().split('\n').at(-1);
  const running = execute(`${binaries}/${name}`, words);
  running.child.stdin?.on('error', () => undefined).end(JSON.stringify({ ...required, ...values }));
  return (await running).stdout;
}

/** The objects by `KIND/NAME`. */
async function render(values: object) {
  const objects = parseAllDocuments(await tool('helm', ['template', ...chart], values)).map((one) =>
    one.toJS(),
  );
  return Object.fromEntries(objects.map((one) => [`${one?.kind}/${one?.metadata.name}`, one]));
}

const decoded = (data: Record<string, string>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(data).map(([name, text]) => [name, Buffer.from(text, 'base64').toString()]),
  );

function mount(context: TestContext, files: Record<string, string>): string {
  const directory = testDirectory(context);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

test('all are off by default, also in the values of an earlier release', { skip }, async () => {
  const objects = await render({});
  assert.doesNotMatch(Object.keys(objects).join(), /Ingress|NetworkPolicy|grafana/);
  assert.doesNotMatch(JSON.stringify(objects['Service/torchring']), /prometheus/);
  const absent = { ingress: null, networkPolicy: null, grafanaDataSource: null, lens: null, headlamp: null };
  assert.deepEqual(await render({ ...absent, alertmanager: { templateFiles: null } }), objects);
});

test('mistakes in the values are named', { skip }, async () => {
  for (const [values, message] of [
    [{ ingress: on }, /ingress.enabled needs ingress.host/],
    [{ ingress: { ...on, host: 'https://a.test' } }, /ingress\/host/],
    [{ networkPolicy: { ...on, clients: [{ namespace: 'a' }] } }, /namespace/],
    [{ alertmanager: { templateFiles: { 'alertmanager.yml': '' } } }, /alertmanager\.yml.*tmpl/s],
    [
      { alertmanager: { templateFiles: { 'a.tmpl': '' }, existingSecret: 's' } },
      /add the files to that Secret/,
    ],
  ] as const)
    await assert.rejects(render(values), message);
});

test('the previous cluster secret is passed on, and kept if the chart generated it', { skip }, async () => {
  for (const previousClusterSecret of ['torchring-cluster', 'own']) {
    const objects = await render({ previousClusterSecret });
    const [{ env }] = objects['StatefulSet/torchring'].spec.template.spec.containers;
    const variable = env.find(({ name }: { name: string }) => name === 'TORCHRING_CLUSTER_PREVIOUS_SECRET');
    assert.deepEqual(variable.valueFrom.secretKeyRef, { name: previousClusterSecret, key: 'secret' });
    assert.equal('Secret/torchring-cluster' in objects, previousClusterSecret !== 'own');
  }
});

test('links lead to the Ingress, unless externalUrl is set', { skip }, async () => {
  const link = async (values: object) =>
    /--web.external-url=([^"]*)/.exec(JSON.stringify((await render(values))['StatefulSet/torchring']))?.[1];
  const ingress = { ...on, host: 'a.test' };
  assert.equal(await link({}), 'http://torchring.default.svc:9090');
  assert.equal(await link({ ingress }), 'http://a.test');
  assert.equal(await link({ ingress: { ...ingress, tlsSecret: 'tls' } }), 'https://a.test');
  assert.equal(await link({ ingress, externalUrl: 'https://b.test' }), 'https://b.test');
});

test('the NetworkPolicy opens only the HTTP ports to clients, and no port to everyone', {
  skip,
}, async () => {
  const clients = [{ ipBlock: { cidr: '127.0.1.0/24' } }];
  const objects = await render({ networkPolicy: { ...on, clients }, ports: { http: 80 } });
  const podsOf = (name: string) => ({ matchLabels: objects[name].spec.template.metadata.labels });
  const podSelector = podsOf('StatefulSet/torchring');
  const nodes = { from: [{ podSelector }] };
  assert.deepEqual(objects['NetworkPolicy/torchring'].spec, {
    podSelector,
    policyTypes: ['Ingress'],
    ingress: [nodes, { from: [{ podSelector: {} }, ...clients], ports: [{ port: 80 }, { port: 9093 }] }],
  });
  assert.deepEqual(objects['NetworkPolicy/torchring-kube-state'].spec, {
    podSelector: podsOf('Deployment/torchring-kube-state'),
    policyTypes: ['Ingress'],
    ingress: [nodes],
  });
  const closed = await render({ networkPolicy: { ...on, sameNamespace: false } });
  assert.deepEqual(closed['NetworkPolicy/torchring'].spec.ingress, [nodes]);
});

test('an API server accepts them, and the searches of Lens, Headlamp and Grafana succeed', {
  skip,
}, async (context) => {
  const kubeconfig = `--kubeconfig=${(await startService(context, 'kubernetes')).directory}/kubeconfig`;
  const get = (words: string, path: string) =>
    tool('kubectl', [kubeconfig, 'get', ...words.split(' '), `-o=jsonpath={${path}}`]);
  await tool('kubectl', [kubeconfig, 'create', 'namespace', 'grafana']);
  const values = {
    ingress: { ...on, host: 'a.test', className: 'nginx', tlsSecret: 'tls', annotations: { a: 'b' } },
    networkPolicy: on,
    grafanaDataSource: { ...on, namespace: 'grafana' },
    lens: on,
    headlamp: on,
    access: { anonymous: 'none' },
  };
  const upgrade = () => tool('helm', [kubeconfig, 'upgrade', '--install', '--no-hooks', ...chart], values);
  assert.match(await upgrade(), /https:\/\/a\.test.*clients is empty.*Lens and Headlamp send no token/s);
  for (const labels of ['app=prometheus,component=server,heritage=Helm', 'headlamp-prometheus=true'])
    assert.equal(
      await get(`services -A -l ${labels}`, '.items[*].metadata.name} {.items[*].spec.ports[0].port'),
      'torchring 9090',
    );
  const backend = await get('ingress torchring', '.spec.rules[0].http.paths[0].backend.service');
  assert.deepEqual(JSON.parse(backend), { name: 'torchring', port: { name: 'http' } });
  const dataSources = () => get('secrets -n grafana -l grafana_datasource=1', '.items[0].data');
  const first = await dataSources();
  await upgrade();
  assert.equal(await dataSources(), first, 'an upgrade keeps the token');
});

test("a node notifies with the template files, and admits Grafana's token as a viewer", {
  skip,
}, async (context) => {
  const titles: string[] = [];
  const api_url = await serveProvider(context, ({ body }) => {
    titles.push(JSON.parse(body).attachments[0].title);
    return 'ok';
  });
  const slack = { name: 'slack', slack_configs: [{ api_url, title: '{{ template "title" . }}' }] };
  const objects = await render({
    access: { anonymous: 'writer' },
    grafanaDataSource: { ...on, name: 'EU metrics' },
    alertmanager: {
      config: { route: { receiver: 'slack', group_wait: '0s' }, receivers: [slack] },
      templateFiles: { 'slack.tmpl': '{{ define "title" }}Über {{ .CommonLabels.alertname }}{{ end }}\n' },
    },
  });
  const mounted = (name: string) => mount(context, decoded(objects[`Secret/torchring-${name}`].data));
  const node = await new TestNodes(context).start({
    name: 'node',
    flags: [
      `--alertmanager.config.file=${mounted('alertmanager')}/alertmanager.yml`,
      `--web.access.file=${mounted('access')}/access.yml`,
    ],
  });
  await node.ready();
  await node.waitFor('accepts an alert', async () => {
    return (await node.post('/alertmanager/api/v2/alerts', [{ labels: { alertname: 'Disk' } }])).ok;
  });
  await until('a notification', () => titles.length > 0);
  assert.deepEqual(titles, ['Über Disk']);

  const [metrics, alerts] = parse(
    Object.values(decoded(objects['Secret/torchring-grafana'].data)).join(),
  ).datasources;
  assert.partialDeepStrictEqual(
    [metrics, alerts],
    [
      {
        name: 'EU metrics',
        uid: 'eu-metrics',
        isDefault: false,
        basicAuth: true,
        jsonData: { timeInterval: '30s', customQueryParameters: 'partial_response=true' },
      },
      { name: 'EU metrics alerts', uid: 'eu-metrics-alerts', type: 'alertmanager', basicAuth: true },
    ],
  );
  const status = async (source: typeof metrics, path: string, method = 'GET') => {
    const authorization = `Basic ${btoa(`${source.basicAuthUser}:${source.secureJsonData.basicAuthPassword}`)}`;
    const url = source.url.replace('http://torchring.default.svc:9090', node.url);
    assert.ok(url.startsWith(node.url), url);
    return (await fetch(url + path, { method, headers: { authorization } })).status;
  };
  assert.equal(await status(metrics, '/api/v1/query?query=1'), 200);
  assert.equal(await status(alerts, '/api/v2/silences'), 200);
  assert.equal(await status(alerts, '/api/v2/silences', 'POST'), 403);
});

test('the check before an upgrade refuses a broken template file', { skip }, async (context) => {
  const check = async (text: string) => {
    const receivers = [{ name: 'slack', slack_configs: [{ api_url_file: '/from/extraVolumes' }] }];
    const config = { route: { receiver: 'slack' }, receivers };
    const objects = await render({ alertmanager: { config, templateFiles: { 'a.tmpl': text } } });
    const [{ command, args }] = objects['Job/torchring-check'].spec.template.spec.containers;
    const cwd = mount(context, objects['Secret/torchring-check'].stringData);
    const env = { ...process.env, PATH: `${join(root, 'bin')}:${process.env['PATH']}` };
    return (await execute(command[0], [...command.slice(1), ...args], { cwd, env })).stdout;
  };
  assert.match(await check('{{ define "a" }}{{ end }}'), /templates\.yml.*SUCCESS/s);
  await assert.rejects(check('{{ define "a" }}'), /a\.tmpl/);
});

test("the CronJob's command backs up a node that has only the cluster secret", { skip }, async (context) => {
  assert.doesNotMatch(Object.keys(await render({ backup: null })).join(), /CronJob/);
  await assert.rejects(render({ backup: { url: 's3://a/b', existingClaim: 'c' } }), /only one of/);
  const objects = await render({
    backup: { existingClaim: 'c' },
    networkPolicy: { ...on, sameNamespace: false },
  });
  const { metadata, spec } = objects['CronJob/torchring-bak'].spec.jobTemplate.spec.template;
  assert.deepEqual(objects['NetworkPolicy/torchring'].spec.ingress[1].from, [
    { podSelector: { matchLabels: metadata.labels } },
  ]);
  assert.deepEqual(spec.volumes[0].secret, { secretName: 'cluster' });
  const [secrets, location] = [mount(context, { secret: 'sesame' }), testDirectory(context)];
  const node = await new TestNodes(context).start({
    name: 'a',
    flags: [`--cluster.secret-file=${secrets}/secret`],
  });
  await node.ready();
  const [{ command, args }] = spec.containers;
  const words = [...command.slice(1), ...args].map((word: string) =>
    word
      .replace(/^\/backup$/, location)
      .replace('/etc/torchring/cluster', secrets)
      .replace('http://torchring.default.svc:9090', node.url),
  );
  assert.match((await execute(process.execPath, [currentProgram, ...words])).stdout, /^Created backup/);
});
