/** A restart from a head snapshot needs no earlier WAL record and gives the same samples. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../lib/base/testing/virtual_clock.ts';
import {
  Labels as LabelSet,
  type Labels,
  Matcher,
  MatchType,
  WriteBatchBuilder,
} from '../../../../lib/model/index.ts';
import { storeOptions } from '../../testing/fixtures.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { printSamples, readAll } from '../../testing/read_back.ts';
import { beginMs, histograms, minuteMs } from '../../testing/shard_commands.ts';
import { LogSpy } from '../../testing/trouble_suite.ts';
import { readSnapshotHeader } from '../../wal/head_snapshot_store.ts';
import { recordKey } from '../../wal/keys.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from '../store/store_directory.ts';
import { SnapshotPace } from './snapshotter.ts';

const number = 3;
const series: readonly Labels[] = Array.from({ length: 40 }, (_, i) =>
  LabelSet.fromRecord({ __name__: 'requests_total', instance: `host-${i % 8}`, code: `${200 + i}` }),
);
const steps = 300;
const endMs = beginMs + steps * (minuteMs / 4);

class Scene {
  readonly disk = new MemoryDisk();
  readonly spy = new LogSpy();
  #store: StoreDirectory | undefined;

  async open(snapshotSamplesMin = 1): Promise<ShardStore> {
    await this.#store?.close();
    const clock = new VirtualClock(endMs);
    const { openEngine } = this.disk;
    const log = this.spy.logger;
    const outOfOrderWindowMs = 60 * minuteMs;
    const options = storeOptions({
      openEngine,
      clock,
      log,
      outOfOrderWindowMs,
      snapshotSamplesMin,
    });
    this.#store = await openStoreDirectory('', options);
    return this.#store.openShard(number);
  }

  close(): Promise<void> | undefined {
    return this.#store?.close();
  }

  keysOf(kind: string): string[] {
    return this.disk.keys.filter((key) => Buffer.from(key.slice(4, 6), 'hex').toString() === kind);
  }
}

/**
 * Scrapes of series that have nothing unusual, then a change of epoch, out-of-order samples, histograms, start times,
 * exemplars.
 */
async function fill(shard: ShardStore, hasStarts = true): Promise<void> {
  const append = async (epoch: number, build: (into: WriteBatchBuilder) => void): Promise<void> => {
    const builder = new WriteBatchBuilder();
    build(builder);
    const outcome = await shard.append(builder.finish(), { epoch, nowMs: endMs });
    assert.equal(outcome.appended, outcome.verdicts?.length ?? outcome.appended);
  };
  for (let step = 0; step < steps; step++) {
    const timeMs = beginMs + step * (minuteMs / 4);
    await append(step < steps / 2 ? 1 : 2, (into) => {
      for (const [i, labels] of series.entries()) into.add(labels, timeMs + (i % 8), step * i * 0.25);
      if (step === steps / 2)
        for (const labels of series.slice(20, 23)) into.add(labels, timeMs - 9 * minuteMs + 11, 77);
      const since = step < 20 ? beginMs - 1 : beginMs + 5;
      into.add(LabelSet.fromRecord({ __name__: 'started_total' }), timeMs, step, hasStarts ? since : 0);
      const histogram = histograms[step % histograms.length];
      if (histogram !== undefined)
        into.addHistogram(LabelSet.fromRecord({ __name__: 'sizes' }), timeMs, histogram);
    });
  }
  await append(2, (into) => {
    into.add(series[5] as Labels, beginMs + 30 * minuteMs + 1, 77);
    into.addMetadata({ metric: 'requests_total', type: 'counter', unit: '', help: 'Requests.' });
    const exemplar = { labels: LabelSet.fromRecord({ trace_id: 'x' }), value: 0.5, timestampMs: beginMs };
    into.addExemplar(series[7] as Labels, exemplar);
  });
}

async function told(shard: ShardStore): Promise<unknown> {
  const { series: count, samples, minTimeMs, maxTimeMs, walBytes } = shard.stats();
  return {
    samples: printSamples(await readAll(shard)),
    exemplars: shard.exemplars([[]], 0, endMs),
    metadata: [...shard.metadata()],
    stats: { count, samples, minTimeMs, maxTimeMs, walBytes },
  };
}

