import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VirtualClock } from '../../../../lib/base/testing/virtual_clock.ts';
import {
  deltaStartTime,
  Labels,
  Matcher,
  MatchType,
  setStaleNaN,
  WriteBatchBuilder,
} from '../../../../lib/model/index.ts';
import { storeOptions } from '../../testing/fixtures.ts';
import { importSeries, sampledSeries } from '../../testing/history_store.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { ReplicaBatches } from '../replica/replica_batches.ts';
import type { AppendOptions, ShardStore } from '../shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from '../store/store_directory.ts';
import { SeriesReserve } from './series_reserve.ts';
import type { AppendOutcome } from './verdicts.ts';

type LabelsAt = (i: number) => Record<string, string>;
const minuteMs = 60_000;

/** One shard with a reserve of 900 series. */
class World {
  isFollowerLow = false;
  readonly memory = { limitBytes: 100, usedBytes: 90 };
  readonly clock = new VirtualClock(0);
  readonly reserve = new SeriesReserve({
    clock: this.clock,
    series: 900,
    memory: this.memory,
    isFollowerLow: () => this.isFollowerLow,
  });
  readonly #disk = new MemoryDisk();
  directory!: StoreDirectory;
  shard!: ShardStore;

  set isMemoryLow(isLow: boolean) {
    this.memory.usedBytes = isLow ? 90 : 0;
  }

  static async open(context: TestContext): Promise<World> {
    const world = new World();
    world.clock.advance(1200 * minuteMs);
    await world.restart();
    context.after(() => world.directory.close());
    return world;
  }

  async restart(): Promise<void> {
    await this.directory?.close();
    const { clock, reserve } = this;
    const options = storeOptions({
      clock,
      reserve,
      openEngine: this.#disk.openEngine,
      retentionMs: 0,
      distrustsClock: true,
    });
    this.directory = await openStoreDirectory('store', options);
    this.shard = await this.directory.openShard(0);
    await this.directory.confirmTime();
  }

  write(
    count: number,
    labelsAt: LabelsAt,
    options: Partial<AppendOptions> = {},
    ageMs = 0,
  ): Promise<AppendOutcome> {
    this.clock.advance(1);
    const nowMs = this.clock.nowMs();
    const builder = new WriteBatchBuilder();
    for (let i = 0; i < count; i++) builder.add(Labels.fromRecord(labelsAt(i)), nowMs - ageMs, 1);
    return this.shard.append(builder.finish(), { epoch: 1, nowMs, ...options });
  }
}

const requests: LabelsAt = (i) => ({ __name__: 'requests', job: 'shop', code: `${i % 3}`, id: `${i}` });
const pod: LabelsAt = (i) => ({ __name__: `m${i}`, job: 'api', pod: 'new' });
const isRuleResult = true;
const ofApi = [Matcher.create(MatchType.Equal, 'job', 'api')];
const ofShop = [Matcher.create(MatchType.Equal, 'job', 'shop')];

async function sampleCount({ shard, clock }: World, matchers: Matcher[]): Promise<number> {
  const series = await shard.select(matchers, 0, clock.nowMs());
  return series.reduce((sum, { timestamps }) => sum + timestamps.length, 0);
}

test('an exploding metric is refused and named, and the rest of its job and other jobs are not', async (context) => {
  const world = await World.open(context);
  const outcome = await world.write(5000, requests);
  assert.deepEqual([outcome.appended, outcome.limited], [100, 4900]);
  const cause =
    /memory limit: metric "requests" of job "shop" grew most, .* label "id"\. .*metric_relabel_configs/;
  assert.match(outcome.firstError ?? '', cause);
  assert.match(world.reserve.recentRefusal ?? '', cause);
  assert.equal((await world.write(5000, requests)).appended, 100, 'known series are still written');
  assert.equal((await world.write(1, () => ({ __name__: 'errors', job: 'shop', code: '500' }))).appended, 1);
  assert.equal((await world.write(200, pod)).appended, 200);
  world.clock.advance(3 * minuteMs);
  assert.equal(world.reserve.recentRefusal, undefined);
});

