import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Clock, silentLogger, systemClock } from '../../base/index.ts';
import { until } from '../../base/testing/until.ts';
import { ChannelClient } from '../channel/client.ts';
import { closedError } from '../channel/pipe.ts';
import { ChannelServer } from '../channel/server.ts';
import { TransportError } from '../errors.ts';
import { openListener as listen } from '../open_listener.ts';
import type { ClusterTlsFiles } from '../tls_files.ts';

const certificates = join(import.meta.dirname, '../../../server/web/testing/tls');
const filesOf = (name: string): ClusterTlsFiles => ({
  caFile: join(certificates, 'ca.pem'),
  certFile: join(certificates, `${name}.pem`),
  keyFile: join(certificates, `${name}.key`),
  serverName: 'localhost',
});

interface Given {
  readonly nodeId: string;
  readonly secret?: string;
  readonly tls?: ClusterTlsFiles;
  readonly clock?: Clock;
  readonly clusterId?: string;
  readonly onInfo?: () => void;
  readonly ports?: readonly number[];
}

/** A listener that echoes each request, and the nodes that have called it. */
async function openListener(
  context: TestContext,
  {
    nodeId,
    secret = 's',
    tls,
    clock = systemClock,
    clusterId = '',
    ports = [],
    onInfo = () => undefined,
  }: Given,
) {
  const callers: string[] = [];
  const servers: ChannelServer[] = [];
  const warnings: unknown[] = [];
  const identity = { clusterName: 'c', secret, nodeId, protocolMin: 1, protocolMax: 1 };
  const listener = await listen(
    { identity, host: '127.0.0.1', tls, ports },
    {
      clusterId: () => clusterId,
      clock,
      log: { ...silentLogger, info: onInfo, warn: (fields: unknown) => void warnings.push(fields) },
      onCaller: (caller, pipe) => {
        if (caller === 'gone') throw closedError(`gone is no member ${'é'.repeat(200)}`);
        callers.push(caller);
        servers.push(new ChannelServer(pipe, async ({ payload }) => [payload], systemClock));
      },
    },
  );
  context.after(() => listener.close());
  const dial = async (port: number): Promise<ChannelClient> => {
    const client = new ChannelClient(await listener.dial({ host: '127.0.0.1', port }), {
      peer: 'b',
      clock: systemClock,
    });
    context.after(() => client.close(closedError('done')));
    return client;
  };
  return { listener, callers, servers, warnings, dial };
}

for (const isSecured of [false, true]) {
  test(`workers connect, or learn why they are refused, ${isSecured ? 'with' : 'without'} TLS`, async (context) => {
    const tls = isSecured ? { tls: filesOf('server') } : {};
    const a = await openListener(context, { nodeId: 'a', ...tls });
    const b = await openListener(context, { nodeId: 'b', ...tls });
    const client = await a.dial(b.listener.port);
    const payload = new Uint8Array(3 << 20).fill(7);
    assert.deepEqual(await client.request({ kind: '', shards: [], payload, deadlineMs: 60_000 }), [payload]);
    for (const [given, reason] of [
      [{ nodeId: 'gone' }, /gone is no member é+$/],
      [{ nodeId: 'x', secret: 'other' }, /secret differs/],
    ] as const) {
      const refused = await openListener(context, { ...given, ...tls });
      await assert.rejects(refused.dial(b.listener.port), reason);
    }
    assert.deepEqual(b.callers, ['a']);
  });
}

test('a worker with another secret, or without a certificate of the cluster, is refused', async (context) => {
  const a = await openListener(context, { nodeId: 'a' });
  const other = await openListener(context, { nodeId: 'x', secret: 'other' });
  await assert.rejects(other.dial(a.listener.port), /secret differs/);
  const secured = await openListener(context, { nodeId: 'b', tls: filesOf('server') });
  await assert.rejects(a.dial(secured.listener.port), TransportError);
  const stranger = await openListener(context, { nodeId: 'c', tls: filesOf('stranger') });
  await assert.rejects(stranger.dial(secured.listener.port), TransportError);
  assert.deepEqual([...a.callers, ...secured.callers], []);
  a.listener.close();
  await assert.rejects(other.dial(a.listener.port), TransportError);
});

