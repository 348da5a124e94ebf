import assert from 'node:assert/strict';
import test from 'node:test';
import { Registry } from 'prom-client';
import { CodedError, silentLogger } from '../base/index.ts';
import { Labels, type SeriesColumns } from '../model/index.ts';
import { DeterministicScheduler, TestInbox } from '../runtime/testing/index.ts';
import { ClusterView } from '../shards/index.ts';
import { inboxPeers, type PeerCall } from '../shards/testing/inbox_peers.ts';
import { openStoreDirectory, type ShardStore } from '../tsdb/index.ts';
import { batchOf, type Row, storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { AntiEntropy } from './anti_entropy.ts';
import { encodeDigestRequest } from './digest.ts';

const minuteMs = 60_000;

/** A node that has these samples of shard 0, by their minutes. */
class Replica {
  readonly scheduler = new DeterministicScheduler(1);
  readonly view: ClusterView;
  readonly control = new TestInbox<PeerCall>('/control');
  readonly mended: string[] = [];
  readonly registry = new Registry();
  retainedFromMs = Number.NEGATIVE_INFINITY;
  samples = new Map<number, number>();
  readonly antiEntropy: AntiEntropy;

  constructor(self: string) {
    this.view = new ClusterView(self, 1, this.scheduler.clock);
    const select = (_: unknown, fromMs: number, toMs: number): SeriesColumns[] => {
      const inRange = [...this.samples].filter(([t]) => t >= fromMs && t <= toMs);
      const timestamps = Float64Array.from(inRange, ([t]) => t);
      const values = Float64Array.from(inRange, ([, value]) => value);
      return [{ labels: Labels.fromRecord({ a: 'b' }), timestamps, values }];
    };
    this.antiEntropy = new AntiEntropy(
      this.view,
      {
        isMine: () => true,
        host: async () => undefined,
        retainedFromMs: async () => this.retainedFromMs,
        store: () => ({ select, stats: () => undefined }) as unknown as ShardStore,
      },
      {
        peers: inboxPeers(this.control),
        clock: this.scheduler.clock,
        log: silentLogger,
        registry: this.registry,
        mend: (shard, node) => this.mended.push(`${shard} ${node}`),
      },
    );
  }

  table(inSync: readonly string[]): void {
    const entry = { owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync, holders: [] };
    this.view.update({ self: this.view.self, table: { version: 1, shards: [entry] }, live: ['a', 'b'] });
  }

  async differences(): Promise<number> {
    const metric = this.registry.getSingleMetric('torchring_replication_differences_total');
    return (await metric?.get())?.values[0]?.value ?? -1;
  }
}

/** Lets a compare what it has with b for so long. */
async function compare(a: Replica, b: Replica, ms: number): Promise<number> {
  let questions = 0;
  for (let left = ms; left > 0; left -= 500) {
    await a.scheduler.runFor(500);
    for (const message of a.control.takeAll()) {
      assert.ok(message.type === 'execute' && message.nodeId === 'b');
      questions++;
      message.replyTo.ok([await b.antiEntropy.answer(message.payload)]);
    }
    await a.scheduler.runFor(0);
  }
  return questions;
}

function pair(): [Replica, Replica] {
  const [a, b] = [new Replica('a'), new Replica('b')];
  for (const one of [a, b]) {
    one.table(['a', 'b']);
    const nowMs = a.scheduler.clock.nowMs();
    for (let minute = 1; minute < 90; minute++) one.samples.set(nowMs - minute * minuteMs, minute);
  }
  a.antiEntropy.start();
  return [a, b];
}

test('replicas with the same samples are compared once, span by span, and left alone', async () => {
  const [a, b] = pair();
  assert.ok((await compare(a, b, minuteMs)) >= 7);
  assert.ok((await compare(a, b, 10 * minuteMs)) <= 3);
  assert.deepEqual([a.mended, await a.differences()], [[], 0]);
  a.antiEntropy.stop();
});

test('a sample that is missing, one too many, or another value is counted and mended, once', async () => {
  const changes: ((samples: Map<number, number>, time: number) => void)[] = [
    (samples, time) => samples.delete(time),
    (samples, time) => samples.set(time + 1, 1),
    (samples, time) => samples.set(time, 0.5),
  ];
  for (const change of changes) {
    const [a, b] = pair();
    change(b.samples, a.scheduler.clock.nowMs() - 30 * minuteMs);
    await compare(a, b, 10 * minuteMs);
    assert.deepEqual([a.mended, await a.differences()], [['0 b'], 1]);
    a.antiEntropy.stop();
  }
});

test('a difference that passes is none, and who is not in sync, or silent, is not judged', async () => {
  const [a, b] = pair();
  const time = a.scheduler.clock.nowMs() - 30 * minuteMs;
  b.samples.set(time, 0);
  await compare(a, b, minuteMs);
  b.samples.set(time, 30);
  await compare(a, b, 5 * minuteMs);
  b.samples.clear();
  b.table(['a']);
  await compare(a, b, 10 * minuteMs);
  b.table(['a', 'b']);
  await a.scheduler.runFor(minuteMs);
  for (const message of a.control.takeAll()) {
    if (message.type === 'execute') message.replyTo.fail(new CodedError('unavailable', 'nobody is there'));
  }
  await a.scheduler.runFor(0);
  assert.deepEqual(a.mended, []);
  a.antiEntropy.stop();
});

test('samples that either replica has expired are no difference; newer ones are', async () => {
  for (const side of [0, 1] as const) {
    const replicas = pair();
    const [[a, b], expired] = [replicas, replicas[side]];
    const nowMs = a.scheduler.clock.nowMs();
    expired.retainedFromMs = nowMs - 60 * minuteMs;
    expired.samples = new Map([...expired.samples].filter(([time]) => time >= expired.retainedFromMs));
    b.samples.delete(nowMs - 30 * minuteMs);
    await compare(a, b, 10 * minuteMs);
    assert.deepEqual(a.mended, ['0 b']);
    a.antiEntropy.stop();
  }
});

test('a shard has the same digest however its samples came and lie', async () => {
  const directory = await openStoreDirectory(
    'both',
    storeOptions({ openEngine: new MemoryDisk().openEngine }),
  );
  const beginMs = 1_700_000_000_000;
  const rows = Array.from({ length: 600 }, (_, i): Row => [{ a: `${i % 7}` }, beginMs + i * minuteMs, i]);
  const [one, other] = [await directory.openShard(0), await directory.openShard(1)];
  const options = { epoch: 1, nowMs: beginMs + 600 * minuteMs };
  for (const row of rows) await one.append(batchOf(row), options);
  await one.flushHead();
  await other.append(batchOf(...rows.toReversed()), { ...options, bypassOutOfOrder: true });
  const digests = await Promise.all(
    [one, other].map((store) => {
      const view = new ClusterView('a', 1, new DeterministicScheduler(1).clock);
      const entry = { owner: 'a', epoch: 1, replicas: ['a'], inSync: ['a'], holders: [] };
      view.update({ self: 'a', table: { version: 1, shards: [entry] }, live: ['a'] });
      const replica = new AntiEntropy(
        view,
        {
          isMine: () => true,
          host: async () => undefined,
          retainedFromMs: async () => Number.NEGATIVE_INFINITY,
          store: () => store,
        },
        {
          peers: inboxPeers(new TestInbox<PeerCall>('/peers')),
          clock: new DeterministicScheduler(1).clock,
          log: silentLogger,
          registry: new Registry(),
          mend: () => undefined,
        },
      );
      const request = { shard: 0, epoch: 1, fromMs: beginMs, toMs: beginMs + 500 * minuteMs };
      return replica.answer(encodeDigestRequest(request));
    }),
  );
  assert.equal(digests[0]?.[1], 1);
  assert.deepEqual(digests[0], digests[1]);
  await directory.close();
});