test('a job that explodes in many metrics leaves half of the reserve, and a second one half of the rest', async (context) => {
  const world = await World.open(context);
  const outcome = await world.write(5000, (i) => ({ __name__: `m${i}`, job: 'names' }));
  assert.equal(outcome.appended, 450);
  assert.match(outcome.firstError ?? '', /job "names" grew most, .* label "__name__", led by metric "m0"/);
  const second = await world.write(5000, (i) => ({ __name__: `m${i % 50}`, pod: `${Math.floor(i / 5)}` }));
  assert.equal(second.appended, 225);
  assert.match(second.firstError ?? '', /a sender without a job label grew most, .* label "pod"/);
  assert.equal((await world.write(100, pod)).appended, 100);
});

test('with the reserve used up, report series, rule results and replicated series are stored', async (context) => {
  const world = await World.open(context);
  const outcome = await world.write(2000, (i) => ({ __name__: 'm', job: `${i}` }));
  assert.equal(outcome.appended, 900);
  assert.match(outcome.firstError ?? '', /no room is left for metric "m" of job "900"/);
  for (const __name__ of ['up', 'scrape_duration_seconds', 'scrape_body_size_bytes'])
    assert.equal((await world.write(500, (i) => ({ __name__, instance: `${i}` }))).appended, 500);
  assert.equal((await world.write(50, (i) => ({ __name__: 'r', i: `${i}` }), { isRuleResult })).appended, 50);
  assert.equal((await world.write(3000, requests, { isReplica: true })).appended, 3000);
  assert.equal((await world.write(3000, pod, { bypassOutOfOrder: true })).appended, 3000);
});

test('at 94% of the limit the reserve serves only small growth, rule results and the memory of series that have left', async (context) => {
  const world = await World.open(context);
  const ofJobs =
    (prefix: string): LabelsAt =>
    (i) => ({ __name__: 'm', job: `${prefix}${i}` });
  world.memory.usedBytes = 93;
  assert.equal((await world.write(5000, requests)).appended, 57, 'an eighth of half the reserve');
  world.memory.usedBytes = 94;
  const ofMetric =
    (job: string): LabelsAt =>
    (i) => ({ __name__: 'm', job, i: `${i}` });
  assert.equal((await world.write(10, (i) => requests(5000 + i))).appended, 0);
  assert.equal((await world.write(10, ofJobs('a'))).appended, 10, 'a job may add its first errors');
  assert.equal((await world.write(100, ofMetric('b'))).appended, 15, 'an eighth of an eighth of 900');
  assert.equal((await world.write(50, (i) => ({ __name__: 'r', i: `${i}` }), { isRuleResult })).appended, 50);
  world.reserve.setOwned(0, true);
  for (let i = 0; i < 57; i++) world.reserve.release(0, Labels.fromRecord(requests(i)));
  assert.equal((await world.write(100, ofMetric('c'))).appended, 19, 'the 57 that left add to it');
});

test('a late scrape is merged into known series, and its new ones are refused like any others', async (context) => {
  const world = await World.open(context);
  await world.write(5000, requests);
  const outcome = await world.write(5000, requests, { bypassOutOfOrder: true, isLate: true }, minuteMs);
  assert.deepEqual([outcome.appended, outcome.limited], [100, 4900]);
  assert.equal(await sampleCount(world, ofShop), 200);
});

test('an exemplar of a late scrape does not create its refused series', async (context) => {
  const world = await World.open(context);
  await world.write(5000, requests);
  const [nowMs, labels] = [world.clock.nowMs(), Labels.fromRecord(requests(4999))];
  const builder = new WriteBatchBuilder();
  builder.add(labels, nowMs, 1);
  builder.addExemplar(labels, { labels: Labels.fromRecord({ trace_id: 'a' }), value: 1, timestampMs: nowMs });
  await world.shard.append(builder.finish(), { epoch: 1, nowMs, bypassOutOfOrder: true, isLate: true });
  assert.equal((await world.write(1, () => requests(4999))).limited, 1);
});

