import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../base/index.ts';
import { Matcher } from '../labels/matcher.ts';
import {
  gapsMax,
  hasShard,
  type KnownGap,
  maySelect,
  missedBetween,
  withGap,
  withoutFilled,
} from './known_gaps.ts';

const named = (name: string): Matcher[] => [Matcher.create('=', '__name__', name)];

test('a restore does not end the gap of a late deletion', () => {
  const gaps = [{ cause: 'deleted_late', fromMs: 10, toMs: 20 }] as const;
  assert.deepEqual(withoutFilled(gaps, { fromMs: 0, toMs: 30 }), gaps);
});

test('the list stays bounded, and covers every gap that was added, also after a split', () => {
  const random = seededRandom(1);
  const added = Array.from({ length: 150 }, (): KnownGap => {
    const [fromMs, of] = [random.below(20_000_000), 4 << random.below(2)];
    return {
      cause: random.below(2) === 0 ? 'damaged' : 'rule_steps',
      fromMs,
      toMs: fromMs + random.below(100_000),
      shards: { numbers: [random.below(of)], of },
      series: [{ __name__: `m${random.below(1_000)}` }],
    };
  });
  const gaps = added.reduce<readonly KnownGap[]>(withGap, []);
  assert.equal(gaps.length, gapsMax);
  for (const gap of added) {
    const halves = [...Array(16).keys()].filter((shard) => hasShard(gap, shard));
    const covers = (one: KnownGap): boolean =>
      one.cause === gap.cause &&
      one.fromMs <= gap.fromMs &&
      one.toMs >= gap.toMs &&
      halves.every((shard) => hasShard(one, shard)) &&
      maySelect(one, named(gap.series?.[0]?.['__name__'] ?? ''));
    assert.ok(gaps.some(covers), JSON.stringify(gap));
  }
  assert.ok(!gaps.some((gap) => maySelect(gap, named('other'))));
});

test('a restore shrinks losses, and a backfill removes its metric from the gaps that it spans', () => {
  const loss: KnownGap = { cause: 'disk_lost', fromMs: 0, toMs: 900 };
  const steps: KnownGap = {
    cause: 'rule_steps',
    fromMs: 100,
    toMs: 200,
    series: [{ __name__: 'a' }, { __name__: 'b' }],
  };
  assert.deepEqual(withoutFilled([loss, steps], { fromMs: 50, toMs: 500 }), [
    { ...loss, toMs: 49 },
    { ...loss, fromMs: 501 },
    steps,
  ]);
  assert.deepEqual(withoutFilled([loss, steps], { fromMs: 0, toMs: 500, metric: 'a' }), [
    loss,
    { ...steps, series: [{ __name__: 'b' }] },
  ]);
  assert.deepEqual(withoutFilled([steps], { fromMs: 150, toMs: 500, metric: 'a' }), [steps]);
});

test('missed samples are no gap up to 30 s or two intervals, or up to five minutes after a restart', () => {
  const missed = (seconds: number, intervalMs: number, startedMs = 0) =>
    missedBetween(1_000, 1_000 + seconds * 1_000, { intervalMs, startedMs });
  assert.deepEqual(
    [missed(35, 5_000), missed(180, 60_000), missed(300, 15_000, 9_000)],
    [undefined, undefined, undefined],
  );
  assert.deepEqual(missed(40, 5_000), { fromMs: 6_000, toMs: 40_999 });
  assert.ok(missed(240, 60_000) && missed(330, 15_000, 9_000));
});

test('gaps of different jobs at different times stay apart', () => {
  const gaps = [0, 50_000].map(
    (fromMs): KnownGap => ({
      cause: 'not_scraped',
      fromMs,
      toMs: fromMs + 35_000,
      series: [{ job: `j${fromMs}` }],
    }),
  );
  assert.deepEqual(gaps.reduce<readonly KnownGap[]>(withGap, []), gaps);
});

test('a list of too many series keeps their job', () => {
  const series = Array.from({ length: 5_000 }, (_, i) => ({ __name__: `m${i}`, job: 'otel' }));
  assert.deepEqual(withGap([], { cause: 'total_restarted', fromMs: 0, toMs: 0, series })[0]?.series, [
    { job: 'otel' },
  ]);
});

test('a gap of too many rules to list still tells their metrics from others of their job', () => {
  const series = Array.from({ length: 3_000 }, (_, i) => ({ __name__: `rule_${i}`, job: 'api' }));
  const [gap, ...others] = [series.slice(0, 1), series.slice(1, 1_500), series.slice(1_500)]
    .map((part): KnownGap => ({ cause: 'rule_steps', fromMs: 0, toMs: 60_000, series: part }))
    .reduce<readonly KnownGap[]>(withGap, []);
  assert.ok(gap && others.length === 0);
  assert.ok(series.every((labels) => maySelect(gap, named(labels.__name__))));
  assert.ok(!['up', 'sent:rate5m', 'rule_3000'].some((name) => maySelect(gap, named(name))));
});
