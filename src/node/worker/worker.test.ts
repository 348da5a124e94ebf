import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { fakeControl, type Peers } from '../../actors/control/testing/fake_control.ts';
import {
  controlName,
  LocalWorkers,
  metricsCall,
  type WorkerMessage,
  workerName,
  writeCall,
} from '../../actors/index.ts';
import { type ShardEntry, type ShardTable, singleEntry } from '../../cluster/index.ts';
import { encodeRemoteWrite } from '../../formats/remote/testing/encode_write.ts';
import { CodedError, seededRandom, silentLogger, systemClock } from '../../lib/base/index.ts';
import { Calls, callThread } from '../../lib/calls/index.ts';
import {
  encodeWriteBatch,
  Labels,
  placementShard,
  setStaleNaN,
  unsettledMs,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import {
  ChannelClient,
  type ChannelRequest,
  ChannelServer,
  decodeAppendResults,
  type Pipe,
  portPipe,
  requestKinds,
  type Serve,
  type ShardBatch,
  ShardBatchesWriter,
} from '../../lib/rpc/index.ts';
import { type ActorRef, ActorSystem, connectThread } from '../../lib/runtime/index.ts';
import { lookupCall, type QuerySpec, queryCall, type ResponseMessage } from '../../query/serving/index.ts';
import { encodeSentBatch, ingestCall } from '../../storage/ingest/index.ts';
import { cardinalityCall, type RemoteWriteOutcome } from '../../storage/shards/index.ts';
import { startWorker } from './start_worker.ts';

const layout = { shards: 8, stores: 2, workers: 1 };
const limits = { samplesMax: 1000, timeoutMs: 5_000, lookbackMs: 300_000 };

/** One worker over real stores in this thread, with a real link and a control thread's actors beside it. */
class Node implements Peers {
  readonly self = 'a';
  readonly workers = new LocalWorkers(layout);
  readonly #system: ActorSystem;
  readonly #channel = new MessageChannel();
  readonly worker: ActorRef<WorkerMessage>;
  shards: ShardEntry[] = [];
  version = 0;
  placement: ShardTable['placement'];
  stop: () => Promise<void> = async () => undefined;

  constructor() {
    this.#system = new ActorSystem({
      clock: systemClock,
      random: seededRandom(1),
      log: silentLogger,
      name: 'control',
    });
    this.worker = connectThread(this.#system, this.#channel.port1).remoteRef(`/${workerName}`);
    this.workers.set(0, this.worker);
    this.#system.spawn(fakeControl(this.workers, this), controlName);
  }

  static async start(dataPath: string): Promise<Node> {
    const node = new Node();
    const settings = {
      nodeId: 'a',
      clusterName: 'c',
      version: '0',
      dataPath,
      layout,
      storage: {
        retentionMs: 86_400_000,
        retentionBytes: 0,
        outOfOrderWindowMs: 0,
        exemplarsMax: 100,
      },
      fsync: 'os',
      limits,
      queryCacheBytes: 1 << 20,
      features: {},
    } as const;
    const deps = { clock: systemClock, random: seededRandom(2), log: silentLogger };
    const stopWorker = await startWorker(0, settings, node.#channel.port2, deps);
    node.stop = async () => {
      await stopWorker();
      node.#channel.port1.close();
      node.#channel.port2.close();
      await node.#system.shutdown(1_000);
    };
    return node;
  }

  own(owner: (shard: number) => string, live: readonly string[] = ['a']): void {
    this.version++;
    this.shards = Array.from({ length: layout.shards }, (_, shard) => {
      return singleEntry(owner(shard), this.version);
    });
    this.worker.tell({ type: 'cluster', state: { self: 'a', table: this.table(), live } });
  }

  /** Places the series of job j by these labels from now on. */
  place(...labels: string[]): void {
    const job = { job: 'j', labels, mixedUntilMs: unsettledMs };
    this.placement = { since: this.version + 1, jobs: [job] };
    this.own(() => 'a');
  }

  table(): ShardTable {
    const { version, shards, placement } = this;
    return { version, shards, ...(placement === undefined ? {} : { placement }) };
  }

  /** Stands for the workers of all other nodes. */
  serve: Serve = async ({ kind }) => {
    if (kind === requestKinds.appends) throw new CodedError('store_failed', 'the other node is broken');
    throw new CodedError('transport_unavailable', 'refused');
  };

  pipeTo(): Pipe {
    const { port1, port2 } = new MessageChannel();
    new ChannelServer(portPipe(port1), (request, context) => this.serve(request, context), systemClock);
    return portPipe(port2);
  }

  /** As another node would send it. */
  request(request: Omit<ChannelRequest, 'deadlineMs'>, signal?: AbortSignal): Promise<Uint8Array[]> {
    const client = new ChannelClient(this.workers.pipeTo(0), { peer: 'a', clock: systemClock });
    return client.request({ ...request, deadlineMs: 60_000 }, signal).finally(() => client.retire());
  }

  remoteWrite(body: Uint8Array): Promise<RemoteWriteOutcome> {
    return callThread(
      this.worker,
      writeCall,
      { body, protocol: 1, zeroSamples: false },
      { deadlineMs: 5_000 },
    );
  }

  query(expr: string): Promise<ResponseMessage> {
    return callThread(this.worker, queryCall, specOf(expr), { deadlineMs: 5_000 });
  }

  range(spec: QuerySpec): Promise<ResponseMessage> {
    return callThread(this.worker, queryCall, spec, { deadlineMs: 5_000 });
  }

  async vector(expr: string): Promise<{ samples: { value: number }[]; warnings: readonly string[] }> {
    const { data, warnings } = await this.range(specOf(expr));
    const { result } = JSON.parse(new TextDecoder().decode(data)) as {
      result: { value: [number, string] }[];
    };
    return { samples: result.map(({ value }) => ({ value: Number(value[1]) })), warnings };
  }
}

const nowMs = Math.floor(systemClock.nowMs() / 1000) * 1000;
const specOf = (expr: string): QuerySpec => ({
  expr,
  startMs: nowMs,
  endMs: nowMs,
  stepMs: 1,
  instant: true,
  limits,
  partialResponse: true,
  seriesMax: 0,
});

function request(
  samples: readonly (readonly [instance: string, timestampMs: number, value: number])[],
): Uint8Array {
  const builder = new WriteBatchBuilder();
  for (const [instance, timestampMs, value] of samples) {
    builder.add(Labels.fromRecord({ __name__: 'm', instance, job: 'j' }), timestampMs, value);
  }
  return encodeRemoteWrite(builder.finish());
}

const instances = Array.from({ length: 20 }, (_, i) => `i${i}`);
const text = (response: ResponseMessage): string => new TextDecoder().decode(response.data);

async function withNode(run: (node: Node, restart: () => Promise<Node>) => Promise<void>): Promise<void> {
  const path = await mkdtemp(join(tmpdir(), 'torchring-worker-'));
  let node = await Node.start(path);
  try {
    await run(node, async () => {
      await node.stop();
      node = await Node.start(path);
      return node;
    });
  } finally {
    await node.stop();
    await rm(path, { recursive: true, force: true });
  }
}

test('the status of a remote write tells the sender whether to retry', async () => {
  await withNode(async (node) => {
    node.own(() => 'a');
    const good = request(instances.map((instance) => [instance, nowMs - 1000, 1]));
    const all = { samplesWritten: 20, histogramsWritten: 0, exemplarsWritten: 0, refused: 0 };
    assert.deepEqual(await node.remoteWrite(good), { status: 204, ...all });
    assert.deepEqual(await node.remoteWrite(good), { status: 204, ...all }, 'sent again');
    const mixed = await node.remoteWrite(
      request([
        ['i0', nowMs - 2000, 1],
        ['i1', nowMs, 2],
      ]),
    );
    assert.equal(mixed.status, 400);
    assert.equal(mixed.samplesWritten, 1);
    assert.match(mixed.message ?? '', /out of order sample/);
    const conflict = await node.remoteWrite(request([['i0', nowMs - 1000, 5]]));
    assert.match(conflict.message ?? '', /duplicate sample for timestamp/);
    assert.equal((await node.remoteWrite(request([['i0', nowMs + 3_600_000, 5]]))).status, 400);
    assert.equal((await node.remoteWrite(new Uint8Array([1, 2, 3]))).status, 400);
    const shard = placementShard(Labels.fromRecord({ job: 'j', instance: 'i3' }), layout.shards);
    node.own((each) => (each === shard ? 'b' : 'a'), ['a', 'b']);
    const away = await node.remoteWrite(request([['i3', nowMs, 1]]));
    assert.equal(away.status, 503);
    assert.match(away.message ?? '', /broken/);
  });
});

test('acknowledged samples and staleness markers survive a restart', async () => {
  await withNode(async (node, restart) => {
    node.own(() => 'a');
    await node.remoteWrite(request(instances.map((instance, i) => [instance, nowMs - 1000, i])));
    const stale = new WriteBatchBuilder();
    const marker = new Float64Array(1);
    setStaleNaN(marker, 0);
    stale.addFrom(Labels.fromRecord({ __name__: 'm', instance: 'i5', job: 'j' }), nowMs, marker, 0);
    const batch = encodeWriteBatch(stale.finish());
    await callThread(node.worker, ingestCall, batch, { deadlineMs: 5_000 });
    const again = await restart();
    again.own(() => 'a');
    const { samples, warnings } = await again.vector('sum by (job) (m)');
    assert.equal(samples[0]?.value, 190 - 5);
    assert.deepEqual(warnings, []);
    assert.match(text(await again.query('count(m)')), /"19"/);
  });
});

const emptySentBatch = (): Uint8Array =>
  encodeSentBatch({ batch: new WriteBatchBuilder().finish(), kind: 'generated', isRepeated: false }).slice();

async function appendTo(node: Node, write: ShardBatch): Promise<void> {
  const batches = new ShardBatchesWriter();
  batches.add(write);
  const request = { kind: requestKinds.appends, shards: batches.shards, payload: batches.finish() };
  const [result] = decodeAppendResults(await node.request(request), 1);
  if (result instanceof Error) throw result;
}

test('a worker without a shard table responds "unavailable" rather than empty, and refuses appends', async () => {
  await withNode(async (node) => {
    await assert.rejects(node.query('up'), { code: 'shard_unavailable' });
    const batch = emptySentBatch();
    const write = { epoch: 1, bypassOutOfOrder: false, placedSince: 0, isAcknowledged: false, batch };
    const append = (shard: number): Promise<unknown> => appendTo(node, { shard, ...write });
    await assert.rejects(append(0), { code: 'not_owner' });
    await assert.rejects(append(8), { code: 'unknown_shard' });
  });
});

test('a series stays one series in every result while its placement rules are added, changed and removed', async () => {
  await withNode(async (node) => {
    const lookup = async (what: 'series' | 'labelValues', limit: number): Promise<number> => {
      const spec = { what, label: 'instance', selectors: ['m'], fromMs: nowMs - 60_000, toMs: nowMs, limit };
      const response = await callThread(node.worker, lookupCall, spec, { deadlineMs: 4_000 });
      return JSON.parse(text(response)).length;
    };
    node.own(() => 'a');
    // With a single metric, any label can serve as the placement label.
    const changes: (() => void)[] = [
      () => undefined,
      () => node.place('__name__'),
      () => node.place('instance'),
      () => node.place(),
    ];
    for (const [i, change] of changes.entries()) {
      change();
      const written = request(instances.map((instance) => [instance, nowMs - 4000 + i * 1000, 1]));
      assert.equal((await node.remoteWrite(written)).status, 204);
      const expected = { 'sum(m)': 20, 'count(rate(m[1m]) >= 0 or m)': 20, 'm{job="j",instance="i3"}': 1 };
      for (const [expr, value] of Object.entries(expected)) {
        assert.equal(
          (await node.vector(expr)).samples.reduce((sum, one) => sum + one.value, 0),
          value,
          expr,
        );
      }
      const { samples } = await node.vector('sum(count_over_time(m[1m]))');
      assert.equal(samples[0]?.value, 20 * (i + 1));
      assert.deepEqual([await lookup('series', 0), await lookup('series', 15)], [20, 15]);
      assert.equal(await lookup('labelValues', 0), 20);
    }
  });
});

test('a batch with newer placement rules is accepted only once they are known here', async () => {
  await withNode(async (node) => {
    node.own(() => 'a');
    const batch = emptySentBatch();
    const write = {
      shard: 0,
      epoch: 1,
      bypassOutOfOrder: false,
      batch,
      placedSince: 2,
      isAcknowledged: false,
    };
    const append = () => appendTo(node, write);
    await assert.rejects(append(), { code: 'shard_unavailable' });
    node.place('path');
    await append();
  });
});

test('malformed bytes do not harm the worker', async () => {
  await withNode(async (node) => {
    node.own(() => 'a');
    const batch = new Uint8Array([9, 9, 9]);
    await assert.rejects(callThread(node.worker, ingestCall, batch, { deadlineMs: 1_000 }));
    const [response] = await node.request({ kind: 'select', shards: [0], payload: batch });
    assert.equal(response?.[0], 1, 'an error response');
    assert.match(text(await node.query('vector(1)')), /"1"/);
  });
});

test('a node that does not respond is named in a warning, and only its data is missing', async () => {
  await withNode(async (node) => {
    node.own(() => 'a');
    await node.remoteWrite(request(instances.map((instance) => [instance, nowMs - 1000, 1])));
    node.own((shard) => (shard === 0 ? 'b' : 'a'), ['a', 'b']);
    const { warnings } = await node.query('count(m)');
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] ?? '', /node b did not answer \(transport_unavailable\).*shard 0 is missing/);
    assert.match((await node.vector('count(m)')).warnings.join(), /^incomplete answer/);
  });
});

