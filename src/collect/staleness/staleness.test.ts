import assert from 'node:assert/strict';
import test from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import {
  FloatHistogram,
  HistogramColumn,
  isStaleNaN,
  Labels,
  matchesAll,
  type SeriesColumns,
  setStaleNaN,
  type WriteBatch,
} from '../../lib/model/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { type GroupOutput, ruleWriters } from './rule_writers.ts';
import { Staleness, type WriterLease } from './staleness.ts';
import { TargetSelector } from './target_selector.ts';
import { decodeWriter, heartbeatOf, selectorOf, type TargetWriter, type Writer } from './writer.ts';

const intervalMs = 10_000;
type Sample = { timeMs: number; value: number | 'stale' | FloatHistogram };

/** One shard, and the nodes that own it in turn. Times are relative to the start. */
class World {
  readonly scheduler = new DeterministicScheduler(1);
  readonly startMs = this.scheduler.clock.nowMs();
  readonly list = new Map<string, string>();
  /** `name@time` of each marker. */
  readonly markers: string[] = [];
  readonly #series = new Map<string, { labels: Labels; samples: Sample[] }>();
  owner: Staleness | undefined;
  isAvailable = true;
  reads = 0;
  listWrites = 0;
  markedUnder: number | undefined;
  /** Samples of this metric after the start are on a node that cannot be reached. */
  hidden: string | undefined;

  /** Starts a node that becomes the shard's owner. */
  startOwner(hasAllTargets = true, isConfigured = true): Staleness {
    const { clock } = this.scheduler;
    const owns = (): boolean => this.owner === node;
    const node: Staleness = new Staleness(
      {
        owns,
        shardOfTarget: () => 0,
        shards: () => (owns() ? [0] : []),
        get: (_, id) => this.list.get(id),
        entries: () => [...this.list],
        set: async (_, entries) => {
          if (!owns()) throw new Error('not the owner');
          this.listWrites++;
          for (const [id, text] of entries) this.list.set(id, text);
        },
        remove: async (_, ids) => {
          for (const id of ids) this.list.delete(id);
        },
      },
      {
        clock,
        log: silentLogger,
        lookbackMs: 300_000,
        read: async ({ matchers }) => {
          this.reads++;
          const found = [...this.#series.values()].filter(({ labels }) => matchesAll(matchers, labels));
          const series = found.map(({ labels, samples }) =>
            columnsOf({
              labels,
              samples: labels.get('__name__') === this.hidden ? samples.slice(0, 1) : samples,
            }),
          );
          return { series, isIncomplete: this.hidden !== undefined };
        },
        // A deletion overtakes every read.
        lastDeletion: () => this.reads,
        append: async (batch, lastDeletion) => {
          this.markedUnder = lastDeletion;
          this.#append(batch);
        },
      },
    );
    node.hasAllTargets = () => hasAllTargets;
    if (isConfigured) node.isConfigPartial = false;
    this.owner = node;
    node.review();
    return node;
  }

  #append({ series, refs, timestamps, histograms }: WriteBatch): void {
    if (!this.isAvailable) throw new Error('unavailable');
    for (const [i, ref] of refs.entries()) {
      const labels = series.at(ref) as Labels;
      const kind = histograms?.at(i)?.isStale ? ' histogram' : '';
      this.markers.push(`${labels.get('__name__')}@${(timestamps[i] as number) - this.startMs}${kind}`);
      this.write(labels.toRecord(), 'stale', timestamps[i]);
    }
    this.markers.sort();
  }

  write(record: Record<string, string>, value: Sample['value'] = 1, timeMs = this.nowMs): void {
    const labels = Labels.fromRecord(record);
    const series = this.#series.get(labels.key()) ?? { labels, samples: [] };
    this.#series.set(labels.key(), series);
    series.samples = [...series.samples, { timeMs, value }].sort((a, b) => a.timeMs - b.timeMs);
  }

  get nowMs(): number {
    return this.scheduler.clock.nowMs();
  }

  open(writer: Writer): WriterLease {
    return (this.owner as Staleness).open({ id: writer.id, shard: 0, describe: () => writer });
  }