test('the staleness marker of a late scrape is stored, because a handoff may yet bring its series', async (context) => {
  const { shard, clock } = await World.open(context);
  const nowMs = clock.nowMs();
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord(requests(0)), nowMs, 0);
  const batch = builder.finish();
  setStaleNaN(batch.values, 0);
  const outcome = await shard.append(batch, { epoch: 1, nowMs, bypassOutOfOrder: true, isLate: true });
  assert.equal(outcome.appended, 1);
});

test('a rule that explodes is refused, and other rules are not', async (context) => {
  const world = await World.open(context);
  const alerts = (alertname: string, count: number): Promise<AppendOutcome> =>
    world.write(count, (i) => ({ __name__: 'ALERTS', alertname, id: `${i}` }), { isRuleResult });
  const outcome = await alerts('PerRequest', 1000);
  assert.equal(outcome.appended, 225);
  assert.match(outcome.firstError ?? '', /rule "PerRequest" grew most, .* label "id"/);
  assert.equal((await alerts('Down', 10)).appended, 10);
});

test('the staleness marker of a refused series creates no series and is no error', async (context) => {
  const { shard, clock } = await World.open(context);
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord(requests(0)), clock.nowMs(), 0);
  const batch = builder.finish();
  setStaleNaN(batch.values, 0);
  const outcome = await shard.append(batch, { epoch: 1, nowMs: clock.nowMs() });
  assert.deepEqual([outcome.firstError, shard.stats().series], [undefined, 0]);
});

test('a dropped staleness marker is not replicated, and a repeated one is', async (context) => {
  const { shard, clock } = await World.open(context);
  const nowMs = clock.nowMs();
  const batches = new ReplicaBatches();
  const replicated: number[] = [];
  shard.setReplicator((record) => void replicated.push(...batches.batchOf(record).batch.timestamps));
  const builder = new WriteBatchBuilder();
  for (const ageMs of [2, 1, 0, 0]) builder.add(Labels.fromRecord(requests(0)), nowMs - ageMs, 1);
  const batch = builder.finish();
  for (const i of [0, 2, 3]) setStaleNaN(batch.values, i);
  await shard.append(batch, { epoch: 1, nowMs });
  assert.deepEqual(replicated, [nowMs - 1, nowMs, nowMs]);
});

test('the retry of a dropped staleness marker is accepted, also during a handoff, unless it would hide a sample', async (context) => {
  const { shard, clock } = await World.open(context);
  const nowMs = clock.nowMs();
  let attempts = 0;
  const mayBeLiveElsewhere = () => attempts > 1;
  const refusedOf = async (...agesMs: number[]) => {
    const builder = new WriteBatchBuilder();
    for (const ageMs of agesMs) builder.add(Labels.fromRecord(requests(0)), nowMs - ageMs, 1);
    const batch = builder.finish();
    setStaleNaN(batch.values, 0);
    attempts++;
    return (await shard.append(batch, { epoch: 1, nowMs, isRepeated: true, mayBeLiveElsewhere })).outOfOrder;
  };
  while (attempts < 3) assert.equal(await refusedOf(3, 2, 0), 0);
  assert.equal(await refusedOf(1), 1);
});

test('growth is remembered over a short relief, and forgotten after a long one', async (context) => {
  const world = await World.open(context);
  await world.write(200, requests);
  for (const [calmMs, appended] of [
    [minuteMs, 100],
    [11 * minuteMs, 200],
  ] as const) {
    world.isMemoryLow = false;
    world.clock.advance(calmMs);
    assert.equal((await world.write(2000, (i) => ({ ...pod(i), pod: `${calmMs}` }))).limited, 0);
    world.isMemoryLow = true;
    assert.equal((await world.write(200, requests)).appended, appended);
  }
});

test('deleted series leave the head at once and after a restart, and make room', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  await world.write(8000, requests);
  await world.write(10, pod);
  world.isMemoryLow = true;
  assert.equal((await world.write(9000, requests)).limited, 900);
  await world.shard.delete(ofShop, 0, world.clock.nowMs());
  assert.equal(world.shard.stats().series, 10);
  assert.equal((await world.write(900, requests)).appended, 900);
  world.isMemoryLow = false;
  await world.restart();
  assert.deepEqual([world.shard.stats().series, await sampleCount(world, ofShop)], [910, 900]);
});