test("series are counted on their shard's owner, not on every replica", async () => {
  await withNode(async (node) => {
    const counted = async (): Promise<number[]> => {
      const calls = new Calls({
        nodeId: 'a',
        liveNodes: () => ['a'],
        send: () => assert.fail(),
        workers: node.workers,
        clock: systemClock,
      });
      const [{ series, seriesByMetric } = assert.fail()] = await calls.here(cardinalityCall, { limit: 10 });
      // The metric has an entry for each store.
      return [series, seriesByMetric.reduce((sum: number, one: { count: number }) => sum + one.count, 0)];
    };
    node.own(() => 'a');
    await node.remoteWrite(request(instances.map((instance) => [instance, nowMs - 1000, 1])));
    assert.deepEqual(await counted(), [20, 20]);
    const isOwn = (shard: number): boolean => shard % 3 > 0;
    node.own((shard) => (isOwn(shard) ? 'a' : 'b'), ['a', 'b']);
    const own = instances.filter((instance) =>
      isOwn(placementShard(Labels.fromRecord({ job: 'j', instance }), layout.shards)),
    ).length;
    assert.ok(own > 0 && own < 20);
    assert.deepEqual(await counted(), [own, own]);
  });
});

test('a cancelled query ends at once, also on another node that is working on it', {
  timeout: 10_000,
}, async () => {
  await withNode(async (node) => {
    node.own((shard) => (shard === 0 ? 'b' : 'a'), ['a', 'b']);
    const abort = new AbortController();
    const toldThere = new Promise<void>((resolve) => {
      node.serve = (_, { signal }) => {
        abort.abort();
        return new Promise<never>(() => signal.addEventListener('abort', () => resolve()));
      };
    });
    const spec = { what: 'labelNames', label: '', selectors: [], fromMs: 0, toMs: nowMs, limit: 0 } as const;
    const found = callThread(node.worker, lookupCall, spec, { signal: abort.signal, deadlineMs: 4_000 });
    await assert.rejects(found, { code: 'canceled' });
    await toldThere;
  });
});