  /** Writes the metrics and lets the time pass. Without a lease, the writer is not a target or rule of the cluster. */
  async run(
    lease: WriterLease | undefined,
    names: string[],
    labels: object,
    forMs = intervalMs,
  ): Promise<void> {
    for (const name of names) this.write({ ...labels, __name__: name });
    void lease?.wrote(this.nowMs);
    await this.scheduler.runFor(forMs);
  }

  scrape(lease: WriterLease | undefined, names: string[], forMs = intervalMs, labels = own): Promise<void> {
    return this.run(lease, [heartbeat, ...names], labels, forMs);
  }
}

function columnsOf({ labels, samples }: { labels: Labels; samples: Sample[] }): SeriesColumns {
  const values = Float64Array.from(samples, ({ value }) => (typeof value === 'number' ? value : 0));
  for (const [i, { value }] of samples.entries()) if (value === 'stale') setStaleNaN(values, i);
  assert.equal(isStaleNaN(values, values.length - 1), samples.at(-1)?.value === 'stale');
  const histograms = samples.map(({ value }) => (value instanceof FloatHistogram ? value : null));
  return {
    labels,
    timestamps: Float64Array.from(samples, ({ timeMs }) => timeMs),
    values,
    histograms: HistogramColumn.of(histograms),
  };
}

const heartbeat = 'scrape_duration_seconds';
const own: Record<string, string> = { job: 'j', instance: 'i' };
const target: TargetWriter = {
  kind: 'target',
  id: 't',
  job: 'j',
  intervalMs,
  isShared: false,
  tracksTimestamps: false,
  selector: selectorOf(Labels.fromRecord(own)),
  heartbeat: heartbeatOf(Labels.fromRecord(own)),
};

function groupOf(world: World, key: string, offsetMs: number, groupIntervalMs = intervalMs): GroupOutput {
  return {
    key,
    intervalMs: groupIntervalMs,
    offsetMs: world.startMs + offsetMs,
    queryOffsetMs: 0,
    rules: [{ type: 'recording', name: 'r', labels: Labels.empty }],
  };
}
const writerOf = (group: GroupOutput): Writer => ruleWriters(group)[0] as Writer;

async function scrapedOnce(names: string[]): Promise<{ world: World; lease: WriterLease }> {
  const world = new World();
  world.startOwner();
  const lease = world.open(target);
  await world.scrape(lease, names, 4_000);
  return { world, lease };
}

test('a target without a predecessor costs two reads of one series, however long it runs', async () => {
  const { world, lease } = await scrapedOnce(['a']);
  for (let i = 0; i < 10; i++) await world.scrape(lease, ['a']);
  assert.deepEqual([world.reads, world.markers], [2, []]);
});

test('a removed target is marked when Prometheus does, as of its next scrape, and leaves the list', async () => {
  const { world, lease } = await scrapedOnce(['a']);
  world.write({ ...own, __name__: 'h' }, new FloatHistogram({}), world.startMs);
  lease.close();
  // The scrape was 4 s ago.
  await world.scheduler.runFor(2.1 * intervalMs - 4_000 - 1);
  assert.deepEqual([world.markers, world.list.size], [[], 1]);
  await world.scheduler.runFor(1);
  assert.deepEqual(world.markers, ['a@10000', 'h@10000 histogram', `${heartbeat}@10000`]);
  assert.equal(world.list.size, 0);
});

test('a target that was scraped here until its removal is marked although reads are incomplete', async () => {
  const { world, lease } = await scrapedOnce(['a']);
  world.hidden = 'of another shard';
  lease.close();
  await world.scheduler.runFor(2.1 * intervalMs);
  assert.deepEqual(world.markers, ['a@10000', `${heartbeat}@10000`]);
});

test('incomplete reads do not delay the markers of a target that was removed during a scrape', async () => {
  const { world, lease } = await scrapedOnce(['a']);
  world.hidden = 'of another shard';
  await world.scheduler.runFor(intervalMs - 4_000);
  lease.close();
  await world.scrape(lease, ['a'], 2.1 * intervalMs);
  assert.deepEqual(world.markers, ['a@20000', `${heartbeat}@20000`]);
});

