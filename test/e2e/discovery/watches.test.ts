/** Kubernetes watches and Consul blocking queries, in situations that real servers do not produce on demand. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { kubernetesSd } from '../../../src/collect/discovery/config/kubernetes.ts';
import { createKubernetesDiscovery } from '../../../src/collect/discovery/kubernetes/discovery.ts';
import { RunningDiscovery } from '../../../src/collect/discovery/testing/running.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { PodApi } from './pod_api.ts';
import { runProvider, serveProvider } from './provider.ts';

test('in a pod: pages, resumes at a bookmark with the rotated token, and lists again after 410', async (context) => {
  const api = new PodApi();
  for (let i = 0; i < 501; i++) api.put(`pod-${i}`);
  const { hostname, port } = new URL(await serveProvider(context, api.handle, { tls: firstIdentity }));
  const directory = testDirectory(context);
  for (const [name, text] of Object.entries({ token: 'old', namespace: 'own', 'ca.crt': firstIdentity.cert }))
    writeFileSync(join(directory, name), text);
  Object.assign(process.env, {
    KUBERNETES_SERVICE_HOST: hostname,
    KUBERNETES_SERVICE_PORT: port,
    TORCHRING_SERVICE_ACCOUNT_DIR: directory,
  });
  const provider = runProvider(context, 'kubernetes', { role: 'pod', namespaces: { own_namespace: true } });
  await provider.until(() => provider.targets.length === 501 && api.watches.size === 1);
  writeFileSync(join(directory, 'token'), 'new');
  api.emit('BOOKMARK', { metadata: { resourceVersion: '502' } });
  for (const watch of api.watches) watch.end();
  await provider.until(() => api.requests.length === 4);
  const resumed = api.requests[3];
  assert.deepEqual(
    [resumed?.path, resumed?.query.get('resourceVersion'), resumed?.headers.authorization],
    ['/api/v1/namespaces/own/pods', '502', 'Bearer new'],
  );
  api.pods.delete('pod-0');
  api.emit('ERROR', { code: 410, message: 'too old resource version' });
  await provider.until(() => provider.targets.length === 500);
  assert.equal(provider.problems(), '');
});

test('with an exec plugin, a forbidden namespace is reported and does not hide the others', async (context) => {
  const api = new PodApi();
  api.put('a');
  const server = await serveProvider(
    context,
    (request, response) =>
      request.path.includes('closed')
        ? void response.writeHead(403).end('{"message":"pods is forbidden"}')
        : api.handle(request, response),
    { tls: firstIdentity },
  );
  const directory = testDirectory(context);
  writeFileSync(join(directory, 'ca.crt'), firstIdentity.cert);
  const kubeconfig = {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
    clusters: [{ name: 'c', cluster: { server, 'certificate-authority': 'ca.crt' } }],
    users: [{ name: 'u', user: { exec: { command: 'echo', args: ['{"status":{"token":"plugin"}}'] } } }],
  };
  writeFileSync(join(directory, 'config'), JSON.stringify(kubeconfig));
  const provider = runProvider(context, 'kubernetes', {
    role: 'pod',
    kubeconfig_file: join(directory, 'config'),
    namespaces: { names: ['closed', 'default'] },
  });
  await provider.until(() => provider.targets.length === 1);
  assert.equal(api.requests[0]?.headers.authorization, 'Bearer plugin');
  assert.match(provider.problems(), /^discovery_failed: .*closed\/pods.*403 Forbidden: pods is forbidden/);
});

test('after a 401 the exec plugin runs again, once for all watches of its file', async (context) => {
  const api = new PodApi();
  api.put('a');
  let token = 'first';
  const server = await serveProvider(
    context,
    (request, response) =>
      request.headers.authorization === `Bearer ${token}`
        ? api.handle(request, response)
        : void response.writeHead(401).end(),
    { tls: firstIdentity },
  );
  const directory = testDirectory(context);
  const issue = (): void => writeFileSync(join(directory, 'issued'), JSON.stringify({ status: { token } }));
  const apiVersion = 'client.authentication.k8s.io/v1';
  const exec = {
    apiVersion,
    command: 'sh',
    args: ['-c', 'echo "$KUBERNETES_EXEC_INFO" >> "$DIRECTORY/runs"; cat "$DIRECTORY/issued"'],
    env: [{ name: 'DIRECTORY', value: directory }],
    provideClusterInfo: true,
  };
  const cluster = { server, 'certificate-authority-data': btoa(firstIdentity.cert) };
  const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'x' } }];
  const kubeconfig = {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
    clusters: [{ name: 'c', cluster: { ...cluster, extensions } }],
    users: [{ name: 'u', user: { exec } }],
  };
  writeFileSync(join(directory, 'config'), JSON.stringify(kubeconfig));
  issue();
  const provider = runProvider(context, 'kubernetes', {
    role: 'pod',
    kubeconfig_file: join(directory, 'config'),
    namespaces: { names: ['a', 'b', 'c'] },
  });
  await provider.until(() => api.watches.size === 3);
  token = 'second';
  issue();
  for (const watch of api.watches) watch.end();
  await provider.until(() => api.requests.length === 9);
  assert.equal(provider.problems(), '');
  const spec = { interactive: false, cluster: { ...cluster, config: { audience: 'x' } } };
  const runs = readFileSync(join(directory, 'runs'), 'utf8').trim().split('\n');
  assert.deepEqual(
    runs.map((line) => JSON.parse(line)),
    Array(2).fill({ kind: 'ExecCredential', apiVersion, spec }),
  );
});

test('a watch resumes after a cut connection or a 500, and lists again only if it cannot', async (context) => {
  const api = new PodApi();
  api.put('a');
  let failuresLeft = 0;
  const apiServer = await serveProvider(context, (request, response) =>
    failuresLeft-- > 0 ? void response.writeHead(500).end() : api.handle(request, response),
  );
  const provider = runProvider(context, 'kubernetes', { role: 'pod', api_server: apiServer });
  const versions = () => api.requests.map(({ query }) => query.get('resourceVersion') ?? 'list');
  const breakWatch = async (end: (watch: ServerResponse) => void, requests: number): Promise<void> => {
    await provider.until(() => api.watches.size === 1);
    const before = api.requests.length;
    for (const watch of api.watches) end(watch);
    await provider.until(() => api.requests.length === before + requests);
  };
  await provider.until(() => api.watches.size === 1);
  api.put('b');
  await provider.until(() => provider.targets.length === 2);
  await breakWatch((watch) => watch.write('{"type":"ADD', () => watch.destroy()), 1);
  assert.match(await provider.metrics(), /^prometheus_sd_kubernetes_failures_total 0$/m);
  failuresLeft = 1;
  await breakWatch((watch) => watch.destroy(), 1);
  assert.match(await provider.metrics(), /^prometheus_sd_kubernetes_failures_total 1$/m);
  await breakWatch((watch) => watch.write('<html>\n'), 2);
  assert.deepEqual(versions(), ['list', '1', '2', '2', 'list', '2']);
});

test('Consul gets each filter on its own endpoint, and an index that goes backwards is reset', async (context) => {
  const indexes = [7, 3, 3];
  const seen: string[] = [];
  const server = await serveProvider(context, ({ path, query }, response) => {
    if (path === '/prefix/v1/catalog/services') return query.get('filter') === 'a' ? { web: [] } : {};
    seen.push(`${query.get('filter')} ${query.get('index')}`);
    if (indexes.length === 0) return undefined;
    response.setHeader('x-consul-index', String(indexes.shift()));
    return [];
  });
  const provider = runProvider(context, 'consul', {
    server,
    path_prefix: '/prefix',
    datacenter: 'dc',
    filter: 'a',
    health_filter: 'b',
    refresh_interval: '10ms',
  });
  await provider.until(() => seen.length === 4);
  assert.deepEqual(seen, ['b null', 'b 7', 'b null', 'b 3']);
});

test('a request that hangs fails at its deadline', async (context) => {
  const received = Promise.withResolvers<void>();
  const apiServer = await serveProvider(context, () => received.resolve());
  const config = { ...kubernetesSd.initial(), role: 'pod', apiServer } as const;
  const running = new RunningDiscovery(context, (deps) => createKubernetesDiscovery(config, deps));
  const failures = (): Promise<number> => running.value('prometheus_sd_kubernetes_failures_total');
  await received.promise;
  assert.equal(await failures(), 0);
  running.ring();
  await until('a failure', async () => (await failures()) === 1 || undefined);
});