test('a request from another node fails without a shard table', async () => {
  await withNode(async (node, restart) => {
    node.own((shard) => (shard === 0 ? 'b' : 'a'), ['a', 'b']);
    const asked = Promise.withResolvers<ChannelRequest>();
    node.serve = async (request) => {
      asked.resolve(request);
      return [];
    };
    await node.query('sum(m)');
    // Replay that request for the shards of this node.
    const request = { ...(await asked.promise), shards: [1, 2, 3] };
    const [whole] = await node.request(request);
    assert.equal(whole?.[0], 0);
    const [unsure] = await (await restart()).request(request);
    assert.match(new TextDecoder().decode(unsure), /"code":"shard_unavailable"/);
  });
});

test('a query that exceeds its memory limit is refused, and the next one succeeds', async () => {
  await withNode(async (node) => {
    node.own(() => 'a');
    await node.remoteWrite(request(instances.map((instance) => [instance, nowMs - 1000, 1])));
    const small = { ...specOf('m'), limits: { ...limits, memoryMax: 1_500 } };
    const ask = (spec: QuerySpec): Promise<ResponseMessage> =>
      callThread(node.worker, queryCall, spec, { deadlineMs: 5_000 });
    await assert.rejects(ask(small), { code: 'execution', message: /--query.max-memory/ });
    assert.match(text(await ask({ ...small, expr: 'count(m)', limits })), /"resultType":"vector"/);
  });
});