test('markers wait for a complete read, since the missing part may have newer samples', async () => {
  const { world } = await scrapedOnce(['live', 'ended']);
  world.startOwner();
  world.hidden = 'live';
  await world.scrape(world.open(target), ['live'], 90_000);
  assert.deepEqual(world.markers, []);
  world.hidden = undefined;
  await world.scheduler.runFor(3_000);
  assert.deepEqual(world.markers, ['ended@4000']);
});

test("a target's own response ends a series despite an incomplete read, but a failed scrape does not", async () => {
  for (const isUp of [true, false]) {
    const { world } = await scrapedOnce(['live', 'ended']);
    await world.scrape(undefined, ['live']);
    world.hidden = 'live';
    const exposes = () => (labels: Labels) => isUp && labels.get('__name__') === 'live';
    const spec = { id: target.id, shard: 0, describe: () => target, exposes, isUp: () => isUp };
    await world.scrape(world.startOwner().open(spec), ['live'], 90_000);
    // The marker is at the successor's scrape, since the missing part may have samples until then.
    assert.deepEqual(world.markers, isUp ? ['ended@14000'] : []);
  }
});

test('markers carry the deletion number from before their reads, so that a later deletion removes them', async () => {
  const { world } = await scrapedOnce(['live', 'ended']);
  world.startOwner();
  const before = world.reads;
  await world.scrape(world.open(target), ['live']);
  assert.deepEqual([world.markers.length, world.markedUnder], [1, before]);
  assert.ok(world.reads > before);
});

test('a successor marks only what its first scrape lacks, on the same node or another', async () => {
  for (const moves of [false, true]) {
    const { world, lease } = await scrapedOnce(['a', 'old']);
    if (moves) world.startOwner();
    lease.close();
    await world.scheduler.runFor(3_000);
    const successor = world.open({ ...target, intervalMs: 60_000 });
    await world.scheduler.runFor(50_000);
    await world.scrape(successor, ['a'], 1);
    assert.deepEqual(world.markers, ['old@57000']);
  }
});

test('a scrape that the former owner stores late does not leave series behind', async () => {
  const { world, lease } = await scrapedOnce([]);
  world.startOwner();
  const successor = world.open(target);
  lease.close();
  for (let i = 0; i < 3; i++) await world.scrape(successor, []);
  for (const name of [heartbeat, 'late']) world.write({ ...own, __name__: name }, 1, world.startMs + 2_000);
  void lease.wrote(world.startMs + 2_000);
  await world.scheduler.runFor(2 * intervalMs);
  assert.deepEqual(world.markers, ['late@4000']);
});

test('the next owner ends a target that was removed during its first scrape', async () => {
  const world = new World();
  world.startOwner();
  const lease = world.open(target);
  lease.close();
  await world.scrape(lease, ['a'], 1);
  world.startOwner();
  await world.scheduler.runFor(3 * intervalMs);
  assert.deepEqual([world.markers, world.list.size], [['a@10000', `${heartbeat}@10000`], 0]);
});

test("a change of owner does not delay a removed target's markers", async () => {
  const dueMs = 2.1 * intervalMs;
  for (const isFirstScrape of [false, true]) {
    for (const movedMs of [5_000, dueMs - 1_000, dueMs + 1_000, 6 * intervalMs]) {
      const world = new World();
      const crashing = world.startOwner();
      const lease = world.open(target);
      if (isFirstScrape) lease.close();
      await world.scrape(lease, ['a'], 4_000);
      lease.close();
      await world.scheduler.runFor(100);
      crashing.stop();
      await world.scheduler.runFor(movedMs - 4_100);
      world.startOwner();
      if (movedMs < dueMs) await world.scheduler.runFor(dueMs - movedMs - 1);
      assert.deepEqual(world.markers, []);
      await world.scheduler.runFor(1);
      assert.deepEqual([world.markers, world.list.size], [['a@10000', `${heartbeat}@10000`], 0]);
    }
  }
});

test('targets that are removed together are listed as removed in one write', async () => {
  const world = new World();
  world.startOwner();
  const leases = ['x', 'y', 'z'].map((id) => world.open({ ...target, id }));
  for (const lease of leases) await world.scrape(lease, ['a'], 1);
  world.listWrites = 0;
  for (const lease of leases) lease.close();
  world.open({ ...target, id: 'z' });
  await world.scheduler.runFor(100);
  const removed = [...world.list].filter(([, text]) => 'removedMs' in JSON.parse(text)).map(([id]) => id);
  assert.deepEqual([world.listWrites, removed], [1, ['x', 'y']]);
});

