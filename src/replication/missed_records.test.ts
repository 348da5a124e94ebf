import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Registry } from 'prom-client';
import { silentLogger, systemClock } from '../base/index.ts';
import { decodeWriteBatch, Labels, WriteBatchBuilder } from '../model/index.ts';
import { openStoreDirectory, ReplicaBatches, type ShardStore, StoreError } from '../tsdb/index.ts';
import { ArrivingBlocks } from './arriving_blocks.ts';
import { FollowerStream } from './follower_stream.ts';
import { blockKinds, type FrameStatus, type ReplicaFrame } from './frames.ts';
import { nothingCopied } from './missed_records.ts';
import type { Delivery } from './peer_link.ts';

const beginMs = 1_700_000_000_000;
const seconds = 1000;

/** A node with its own store that stores frames one after the other, as links bring them. */
class Replica {
  readonly #store: ShardStore;
  #batches = new ReplicaBatches();
  #stream = 0;
  #last: Promise<unknown> = Promise.resolve();
  readonly #blocks = new ArrivingBlocks(systemClock, 0, (_, error) => assert.ifError(error));
  readonly kinds: string[] = [];
  /** Called before a record is stored. */
  onRecord: () => void = () => undefined;

  constructor(store: ShardStore) {
    this.#store = store;
  }

  send(frame: ReplicaFrame, done: (delivery: Delivery) => void): void {
    this.#last = this.#last.then(async () => done(await this.#take(frame)));
  }

  settled(): Promise<unknown> {
    return this.#last;
  }

  async #take(frame: ReplicaFrame): Promise<FrameStatus> {
    const { kind, stream, bytes, dataEpoch } = frame;
    this.kinds.push(kind);
    if (kind === 'begin') {
      this.#stream = stream;
      this.#batches = new ReplicaBatches();
      return 'ok';
    }
    if (blockKinds.has(kind)) return this.#blocks.take(frame, this.#store);
    const nowMs = this.#store.stats().maxTimeMs;
    if (kind === 'batch') {
      await this.#store.append(decodeWriteBatch(bytes), { epoch: dataEpoch, nowMs, bypassOutOfOrder: true });
      return 'ok';
    }
    if (stream !== this.#stream) return 'unknownStream';
    if (kind === 'record') this.onRecord();
    try {
      const { batch, epoch } = this.#batches.batchOf(bytes);
      await this.#store.append(batch, { epoch, nowMs: beginMs, isReplica: true });
      return 'ok';
    } catch (error) {
      assert.ok(error instanceof StoreError);
      return 'unknownStream';
    }
  }
}

async function openStores(context: TestContext): Promise<readonly [ShardStore, ShardStore]> {
  const path = await mkdtemp(join(tmpdir(), 'torchring-missed-'));
  const directory = await openStoreDirectory(path, {
    retentionMs: 1e12,
    fsync: 'os',
    log: silentLogger,
    registry: new Registry(),
    clock: systemClock,
  });
  context.after(async () => {
    await directory.close();
    await rm(path, { recursive: true });
  });
  return [await directory.openShard(1), await directory.openShard(2)];
}

function scrape(store: ShardStore, second: number): Promise<unknown> {
  const builder = new WriteBatchBuilder();
  const nowMs = beginMs + second * seconds;
  for (const name of ['a', 'b', `new_${second}`])
    builder.add(Labels.fromRecord({ __name__: name }), nowMs, second);
  return store.append(builder.finish(), { epoch: 1, nowMs });
}

async function countOf(store: ShardStore): Promise<number> {
  const series = await store.select([], 0, 2 * beginMs);
  return series.reduce((sum, { timestamps }) => sum + timestamps.length, 0);
}

/** An owner's stream to a replica that had everything up to `since()` and is down. */
function streamTo(replica: Replica, store: ShardStore, since: () => number | undefined): FollowerStream {
  let streams = 0;
  const stream = new FollowerStream({
    shard: 1,
    epoch: 1,
    store,
    link: replica,
    nextStream: () => ++streams,
    isComplete: false,
    missedSince: since,
    leave: () => Promise.resolve(),
    clock: systemClock,
  });
  store.setReplicator((record) => stream.record(record, false));
  return stream;
}

test('a replica that was down gets the records it missed, in order, and then those that come', async (context) => {
  const [owner, store] = await openStores(context);
  for (let second = 0; second < 100; second++) await scrape(owner, second);
  const replica = new Replica(store);
  await streamTo(replica, owner, () => undefined).export({ ...nothingCopied });
  replica.kinds.length = 0;

  let since = owner.lastSequence;
  const stream = streamTo(replica, owner, () => since);
  for (let second = 100; second < 120; second++) await scrape(owner, second);
  await replica.settled();
  assert.deepEqual(replica.kinds, [], 'the log keeps what it lacks');

  // Half of them come while the others are on their way.
  let appended: Promise<unknown> = Promise.resolve();
  replica.onRecord = () => {
    replica.onRecord = () => undefined;
    appended = Promise.all(Array.from({ length: 20 }, (_, i) => scrape(owner, 120 + i)));
  };
  const copied = { ...nothingCopied };
  const passed = (sequence: number): void => {
    since = sequence;
  };
  assert.equal(await stream.resume(since, passed, copied), true);
  await appended;
  await scrape(owner, 140);
  await replica.settled();
  assert.ok(stream.isCaughtUp);
  assert.equal(copied.resumedShards, 1);
  assert.equal(copied.records, 20);
  assert.deepEqual(new Set(replica.kinds), new Set(['begin', 'definitions', 'record']));
  assert.equal(replica.kinds.filter((kind) => kind === 'record').length, 41);
  assert.equal(await countOf(store), 141 * 3);
  assert.equal(await countOf(owner), 141 * 3);
});

test('who waits for a replica that is behind is answered when it is caught up again', async (context) => {
  const [owner, store] = await openStores(context);
  await scrape(owner, 0);
  const replica = new Replica(store);
  await streamTo(replica, owner, () => undefined).export({ ...nothingCopied });
  for (const isWhole of [false, true]) {
    let since: number | undefined = owner.lastSequence;
    const stream = streamTo(replica, owner, () => since);
    owner.setReplicator((record) => stream.record(record, true));
    const first = scrape(owner, isWhole ? 3 : 1);
    if (isWhole) since = undefined;
    const isCaughtUp = isWhole
      ? stream.export({ ...nothingCopied })
      : stream.resume(since ?? 0, () => undefined, { ...nothingCopied });
    const second = scrape(owner, isWhole ? 4 : 2);
    assert.equal(await isCaughtUp, true);
    await Promise.all([first, second]);
    assert.ok(stream.isCaughtUp);
    assert.equal(stream.waitingMs, 0);
  }
  assert.equal(await countOf(store), 5 * 3);
});

test('what is gone from the WAL can not be resumed, and is exported', async (context) => {
  const [owner, store] = await openStores(context);
  for (let second = 0; second < 100; second++) await scrape(owner, second);
  await owner.flushHead();
  const replica = new Replica(store);
  let since: number | undefined = 0;
  const stream = streamTo(replica, owner, () => since);
  await scrape(owner, 8000);
  assert.equal(await stream.resume(0, () => assert.fail(), { ...nothingCopied }), undefined);
  since = undefined;
  const copied = { ...nothingCopied };
  assert.equal(await stream.export(copied), true);
  await replica.settled();
  assert.ok(replica.kinds.includes('windowEnd'));
  assert.equal(copied.wholeShards, 1);
  assert.equal(copied.samples, 303);
  assert.equal(await countOf(store), await countOf(owner));
});