test('under pressure ended series leave the head within minutes, and keep their samples', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  await world.write(1000, requests);
  const seriesAfter = async (minutes: number): Promise<number> => {
    for (let minute = 0; minute < minutes; minute++) {
      world.clock.advance(minuteMs);
      await world.write(10, pod);
      await world.directory.maintain();
    }
    return world.shard.stats().series;
  };
  assert.equal(await seriesAfter(10), 1010, 'not while there is enough memory');
  await world.write(1000, requests);
  world.isMemoryLow = true;
  assert.equal(await seriesAfter(4), 1010);
  assert.equal(await seriesAfter(2), 10);
  world.isMemoryLow = false;
  for (const lagMinutes of [20, 19]) {
    assert.equal(await sampleCount(world, ofShop), 2000);
    assert.equal(await sampleCount(world, ofApi), 160);
    const lagging: LabelsAt = () => ({ __name__: 'lagging' });
    assert.equal(
      (await world.write(1, lagging, {}, lagMinutes * minuteMs)).appended,
      1,
      'a sender that lags',
    );
    assert.equal((await world.write(1, lagging, {}, 70 * minuteMs)).tooOld, 1);
    await world.restart();
  }
  assert.equal(world.shard.stats().series, 11);
  // The regular flush writes the rest of the same range.
  await seriesAfter(200);
  assert.deepEqual([await sampleCount(world, ofShop), await sampleCount(world, ofApi)], [2000, 2160]);
});

test('without pressure only a great many ended series leave early, once in the range of a block', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  const seriesAfterEnd = async (): Promise<number> => {
    await world.write(40_000, requests);
    world.clock.advance(6 * minuteMs);
    await world.write(10, pod);
    await world.directory.maintain();
    return world.shard.stats().series;
  };
  assert.equal(await seriesAfterEnd(), 10);
  assert.equal(await seriesAfterEnd(), 40_010);
  assert.equal(await sampleCount(world, ofShop), 80_000);
});

test('a large target whose backlog arrives series by series is not flushed early', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  await world.write(41_000, requests, {}, 50 * minuteMs);
  world.clock.advance(6 * minuteMs);
  await world.write(100, requests, {}, 20 * minuteMs);
  world.clock.advance(minuteMs);
  await world.directory.maintain();
  assert.equal(world.shard.stats().series, 41_000);
  world.clock.advance(5 * minuteMs);
  await world.write(100, requests, {}, 20 * minuteMs);
  await world.directory.maintain();
  assert.equal(world.shard.stats().series, 100, 'the others have ended if the sender no longer catches up');
});