test('after an outage, a target that was not removed has an interval to be discovered', async () => {
  for (const wasAddedAgain of [false, true]) {
    const { world, lease } = await scrapedOnce(['a']);
    if (wasAddedAgain) {
      lease.close();
      await world.scrape(world.open(target), ['a']);
    }
    world.owner?.stop();
    await world.scheduler.runFor(3 * intervalMs);
    world.startOwner();
    await world.scheduler.runFor(intervalMs - 1);
    await world.scrape(world.open(target), ['a'], 3 * intervalMs);
    assert.deepEqual(world.markers, []);
  }
});

test("a new owner waits for a removed target's slow last scrape", async () => {
  const { world, lease } = await scrapedOnce(['a']);
  await world.scheduler.runFor(2 * intervalMs);
  const lastMs = world.nowMs;
  lease.close();
  await world.scheduler.runFor(100);
  world.startOwner();
  await world.scheduler.runFor(intervalMs - 101);
  for (const name of [heartbeat, 'a']) world.write({ ...own, __name__: name }, 1, lastMs);
  await world.scheduler.runFor(2 * intervalMs);
  assert.deepEqual(world.markers, ['a@34000', `${heartbeat}@34000`]);
});

test('a new owner does not mark a removed target that is scraped again elsewhere, or from an incomplete read', async () => {
  for (const isHidden of [false, true]) {
    const { world, lease } = await scrapedOnce(['a']);
    lease.close();
    await world.scheduler.runFor(100);
    world.owner?.stop();
    for (let i = 0; i < 3; i++) await world.scrape(undefined, ['a']);
    if (isHidden) world.hidden = heartbeat;
    world.startOwner();
    await world.scrape(undefined, ['a']);
    assert.deepEqual(world.markers, []);
  }
});

test('a new owner ends a listed target only when it knows all targets of the job', async () => {
  const { world } = await scrapedOnce(['a']);
  const node = world.startOwner(false);
  await world.scheduler.runFor(6 * intervalMs);
  assert.deepEqual(world.markers, []);
  node.hasAllTargets = () => true;
  node.review();
  await world.scheduler.runFor(intervalMs);
  assert.deepEqual(world.markers, ['a@10000', `${heartbeat}@10000`]);
});

test('series with the same labels from other writers are left alone', async () => {
  const { world, lease } = await scrapedOnce(['a']);
  world.owner?.setRules([groupOf(world, 'g', 0)]);
  const others = [
    { ...own, __name__: 'r' },
    { ...own, path: '/probes', __name__: heartbeat },
    { ...own, path: '/probes', __name__: 'probe' },
    { job: 'j', instance: 'remote', __name__: heartbeat },
  ];
  for (const labels of others) world.write(labels, 1, world.startMs);
  world.write({ ...own, __name__: 'exposed_time' }, 1, world.startMs - 5);
  lease.close();
  await world.scheduler.runFor(6 * intervalMs);
  assert.deepEqual(world.markers, ['a@10000', `${heartbeat}@10000`]);
});

test("of two targets with equal labels, neither ends the other's series until one is removed", async () => {
  const { world, lease } = await scrapedOnce(['a']);
  const second = world.open(target);
  for (let i = 0; i < 3; i++) {
    await world.scrape(second, ['b'], 6_000);
    await world.scrape(lease, ['a'], 4_000);
  }
  assert.deepEqual(world.markers, []);
  lease.close();
  await world.scrape(second, ['b']);
  assert.deepEqual(world.markers, ['a@34000']);
});

test('markers are written again while their shard is unavailable', async () => {
  const { world, lease } = await scrapedOnce([]);
  world.isAvailable = false;
  lease.close();
  await world.scheduler.runFor(intervalMs + 5_000);
  world.isAvailable = true;
  await world.scheduler.runFor(intervalMs);
  assert.deepEqual(world.markers, [`${heartbeat}@10000`]);
});

