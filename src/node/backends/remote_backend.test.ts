import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { LocalWorkers, type WorkerMessage } from '../../actors/index.ts';
import { Entrance, silentLogger } from '../../lib/base/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import type { PrometheusConfig } from '../config/config_types.ts';
import { createEntrances } from '../wiring/entrances.ts';
import { NodeRemoteBackend, type RemoteBackendDeps } from './remote_backend.ts';

type Message = Extract<WorkerMessage, { readonly replyTo?: unknown }>;

/** A worker that streams one part and then waits for `finish`. */
function backendWith(
  readsMax: number,
  changes: Partial<RemoteBackendDeps> = {},
): { backend: NodeRemoteBackend; told: string[]; registry: Registry } {
  const told: string[] = [];
  const worker = {
    tell: (message: WorkerMessage) => {
      told.push(message.type);
      return 'queued';
    },
    ask: async (make: (replyTo: unknown) => Message) => {
      const { name: type } = make(undefined);
      told.push(type);
      return type === 'remoteRead' ? { type: 'chunks' } : { bytes: Buffer.from('part'), isLast: false };
    },
  } as unknown as ActorRef<WorkerMessage>;
  const workers = new LocalWorkers({ shards: 1, stores: 1, workers: 1 });
  workers.set(0, worker);
  const registry = new Registry();
  const config = { global: { externalLabels: {} } } as unknown as PrometheusConfig;
  const limits = { readSamplesMax: 0, readsMax, frameBytesMax: 1, lookbackMs: 1 };
  const clock = new VirtualClock();
  const backend = new NodeRemoteBackend({
    workers,
    entrances: createEntrances(workers, {
      clock: new VirtualClock(),
      log: silentLogger,
      registry: new Registry(),
    }),
    features: [],
    partialResponse: true,
    tableState: async () => ({}),
    limits,
    config: () => config,
    clock,
    registry,
    ...changes,
  });
  return { backend, told, registry };
}

test('a disconnected client frees its slot, whether or not it has read anything', async () => {
  const { backend, told, registry } = backendWith(1);
  const queries = registry.getSingleMetric('prometheus_remote_read_handler_queries');
  const running = async (): Promise<number | undefined> => (await queries?.get())?.values[0]?.value;
  const body = new Uint8Array(1);
  const first = new AbortController();
  assert.equal((await backend.read(body, first.signal)).type, 'chunks');
  const waiting = backend.read(body, new AbortController().signal);
  assert.equal(await running(), 2);
  first.abort();
  const second = await waiting;
  assert.deepEqual(told, ['remoteRead', 'remoteReadEnd', 'remoteRead']);
  assert.equal(second.type, 'chunks');
  if (second.type !== 'chunks') return;
  for await (const piece of second.pieces) {
    assert.equal(String(piece), 'part');
    break;
  }
  assert.equal(told.at(-1), 'remoteReadEnd');
  assert.equal(await running(), 0);
});

test('with a possibly stale shard table, remote read is refused', async () => {
  const { backend } = backendWith(1, { tableState: async () => ({ isTableOld: true }) });
  assert.partialDeepStrictEqual(await backend.read(new Uint8Array(1), new AbortController().signal), {
    status: 503,
  });
});

test('a write that cannot start in time is marked as refused for the load', async () => {
  const clock = new VirtualClock();
  const writes = new Entrance({ clock, capacity: { size: 0 } });
  const { backend, told } = backendWith(1, { entrances: { writes, bodyBytesMax: 100 } });
  const response = backend.write(
    new Uint8Array(1),
    1,
    undefined,
    {},
    { source: '', name: '', waitMaxMs: 2_000 },
  );
  clock.advance(2_000);
  assert.equal(writes.waiting, 0);
  const { status, isOverloaded } = await response;
  assert.deepEqual([status, isOverloaded, told], [503, true, []]);
});

test('the workers take turns at routing writes', async () => {
  const clock = new VirtualClock();
  const routedBy: number[] = [];
  const workers = new LocalWorkers({ shards: 2, stores: 2, workers: 2 });
  for (const index of [0, 1]) {
    const ask = async () => {
      routedBy.push(index);
      clock.advance(500);
      return { status: 204 };
    };
    workers.set(index, { ask } as unknown as ActorRef<WorkerMessage>);
  }
  const delays: number[] = [];
  const writes = new Entrance({ clock, capacity: { size: 1e9, observe: (_, ms) => delays.push(ms) } });
  const { backend } = backendWith(1, { workers, clock, entrances: { writes, bodyBytesMax: 100 } });
  for (let i = 0; i < 4; i++) await backend.write(Uint8Array.of(0), 1);
  assert.deepEqual(routedBy, [0, 0, 1, 1]);
  assert.deepEqual(delays, [500, 500, 500, 500]);
});

test('a source keeps its worker while it has a write inside, and other sources go to the next', async () => {
  const routedBy: number[] = [];
  const stored = Promise.withResolvers();
  const workers = new LocalWorkers({ shards: 2, stores: 2, workers: 2 });
  for (const index of [0, 1]) {
    const ask = () => {
      routedBy.push(index);
      return stored.promise;
    };
    workers.set(index, { ask } as unknown as ActorRef<WorkerMessage>);
  }
  const clock = new VirtualClock();
  const { backend } = backendWith(1, { workers, clock });
  const write = (source: string) =>
    backend.write(Uint8Array.of(0), 1, undefined, {}, { source, name: source, waitMaxMs: 0 });
  const writes = [write('a')];
  clock.advance(1_000);
  writes.push(write('b'), write('a'));
  stored.resolve({ status: 204 });
  await Promise.all(writes);
  await write('a');
  assert.deepEqual(routedBy, [0, 1, 0, 1]);
});
