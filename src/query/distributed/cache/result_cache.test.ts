import assert from 'node:assert/strict';
import test from 'node:test';
import { type Clock, seededRandom, systemClock } from '../../../lib/base/index.ts';
import { Labels, PastChanges } from '../../../lib/model/index.ts';
import { parseExpr } from '../../../lib/promql/index.ts';
import type { MatrixSeries, QueryResult } from '../../promql/index.ts';
import { isCacheable } from './cacheable.ts';
import { ResultCache } from './result_cache.ts';

const minuteMs = 60_000;
const seriesCount = 4;
const labels = Array.from({ length: seriesCount }, (_, i) => Labels.fromRecord({ series: `${i}` }));

/** Series of a sample a minute at most, and a query for the sum of the last three minutes of each. */
class World {
  nowMs = 10_000 * minuteMs;
  readonly #samples = labels.map(() => new Map<number, number>());
  /** One of two sources has the even series, the other the odd ones. */
  readonly places = [new PastChanges(), new PastChanges()];
  readonly cache: ResultCache;
  remembered = 0;
  samplesRead = 0;
  hasWarning = false;
  /** A query gets this info if it has steps before `beforeMs`. */
  info = { beforeMs: 0, text: '' };
  lastInfos: readonly string[] = [];

  constructor(bytesMax = 1 << 20) {
    const clock: Clock = { ...systemClock, nowMs: () => this.nowMs };
    const onAnswered = (remembered: number): void => {
      this.remembered += remembered;
    };
    this.cache = new ResultCache(bytesMax, { clock, onAnswered });
  }

  write(series: number, timeMs: number, value: number): void {
    this.#samples[series]?.set(Math.floor(timeMs / minuteMs), value);
    this.places[series % 2]?.note(timeMs, this.nowMs);
  }

  evaluate(startMs: number, endMs: number, stepMs: number): MatrixSeries[] {
    return labels.flatMap((one, series) => {
      const steps: [number, number][] = [];
      for (let atMs = startMs; atMs <= endMs; atMs += stepMs) {
        const minute = Math.floor(atMs / minuteMs);
        const window = [0, 1, 2].map((back) => this.#samples[series]?.get(minute - back));
        const found = window.filter((value) => value !== undefined);
        if (found.length > 0) steps.push([atMs, found.reduce((sum, value) => sum + value, 0)]);
      }
      const timestamps = Float64Array.from(steps, ([atMs]) => atMs);
      const values = Float64Array.from(steps, ([, value]) => value);
      return steps.length === 0 ? [] : [{ labels: one, timestamps, values }];
    });
  }

  async ask(startMs: number, endMs: number, stepMs: number): Promise<readonly MatrixSeries[]> {
    const result = await this.cache.run(
      { key: 'q', startMs, endMs, stepMs },
      async () => this.places,
      async (fromMs): Promise<QueryResult> => ({
        value: { type: 'matrix', series: this.evaluate(fromMs, endMs, stepMs) },
        warnings: this.hasWarning ? ['incomplete'] : [],
        infos: fromMs < this.info.beforeMs ? [this.info.text] : [],
        stats: { samples: { series: seriesCount, totalSamples: this.samplesRead } } as QueryResult['stats'],
      }),
    );
    assert.ok(result.value.type === 'matrix');
    this.lastInfos = result.infos;
    return result.value.series;
  }
}

const plain = (series: readonly MatrixSeries[]): unknown =>
  series.map((one) => [one.labels.toString(), [...one.timestamps], [...one.values]]);

test('a cached result equals the computed one, whatever is written in or out of order', async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const random = seededRandom(seed);
    const world = new World();
    for (let round = 0; round < 400; round++) {
      world.nowMs += random.below(3) * minuteMs;
      for (let series = 0; series < seriesCount; series++)
        if (random.below(3) > 0) world.write(series, world.nowMs, round);
      if (random.below(20) === 0)
        world.write(random.below(seriesCount), world.nowMs - random.below(300) * minuteMs, -round);
      const stepMs = (1 + random.below(2)) * minuteMs;
      const endMs = Math.floor((world.nowMs - random.below(4) * 30 * minuteMs) / stepMs) * stepMs;
      const startMs = endMs - (20 + random.below(200)) * stepMs;
      const fresh = world.evaluate(startMs, endMs, stepMs);
      assert.deepEqual(plain(await world.ask(startMs, endMs, stepMs)), plain(fresh), `seed ${seed}`);
    }
    assert.ok(world.remembered > 5_000, `${world.remembered} steps were remembered`);
  }
});

test('incomplete results are not cached, and a restarted source invalidates the cache', async () => {
  const world = new World();
  const [startMs, endMs] = [world.nowMs - 60 * minuteMs, world.nowMs];
  for (let atMs = startMs; atMs <= endMs; atMs += minuteMs) world.write(0, atMs, 1);
  world.hasWarning = true;
  for (let i = 0; i < 2; i++) await world.ask(startMs, endMs, minuteMs);
  assert.equal(world.remembered, 0);
  world.hasWarning = false;
  for (let i = 0; i < 2; i++) await world.ask(startMs, endMs, minuteMs);
  assert.equal(world.remembered, 51);
  world.places[1] = new PastChanges();
  await world.ask(startMs, endMs, minuteMs);
  assert.equal(world.remembered, 51);
});

test('steps of downsampled data are cached with their infos', async () => {
  const world = new World();
  const startMs = world.nowMs - 60 * minuteMs;
  world.info = {
    beforeMs: startMs + 1,
    text: 'the range was widened to the 5m resolution of downsampled data',
  };
  for (let i = 0; i < 2; i++) await world.ask(startMs, world.nowMs, minuteMs);
  assert.deepEqual([world.remembered, world.lastInfos], [51, [world.info.text]]);
});

test('memory is bounded', async () => {
  const world = new World(20_000);
  for (let minute = 0; minute < 600; minute++)
    for (let series = 0; series < seriesCount; series++)
      world.write(series, world.nowMs - minute * minuteMs, 1);
  for (let steps = 10; steps < 500; steps += 7) {
    for (let phase = 0; phase < 5; phase++)
      await world.ask(world.nowMs - steps * minuteMs + phase * 1_000, world.nowMs, minuteMs);
    assert.ok(world.cache.bytes <= 20_000, `${world.cache.bytes} bytes`);
  }
});

test('steps that depend on the range or on later samples are not cached', () => {
  const lasting = [
    'sum by (a) (rate(x[5m]))',
    'x offset 1h',
    'max_over_time(rate(x[5m])[1h:1m])',
    'time() - x',
  ];
  for (const text of lasting) assert.equal(isCacheable(parseExpr(text)), true, text);
  const passing = ['x offset -1h', 'x @ end()', 'x @ 100', 'sum(max_over_time(x[1h:] offset -5m))'];
  for (const text of passing) assert.equal(isCacheable(parseExpr(text)), false, text);
});

test('a query does without the cache for as long as it costs less than asking many workers for changes', async () => {
  const world = new World();
  world.places.push(new PastChanges(), new PastChanges());
  const askTwice = async () => {
    for (let i = 0; i < 2; i++) await world.ask(world.nowMs - 60 * minuteMs, world.nowMs, minuteMs);
  };
  await askTwice();
  assert.equal(world.remembered, 0);
  world.samplesRead = 1e6;
  await askTwice();
  assert.equal(world.remembered, 51);
});