test('a rule that is still configured is not ended while it runs nowhere, and a removed one is', async () => {
  const world = new World();
  const group = groupOf(world, 'g', 0);
  world.startOwner().setRules([group]);
  await world.run(world.open(writerOf(group)), ['r'], {});
  const node = world.startOwner();
  node.setRules([group]);
  await world.scheduler.runFor(3 * intervalMs);
  node.isConfigPartial = true;
  node.setRules([]);
  await world.scheduler.runFor(3 * intervalMs);
  assert.deepEqual(world.markers, []);
  node.isConfigPartial = false;
  node.review();
  await world.scheduler.runFor(1.5 * intervalMs);
  assert.deepEqual(world.markers, ['r@10000']);
});

test('no rule counts as removed before the first configuration', async () => {
  const world = new World();
  const group = groupOf(world, 'g', 0);
  world.startOwner().setRules([group]);
  await world.run(world.open(writerOf(group)), ['r'], {});
  world.startOwner(true, false).setRules([]);
  await world.scheduler.runFor(3 * intervalMs);
  assert.deepEqual(world.markers, []);
});

test('after a move, a rule waits for the markers of the series that it no longer has', async () => {
  const world = new World();
  const writer = writerOf(groupOf(world, 'g', 0));
  world.startOwner();
  await world.run(world.open(writer), ['r'], { x: 'old' }, 3 * intervalMs);
  world.write({ __name__: 'r', x: 'of another group' }, 1, world.startMs + 1);
  world.startOwner();
  // Two rules of the group have this name.
  const [first, second] = [world.open(writer), world.open(writer)];
  assert.equal(first.wrote(world.nowMs), undefined);
  await second.wrote(world.nowMs);
  assert.deepEqual(world.markers, ['r@10000']);
});

test('a rule that fills in missed steps searches after the first of them, and after its current step', async () => {
  const world = new World();
  world.startOwner();
  const lease = world.open(writerOf(groupOf(world, 'g', 0)));
  for (let back = 20; back >= 0; back--) await lease.wrote(world.nowMs - back * intervalMs);
  assert.equal(world.reads, 2);
});

test('a renamed group gets time to continue its series, even with a longer interval', async () => {
  const world = new World();
  const [before, after] = [groupOf(world, 'before', 0), groupOf(world, 'after', 55_500, 60_000)];
  const node = world.startOwner();
  node.setRules([before]);
  const lease = world.open(writerOf(before));
  world.write({ __name__: 'r', continued: 'no' });
  await world.run(lease, ['r'], { continued: 'yes' }, 1_000);
  node.setRules([after]);
  lease.close();
  await world.scheduler.runFor(54_500);
  assert.deepEqual(world.markers, []);
  await world.run(world.open(writerOf(after)), ['r'], { continued: 'yes' });
  assert.deepEqual(world.markers, ['r@10000']);
});

test("a result on a rule's former schedule is marked when a handoff brings it", async () => {
  const world = new World();
  const after = groupOf(world, 'g', 0);
  const node = world.startOwner();
  for (const group of [groupOf(world, 'g', 0, 3_000), after, after]) node.setRules([group]);
  const lease = world.open(writerOf(after));
  await world.run(lease, ['r'], {});
  world.write({ __name__: 'r', side: 'other' }, 1, world.startMs + 3_000);
  node.received(0);
  await world.run(lease, ['r'], {});
  assert.deepEqual(world.markers, ['r@6000']);
});

test('a selector covers all series of a target, and leaves out labels with many values', () => {
  const learned = new TargetSelector(Labels.fromRecord({ ...own, namespace: 'own' }));
  for (let i = 0; i < 100; i++) learned.add(Labels.fromRecord({ ...own, namespace: `n${i}` }));
  assert.deepEqual([learned.selector, learned.isShared], [target.selector, false]);
  assert.equal(learned.add(Labels.fromRecord({ job: 'batch' })), true);
  assert.equal(learned.add(Labels.fromRecord({ job: 'batch' })), false);
  assert.deepEqual(Object.fromEntries(learned.selector), { instance: ['i', ''], job: ['j', 'batch'] });
  assert.equal(learned.isShared, true);
});

test('a listed writer that cannot be read is ignored', () => {
  for (const text of ['', '{', 'null', '{"kind":"future"}', JSON.stringify({ ...target, selector: [] })])
    assert.equal(decodeWriter(text), undefined);
  assert.deepEqual(decodeWriter(JSON.stringify(target)), target);
});