test('a connection that succeeds after its timeout, as after a partition, does no harm', async (context) => {
  const deadlines: (() => void)[] = [];
  const after: Clock['after'] = (_, run) => {
    deadlines.push(run);
    return { cancel: () => undefined };
  };
  const a = await openListener(context, { nodeId: 'a', clock: { ...systemClock, after } });
  const b = await openListener(context, { nodeId: 'b' });
  const late = a.dial(b.listener.port);
  deadlines.pop()?.();
  await assert.rejects(late, /connection timed out/);
  await a.dial(b.listener.port);
});

test('a worker with another cluster ID is refused', async (context) => {
  const a = await openListener(context, { nodeId: 'a', clusterId: 'ours' });
  const b = await openListener(context, { nodeId: 'b', clusterId: 'theirs' });
  await assert.rejects(a.dial(b.listener.port), /cluster ID mismatch/);
  assert.deepEqual(b.callers, []);
});

test('a worker skips ports that are in use, and names the flag when none is free', async (context) => {
  const a = await openListener(context, { nodeId: 'a' });
  const b = await openListener(context, { nodeId: 'b', ports: [a.listener.port, 0] });
  await a.dial(b.listener.port);
  assert.equal(b.callers.length, 1);
  await assert.rejects(
    openListener(context, { nodeId: 'c', ports: [a.listener.port] }),
    /--cluster\.worker-ports/,
  );
});

test('a TCP health check logs no warning, and a failed TLS handshake does', async (context) => {
  for (const given of [{}, { tls: filesOf('stranger') }]) {
    const a = await openListener(context, { nodeId: 'a', tls: filesOf('server') });
    for (const end of ['end', 'resetAndDestroy'] as const) {
      const socket = connect(a.listener.port, '127.0.0.1').resume();
      await once(socket, 'connect');
      await once(socket[end](), 'close');
    }
    await a.dial(a.listener.port);
    assert.equal(a.warnings.length, 0);
    const stranger = await openListener(context, { nodeId: 'x', ...given });
    await assert.rejects(stranger.dial(a.listener.port), TransportError);
    await until('the stranger is logged', () => a.warnings.length === 1);
  }
});

test("a proxy's error page is no stream", async (context) => {
  const proxy = createServer((_, response) => response.writeHead(502).end('Bad Gateway'));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  context.after(() => proxy.close());
  const a = await openListener(context, { nodeId: 'a' });
  await assert.rejects(a.dial((proxy.address() as AddressInfo).port), TransportError);
});

test('a worker that stops fails the requests of its streams', async (context) => {
  const a = await openListener(context, { nodeId: 'a' });
  const b = await openListener(context, { nodeId: 'b' });
  const client = await a.dial(b.listener.port);
  for (const server of b.servers) server.close(closedError('stopping'));
  b.listener.close();
  await assert.rejects(
    client.request({ kind: '', shards: [], payload: new Uint8Array(), deadlineMs: 60_000 }),
    {
      code: 'CLUSTER_PEER_UNAVAILABLE',
      message: /stopping$/,
    },
  );
});

test('a certificate for another name is refused', async (context) => {
  const a = await openListener(context, { nodeId: 'a', tls: { ...filesOf('server'), serverName: 'other' } });
  const b = await openListener(context, { nodeId: 'b', tls: filesOf('server') });
  await assert.rejects(a.dial(b.listener.port), /altnames/);
});

test('new streams use a renewed certificate in both directions', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'torchring-listener-'));
  context.after(() => rm(folder, { recursive: true }));
  const tls = { ...filesOf('server'), certFile: join(folder, 'pem'), keyFile: join(folder, 'key') };
  const install = async (name: string) => {
    await copyFile(filesOf(name).certFile, tls.certFile);
    await copyFile(filesOf(name).keyFile, tls.keyFile);
  };
  await install('stranger');
  const timers: (() => void)[] = [];
  const after: Clock['after'] = (_, run) => {
    timers.push(run);
    return { cancel: () => undefined };
  };
  const { promise: reloaded, resolve: onInfo } = Promise.withResolvers<void>();
  const a = await openListener(context, { nodeId: 'a', tls, clock: { ...systemClock, after }, onInfo });
  const b = await openListener(context, { nodeId: 'b', tls: filesOf('server') });
  await assert.rejects(a.dial(b.listener.port), TransportError);
  await assert.rejects(b.dial(a.listener.port), TransportError);
  await install('server');
  timers[0]?.();
  await reloaded;
  await Promise.all([a.dial(b.listener.port), b.dial(a.listener.port)]);
  assert.deepEqual([a.callers, b.callers], [['b'], ['a']]);
});
