/** The Helm chart on a real API server, with its pods as processes. The steps build on each other. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterView } from '../../src/api/index.ts';
import { freePortRange } from '../../src/base/testing/ports.ts';
import { servicesUp, skipWithoutServices, startService } from '../peers/services.ts';
import { query, type Received, until } from '../scenario/api.ts';
import { ControlPlane, namespace } from './control_plane.ts';
import { Kubelet, waitMs } from './kubelet.ts';

const httpPort = await freePortRange();
const [appPort, webhookPort, kubeletPort] = [httpPort + 20, httpPort + 21, httpPort + 22];
const values = {
  image: { repository: 'torchring' },
  ports: { http: httpPort, alertmanager: httpPort + 1, cluster: httpPort + 2 },
  config: { global: { scrape_interval: '2s', evaluation_interval: '2s' } },
  // The nodes' own metrics would be most of the test's load, so only the install scrapes them.
  scrape: { self: false },
  reloadInterval: '1s',
  defaultRules: { downFor: '1s', usageFor: '0s' },
  alertmanager: {
    config: {
      route: { receiver: 'pager', group_by: ['...'], group_wait: '0s', group_interval: '1s' },
      receivers: [{ name: 'pager', webhook_configs: [{ url: `http://127.0.0.1:${webhookPort}` }] }],
    },
  },
  operatorResources: {
    enabled: true,
    installCRDs: true,
    selector: '!ignored',
    namespaceSelector: 'monitored',
  },
  nodeExporter: { enabled: true },
  extraArgs: ['--workers=1', '--cluster.shards=8'],
};

let api: ControlPlane;
let kubelet: Kubelet;
const alerts: Received['payload']['alerts'][number][] = [];
const webhook = createServer(async (request, response) => {
  const payload = (await json(request).catch(() => undefined)) as Received['payload'] | undefined;
  alerts.push(...(payload?.alerts ?? []));
  response.end();
});
const app = createServer(({ url, headers }, response) => {
  const status = url === '/private' && headers.authorization !== 'Bearer hunter2' ? 401 : 200;
  response.writeHead(status, { 'content-type': 'text/plain' }).end('orders 7\n');
});
const servers: Server[] = [];
after(() => servers.forEach(close));

async function listen(server: Server, port: number): Promise<void> {
  servers.push(server);
  await once(server.listen(port, '127.0.0.1'), 'listening');
}

function close(server: Server): void {
  server.close().closeAllConnections();
}

const url = (): string => `http://${kubelet.address('torchring-0')}:${httpPort}`;
const cluster = async (): Promise<ClusterView> =>
  ((await (await fetch(`${url()}/api/v1/cluster`)).json()) as { data: ClusterView }).data;

async function eventually(what: string, read: () => Promise<unknown>, expected: unknown): Promise<void> {
  await until(what, waitMs, async () => {
    const actual = await read();
    if (!isDeepStrictEqual(actual, expected)) throw new Error(JSON.stringify(actual));
    return true;
  });
}

const expectSeries = (expr: string, ...expected: object[]): Promise<void> =>
  eventually(expr, async () => (await query(url(), expr)).data.result.map(({ metric }) => metric), expected);

const expectPage = (alertname: string, label: string, value: string) =>
  until(`a page for ${alertname}`, waitMs, async () =>
    alerts.find(
      ({ status, labels }) =>
        status === 'firing' && labels['alertname'] === alertname && labels[label] === value,
    ),
  );

const core = (kind: string, metadata: object, rest: object = {}) => ({
  apiVersion: 'v1',
  kind,
  metadata,
  ...rest,
});
const custom = (kind: string, name: string, spec: object, metadata: object = {}) => ({
  apiVersion: 'monitoring.coreos.com/v1',
  kind,
  metadata: { name, namespace: 'shop', ...metadata },
  spec,
});

async function install(): Promise<void> {
  const [cert, key] = ['ca.crt', 'tls.key'].map((name) => readFileSync(join(api.directory, name)));
  const cadvisor = createTlsServer({ cert, key }, ({ url, headers }, response) => {
    response.writeHead(headers.authorization ? 200 : 401, { 'content-type': 'text/plain' });
    response.end(
      url === '/metrics/cadvisor'
        ? 'machine_memory_bytes 100\ncontainer_memory_working_set_bytes{id="/"} 95\n'
        : '',
    );
  });
  await Promise.all([listen(app, appPort), listen(webhook, webhookPort), listen(cadvisor, kubeletPort)]);
  await api.apply(
    core('Namespace', { name: namespace, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } }),
    core('Namespace', { name: 'shop', labels: { monitored: 'yes' } }),
    ...[0, 1, 2].map((i) =>
      core('Node', { name: `worker-${i}`, labels: { 'topology.kubernetes.io/zone': `z${i}` } }),
    ),
  );
  await api.setStatus('node/worker-0', {
    addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
    daemonEndpoints: { kubeletEndpoint: { Port: kubeletPort } },
  });
  await assert.rejects(api.helm({ ...values, replicaCount: 3 }), /replicaCount/);
  await api.helm({ ...values, scrape: {} });
  await kubelet.syncVolumes();
  await kubelet.start(0, 1, 2);
  assert.deepEqual(
    (await cluster()).members.map(({ zone }) => zone),
    ['z0', 'z1', 'z2'],
  );
  await expectSeries('sum(up{job="torchring"}) == 3', {});
  await expectPage('NodeHighMemory', 'node', 'worker-0');
  await assert.rejects(
    api.kubectl('get', 'secrets', `--as=system:serviceaccount:${namespace}:torchring`),
    /Forbidden/,
  );
}

const web = { name: 'web', namespace: 'shop', labels: { app: 'web' } };
const webLabels = { __name__: 'orders', instance: `127.0.0.1:${appPort}`, namespace: 'shop', pod: 'web' };

async function discoverPod(): Promise<void> {
  const annotations = { 'prometheus.io/scrape': 'true', 'prometheus.io/port': String(appPort) };
  const ports = [
    { name: 'http', containerPort: appPort },
    { name: 'other', containerPort: webhookPort },
  ];
  await api.apply(
    core('Pod', { ...web, annotations }, { spec: { containers: [{ name: 'app', image: 'web', ports }] } }),
  );
  await api.setStatus('pod/web', { phase: 'Running', podIP: '127.0.0.1' }, 'shop');
  await expectSeries('orders', { ...webLabels, app: 'web', job: 'kubernetes-pods' });
}

async function readOperatorObjects(): Promise<void> {
  const selector = { matchLabels: web.labels };
  const monitor = (endpoint: object) => ({ selector, podMetricsEndpoints: [{ port: 'http', ...endpoint }] });
  const token = { name: 'auth', key: 'token' };
  // Endpoints cannot have a loopback address, so the ServiceMonitor rewrites it.
  const addresses = [{ ip: '192.0.2.1', targetRef: { kind: 'Pod', name: 'web', namespace: 'shop' } }];
  const relabelings = [{ targetLabel: '__address__', replacement: webLabels.instance }];
  const ports = [{ name: 'http', port: appPort }];
  await api.apply(
    core('Secret', { name: 'auth', namespace: 'shop' }, { stringData: { token: 'hunter2\n' } }),
    core('Service', web, { spec: { ports } }),
    core('Endpoints', web, { subsets: [{ addresses, ports }] }),
    custom('PodMonitor', 'bad-cert', monitor({ tlsConfig: { cert: { secret: token }, keySecret: token } })),
    custom(
      'PodMonitor',
      'foreign',
      monitor({ bearerTokenSecret: { name: 'torchring-cluster', key: 'secret' } }),
    ),
    custom('PodMonitor', 'unselected', monitor({}), { labels: { ignored: 'yes' } }),
    custom('PodMonitor', 'elsewhere', monitor({}), { namespace: 'default' }),
    custom('PodMonitor', 'web', monitor({ path: '/private', authorization: { credentials: token } })),
    custom('ServiceMonitor', 'web', { selector, endpoints: [{ port: 'http', relabelings }] }),
    custom('Probe', 'web', {
      jobName: 'probe',
      prober: { url: webLabels.instance },
      targets: { staticConfig: { static: ['http://127.0.0.1/a'] } },
    }),
    custom('PrometheusRule', 'web', {
      groups: [{ name: 'web', rules: [{ record: 'jobs', expr: 'count(orders)' }] }],
    }),
  );
  const monitored = { ...webLabels, container: 'app', endpoint: 'http' };
  await expectSeries('orders{job="shop/web"}', { ...monitored, job: 'shop/web' });
  await expectSeries('orders{job="web"}', { ...monitored, job: 'web', service: 'web' });
  await expectSeries('orders{job="probe"} * 1', {
    instance: 'http://127.0.0.1/a',
    job: 'probe',
    namespace: 'shop',
  });
  await expectSeries('jobs == 4', { __name__: 'jobs' });
  const rejected = async () =>
    (await (await fetch(`${url()}/metrics`)).text()).match(
      /^torchring_operator_resources.*"rejected".* [^0]$/gm,
    );
  await eventually('the metric', rejected, [
    'torchring_operator_resources{kind="PodMonitor",state="rejected"} 2',
  ]);
  const skipped = async () =>
    (await cluster()).problems?.some(
      ({ message }) =>
        message === 'PodMonitor/shop/foreign is skipped: Secret torchring-cluster does not exist',
    );
  await eventually('the skipped object is reported', skipped, true);
  await api.kubectl('-n', 'shop', 'delete', 'probe/web');
  const pools = async () =>
    (await (await fetch(`${url()}/api/v1/scrape_pools`)).text()).match(/\w+\/[^"]+/g)?.sort();
  await eventually('the jobs of the remaining objects', pools, [
    'podMonitor/shop/web/0',
    'serviceMonitor/shop/web/0',
  ]);
}

async function upgrade(): Promise<void> {
  const unchanged = async () => [
    (await api.get<{ data: object }>('secret/torchring-cluster')).data,
    await kubelet.template(),
  ];
  const before = await unchanged();
  await api.helm({
    ...values,
    ruleGroups: [{ name: 'new', rules: [{ record: 'upgraded', expr: 'vector(1)' }] }],
  });
  assert.deepEqual(await unchanged(), before);
  await kubelet.syncVolumes();
  await expectSeries('upgraded', { __name__: 'upgraded' });
}

async function scale(): Promise<void> {
  const status = async () => (await cluster()).members.find(({ id }) => id === 'torchring-2')?.status;
  await assert.rejects(api.helm({ ...values, replicas: 1 }), /Scale down by one replica/);
  const removePod = async (): Promise<void> => {
    await kubelet.runJob('torchring-drain');
    await eventually('the node is drained', status, 'drained');
    assert.equal(await kubelet.pods.get('torchring-2')?.stop(), 0);
    await kubelet.runJob('torchring-forget');
  };
  await Promise.all([api.helm({ ...values, replicas: 2 }), removePod()]);
  await Promise.all([api.helm(values), kubelet.start(2).then(() => kubelet.runJob('torchring-undrain'))]);
  await eventually(
    'the node is a replica again',
    async () => (await cluster()).shards.some(({ inSync }) => inSync.includes('torchring-2')),
    true,
  );
}

async function replacePod(): Promise<void> {
  assert.equal(await kubelet.pods.get('torchring-1')?.stop(), 0);
  await kubelet.start(1);
  assert.ok((await cluster()).shards.some(({ inSync }) => inSync.includes('torchring-1')));
}

async function pageForDeadTargets(): Promise<void> {
  await expectSeries('min(up{job!="torchring"}) == 1', {});
  servers.filter((server) => server !== webhook).forEach(close);
  assert.equal((await expectPage('TargetDown', 'job', 'kubernetes-pods')).labels['pod'], 'web');
  await expectPage('TargetDown', 'job', 'shop/web');
  await expectPage('KubernetesNodeDown', 'node', 'worker-0');
}

const steps = [install, upgrade, discoverPod, readOperatorObjects, pageForDeadTargets];
// `npm run test:chart` adds the slow steps.
if (process.argv.includes('--scaling')) steps.push(replacePod, scale);

test('the Helm chart installs, upgrades, monitors a pod and pages', {
  skip: skipWithoutServices,
}, async (t) => {
  const binaries = execFileSync(servicesUp, ['install', 'kubernetes'], { encoding: 'utf8' }).trim();
  const service = await startService(t, 'kubernetes');
  api = new ControlPlane(service.url, service.directory, binaries);
  kubelet = new Kubelet(api);
  try {
    for (const step of steps) {
      await step();
      process.stderr.write(`${step.name} passed after ${Math.round(process.uptime())} s\n`);
    }
  } catch (error) {
    for (const pod of kubelet.pods.values()) t.diagnostic(pod.logTail());
    throw error;
  } finally {
    await Promise.all([...kubelet.pods.values()].map((pod) => pod.kill()));
  }
});
