import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Clock, silentLogger, systemClock } from '../base/index.ts';
import { ChannelClient } from './channel/client.ts';
import { closedError } from './channel/pipe.ts';
import { ChannelServer } from './channel/server.ts';
import { TransportError } from './errors.ts';
import { openListener as listen } from './open_listener.ts';
import type { ClusterTlsFiles } from './tls_files.ts';

const certificates = join(import.meta.dirname, '../../server/web/testing/tls');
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
  const identity = { clusterName: 'c', secret, nodeId, protocolMin: 1, protocolMax: 1 };
  const listener = await listen(
    { identity, host: '127.0.0.1', tls, ports },
    {
      clusterId: () => clusterId,
      clock,
      log: { ...silentLogger, info: onInfo },
      onCaller: (caller, pipe) => {
        if (caller === 'gone') throw closedError(`gone is no member ${'é'.repeat(200)}`);
        callers.push(caller);
        new ChannelServer(pipe, async ({ payload }) => [payload], systemClock);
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
  return { listener, callers, dial };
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

test('other clients are served nothing', async (context) => {
  const { listener, callers } = await openListener(context, { nodeId: 'a' });
  assert.equal((await fetch(`http://127.0.0.1:${listener.port}`)).status, 426);
  const socket = connect(listener.port, '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n');
  assert.deepEqual(await socket.toArray(), []);
  assert.deepEqual(callers, []);
});

test('an invalid header fails the attempt, and leaves no connection that could fail unhandled', async (context) => {
  const a = await openListener(context, { nodeId: 'a', clusterId: '\n' });
  const b = await openListener(context, { nodeId: 'b' });
  a.listener.close();
  await assert.rejects(a.dial(a.listener.port), /Invalid character/);
  await assert.rejects(b.dial(a.listener.port), /ECONNREFUSED/);
});

test('a listener that closes fails the requests of its streams', async (context) => {
  const a = await openListener(context, { nodeId: 'a' });
  const b = await openListener(context, { nodeId: 'b' });
  const client = await a.dial(b.listener.port);
  b.listener.close();
  await assert.rejects(
    client.request({ kind: '', shards: [], payload: new Uint8Array(), deadlineMs: 60_000 }),
    {
      code: 'CLUSTER_PEER_UNAVAILABLE',
      message: /^stream with/,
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

test('a worker listens on every address of its host name', async (context) => {
  const a = await openListener(context, { nodeId: 'a' });
  const lookup = context.mock.method(dns, 'lookup', async () => [
    { address: '::1' },
    { address: '127.0.0.1' },
  ]);
  syncBuiltinESMExports();
  const b = await openListener(context, { nodeId: 'b', ports: [a.listener.port, 0] });
  lookup.mock.restore();
  syncBuiltinESMExports();
  await a.dial(b.listener.port);
  assert.deepEqual(b.callers, ['a']);
});