test('cached range steps are invalidated by an out-of-order write or a deletion', async () => {
  await withNode(async (node) => {
    node.own(() => 'a');
    const minuteMs = 60_000;
    const endMs = nowMs - 20 * minuteMs;
    const old = Array.from({ length: 30 }, (_, minute) => endMs - (29 - minute) * minuteMs);
    await node.remoteWrite(request(old.map((timeMs) => ['i0', timeMs, 1])));
    const spec = { ...specOf('sum(m)'), startMs: old[0] ?? 0, endMs, stepMs: minuteMs, instant: false };
    const first = text(await node.range(spec));
    const steps = async (): Promise<number> => {
      const metrics = await callThread(node.worker, metricsCall, undefined, { deadlineMs: 5_000 });
      const [counter] = metrics.filter(
        (one) => 'name' in one && one.name === 'torchring_query_cache_steps_total',
      );
      const { values } = counter as unknown as { values: { labels: { source: string }; value: number }[] };
      return values.find(({ labels }) => labels.source === 'remembered')?.value ?? 0;
    };
    assert.equal(text(await node.range(spec)), first);
    assert.equal(await steps(), 29, 'the last one is computed each time');
    assert.equal(text(await node.range({ ...spec, isFresh: true })), first);
    assert.equal(await steps(), 29);
    await node.remoteWrite(request([['late', old[10] ?? 0, 5]]));
    const changed = text(await node.range(spec));
    assert.match(changed, /"6"/);
    assert.equal(changed, text(await node.range({ ...spec, isFresh: true })));
    assert.equal(await steps(), 29 + 10, 'those before the late sample');
  });
});