test('a replica that receives an early block after its range has ended still accepts the rest of that range', async (context) => {
  const [owner, replica] = [await World.open(context), await World.open(context)];
  await owner.write(1000, requests, { isReplica: true });
  owner.clock.advance(6 * minuteMs);
  await owner.directory.maintain();
  assert.equal(owner.shard.stats().series, 0);
  replica.clock.advance(125 * minuteMs);
  for await (const copy of owner.shard.copyBlocks(0, replica.clock.nowMs())) {
    const intake = await replica.shard.receiveBlock(copy.head);
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  assert.equal(await sampleCount(replica, ofShop), 1000);
  assert.equal((await replica.write(1, pod, {}, 10 * minuteMs)).appended, 1);
});

test('a replica that receives a merged day accepts the backfill that is still within that day', async (context) => {
  const [owner, replica] = [await World.open(context), await World.open(context)];
  for (const { clock } of [owner, replica]) clock.advance(48 * 60 * minuteMs);
  for (let hours = 67; hours > 57; hours--) await owner.write(1, pod, {}, hours * 60 * minuteMs);
  // An imported block spans its day, and so does the block that it is merged into.
  await importSeries(owner.shard, [
    sampledSeries({ __name__: 'old' }, minuteMs, 5 * minuteMs, minuteMs, () => 1),
  ]);
  await owner.shard.maintain(owner.clock.nowMs(), true);
  for await (const copy of owner.shard.copyBlocks(0, replica.clock.nowMs())) {
    const intake = await replica.shard.receiveBlock(copy.head);
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  for (const world of [owner, replica])
    assert.equal((await world.write(1, pod, {}, 57 * 60 * minuteMs)).appended, 1);
});

test('under pressure a sender that works through an old backlog is still accepted', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  await world.write(600, requests, {}, 90 * minuteMs);
  world.isMemoryLow = true;
  world.clock.advance(15_000);
  await world.directory.maintain();
  assert.equal((await world.write(600, requests, {}, 90 * minuteMs)).appended, 600);
});

test('under pressure late deltas still add up', async (context) => {
  const world = await World.open(context);
  const { clock, shard } = world;
  for (let round = 0; round < 3; round++) {
    world.isMemoryLow = round > 0;
    await world.write(1, pod);
    const builder = new WriteBatchBuilder();
    for (let i = 0; i < 600; i++)
      builder.add(Labels.fromRecord(requests(i)), clock.nowMs() - 10 * minuteMs, 1);
    const batch = { ...builder.finish(), startTimes: new Float64Array(600).fill(deltaStartTime) };
    await shard.append(batch, { epoch: 1, nowMs: clock.nowMs() });
    clock.advance(15_000);
    await world.directory.maintain();
  }
  assert.deepEqual([...((await shard.select(ofShop, 0, clock.nowMs()))[0]?.values ?? [])], [1, 2, 3]);
});

test('a series with long labels takes more of the reserve', async (context) => {
  const world = await World.open(context);
  assert.equal((await world.write(100, (i) => ({ ...requests(i), sql: 'x'.repeat(4_096) }))).appended, 7);
});

test('an owner rations new series for a follower that is short of memory', async (context) => {
  const world = await World.open(context);
  Object.assign(world, { isMemoryLow: false, isFollowerLow: true });
  const { appended, firstError } = await world.write(100, requests);
  assert.equal(appended, 25);
  assert.match(firstError ?? '', /the node of a replica is close to its memory limit/);
});

test('near the limit the samples of known series are flushed early, and the series stay', async (context) => {
  const world = await World.open(context);
  for (let minute = 0; minute < 40; minute++) {
    world.clock.advance(minuteMs);
    assert.equal((await world.write(100, requests)).appended, 100);
    await world.directory.maintain();
    assert.ok(world.clock.nowMs() - world.shard.stats().headMinTimeMs <= 15 * minuteMs);
  }
  assert.equal(await sampleCount(world, ofShop), 4_000);
});

test('near the limit, the samples of a sender that lags behind an early flush do not pile up', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  world.clock.advance(60 * minuteMs);
  await world.write(400, requests, {}, 30 * minuteMs);
  await world.write(1, pod);
  world.isMemoryLow = true;
  await world.directory.maintain();
  await world.write(1, pod);
  const lagging =
    (round: number): LabelsAt =>
    (i) =>
      requests(400 * round + i);
  for (let round = 0; round < 5; round++) {
    const { appended } = await world.write(400, lagging(round), { isReplica: true }, 29 * minuteMs);
    assert.equal(appended, 400);
    // Each round takes over half of the reserve. The head holds one that is being flushed, and one more.
    assert.ok(world.shard.stats().series <= 801, `round ${round}`);
  }
  assert.equal(await sampleCount(world, ofShop), 2_400);
});

test('a replay near the limit empties the head, loses nothing, and still accepts a sender that lags', async (context) => {
  const world = await World.open(context);
  world.isMemoryLow = false;
  world.clock.advance(30 * minuteMs);
  await world.write(100, requests);
  world.memory.usedBytes = 85;
  await world.restart();
  assert.equal(world.shard.stats().series, 0);
  assert.equal((await world.write(10, pod, {}, 10 * minuteMs)).appended, 10);
  await world.restart();
  assert.deepEqual([await sampleCount(world, ofShop), await sampleCount(world, ofApi)], [100, 10]);
});