test('a restart needs no WAL record that a head snapshot covers', async () => {
  const scene = new Scene();
  const shard = await scene.open();
  await fill(shard);
  await shard.maintain(endMs);
  const expected = await told(shard);
  const snapshot = await readSnapshotHeader(await scene.disk.openEngine(''), number);
  assert.ok(snapshot !== undefined && snapshot.position.sequence > steps * 0.7, 'most is in an image');
  const next = Buffer.from(
    recordKey(number, { ...snapshot.position, sequence: snapshot.position.sequence + 1 }),
  );
  for (const key of scene.keysOf('L')) if (key < next.toString('hex')) scene.disk.delete(key);
  const again = await scene.open();
  assert.deepEqual(await told(again), expected);
  // The shard accepts new samples as usual, and keeps them across another restart.
  const more = new WriteBatchBuilder();
  for (const labels of series) more.add(labels, endMs, 1);
  const outcome = await again.append(more.finish(), { epoch: 2, nowMs: endMs });
  assert.equal(outcome.appended, series.length);
  const expectedNext = await told(again);
  assert.deepEqual(await told(await scene.open()), expectedNext);
  assert.deepEqual(scene.spy.lines, []);
  await scene.close();
});

test('records after a head snapshot, including deletions, are replayed', async () => {
  const scene = new Scene();
  const shard = await scene.open();
  await fill(shard);
  await shard.maintain(endMs);
  await shard.delete([Matcher.create(MatchType.Equal, 'instance', 'host-3')], beginMs, endMs - 20 * minuteMs);
  const more = new WriteBatchBuilder();
  for (const labels of series) more.add(labels, endMs, 2);
  await shard.append(more.finish(), { epoch: 3, nowMs: endMs });
  const expected = await told(shard);
  assert.deepEqual(await told(await scene.open()), expected);
  await scene.close();
});

test('other replicas can still fetch the records that a head snapshot covers', async () => {
  const scene = new Scene();
  const shard = await scene.open();
  shard.syncTarget.startStamping();
  await fill(shard);
  const { lastSequence } = shard;
  const again = await scene.open();
  assert.equal(again.lastSequence, lastSequence);
  for (const missed of [10, lastSequence]) {
    const missing = again.syncSource.missing(new Map(), lastSequence - missed) ?? assert.fail();
    const page = await again.syncSource.records(missing, Number.POSITIVE_INFINITY);
    assert.equal(page?.records.length, missed);
  }
  await scene.close();
});

test('a shard with an incomplete head snapshot is replayed from its WAL', async () => {
  const scene = new Scene();
  const shard = await scene.open();
  await fill(shard, false);
  await shard.maintain(endMs);
  const expected = await told(shard);
  await scene.close();
  const snapshot = new Map(scene.keysOf('H').map((key) => [key, scene.disk.value(key) as Uint8Array]));
  assert.ok(snapshot.size >= 3);
  for (const missing of [...snapshot.keys()].slice(1)) {
    for (const [key, value] of snapshot) scene.disk.set(key, value);
    scene.disk.delete(missing);
    assert.deepEqual(await told(await scene.open(Number.POSITIVE_INFINITY)), expected);
    assert.equal(scene.spy.lines.splice(0).length, 1, 'one line says so');
    assert.deepEqual(scene.keysOf('H'), [], 'it must not stand for other records');
    await scene.close();
  }
});

test('a head snapshot replaces the previous one when the head has grown by half', async () => {
  const scene = new Scene();
  const shard = await scene.open(1000);
  /** Samples in memory when each head snapshot was made. */
  const counts: number[] = [];
  let snapshot: string | undefined;
  for (let step = 1; step <= 600; step++) {
    const into = new WriteBatchBuilder();
    for (const labels of series) into.add(labels, beginMs + step * 1000, step);
    await shard.append(into.finish(), { epoch: 1, nowMs: endMs });
    await shard.maintain(endMs);
    const snapshots = new Set(
      scene
        .keysOf('H')
        .slice(1)
        .map((key) => key.slice(6, 14)),
    );
    assert.ok(snapshots.size <= 1, 'the one before is gone');
    const [last] = snapshots;
    if (last !== snapshot) counts.push(step * series.length);
    snapshot = last;
  }
  for (const [i, count] of counts.entries())
    assert.ok(i === 0 || count >= (counts[i - 1] as number) * 1.25, counts.join());
  assert.ok(counts.length >= 4, counts.join());
  await scene.close();
});

test('shards that are due together write their head snapshots one after another, with pauses', () => {
  const clock = new VirtualClock(1000);
  const pace = new SnapshotPace(clock);
  assert.deepEqual([pace.claim(), pace.claim()], [true, false]);
  pace.begin();
  clock.advance(50);
  pace.end();
  clock.advance(49);
  assert.equal(pace.claim(), false);
  clock.advance(1);
  assert.equal(pace.claim(), true);
  // A shard may never use its claim.
  clock.advance(60_000);
  assert.equal(pace.claim(), true);
});
