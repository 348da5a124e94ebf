import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Clock, silentLogger, systemClock } from '../../base/index.ts';
import { TransportError } from '../errors.ts';
import type { ClusterTlsFiles } from '../tls_files.ts';
import { type Caller, StreamListener } from './listener.ts';
import { WorkerStream } from './worker_stream.ts';

const certificates = join(import.meta.dirname, '../../web/testing/tls');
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
  readonly ports?: readonly number[];
}

/** A door that answers each question with itself, and who came. */
async function openListener(
  context: TestContext,
  { nodeId, secret = 's', tls, clock = systemClock, clusterId = '', ports = [] }: Given,
) {
  const callers: Caller[] = [];
  const identity = { clusterName: 'c', secret, nodeId, protocolMin: 1, protocolMax: 1 };
  const line = (stream: ConstructorParameters<typeof WorkerStream>[0]): WorkerStream =>
    new WorkerStream(stream, {
      peer: 'peer',
      clock: systemClock,
      serve: async (_, payload) => payload,
      onEnd: () => undefined,
    });
  const listener = await StreamListener.open(
    { identity, host: '127.0.0.1', tls, ports },
    {
      clusterId: () => clusterId,
      clock,
      log: silentLogger,
      onCaller: (caller, stream) => {
        callers.push(caller);
        line(stream);
      },
    },
  );
  context.after(() => listener.close());
  const dial = async (port: number): Promise<WorkerStream> =>
    line(await listener.dial({ host: '127.0.0.1', port }));
  return { listener, callers, dial };
}

for (const isSecured of [false, true]) {
  test(`a line comes about between doors of one cluster, ${isSecured ? 'with' : 'without'} TLS`, async (context) => {
    const tls = isSecured ? { tls: filesOf('server') } : {};
    const a = await openListener(context, { nodeId: 'a', ...tls });
    const b = await openListener(context, { nodeId: 'b', ...tls });
    const line = await a.dial(b.listener.port);
    const payload = new Uint8Array(3 << 20).fill(7);
    assert.deepEqual(await line.ask(0, payload), payload);
    assert.deepEqual(b.callers, [{ nodeId: 'a', port: a.listener.port }]);
    line.end('done');
  });
}

test('who has another secret, or no certificate of the cluster, gets no line', async (context) => {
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

test('a connection that comes about when it was given up, as after a split, harms nobody', async (context) => {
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
  (await a.dial(b.listener.port)).end('done');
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
