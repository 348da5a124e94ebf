import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { conditionOperands, metricSelector, traitsOf } from './expressions.ts';
import { type Column, columnsOf, ranked } from './results.ts';
import { judge } from './values.ts';

const lenient = { isExact: false, tolerance: 0.05, lagSteps: 2 };
const exact = { ...lenient, isExact: true };
const column = (valueAt: (step: number) => number | undefined): Column =>
  Array.from({ length: 61 }, (_, step) => valueAt(step));
const differs = (a: Column, b: Column, strictness = lenient): boolean =>
  judge(new Map([['x', a]]), new Map([['x', b]]), strictness).mismatches.length > 0;

test('one signal, sampled at two offsets, is close; twice the signal is not', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = seededRandom(seed);
    const [lag, jump] = [random.next() * 2, 5 + random.below(40)];
    const signals: Record<string, (time: number) => number | undefined> = {
      counter: (time) => time * 100,
      wave: (time) => 10 + 9 * Math.sin(time / 2 + seed),
      noise: () => 1 + random.next(),
      jump: (time) => (time < jump ? 0 : 1),
      beginning: (time) => (time < jump ? undefined : 7),
      undefinedRatio: (time) => (time < jump ? Number.NaN : 7),
    };
    for (const [name, signal] of Object.entries(signals)) {
      const a = column(signal);
      const b = column((step) => signal(step + lag));
      assert.equal(differs(a, b), false, `${name}, seed ${seed}`);
      assert.equal(
        differs(
          a,
          b.map((value) => value && value * 2),
        ),
        true,
        `twice ${name}, seed ${seed}`,
      );
    }
  }
});

test('a long gap, a long deviation and a steady excess are differences', () => {
  const steady = column(() => 100);
  const during = (value: number | undefined) => column((step) => (step > 20 && step < 35 ? value : 100));
  for (const value of [undefined, 0, Number.NaN, Number.POSITIVE_INFINITY])
    assert.ok(differs(steady, during(value)), `${value}`);
  assert.ok(
    differs(
      steady,
      column(() => 106),
    ),
  );
  assert.ok(
    !differs(
      steady,
      column(() => 104),
    ),
  );
});

test('an exact comparison allows rounding and nothing else', () => {
  assert.ok(!differs([0.1 + 0.2, Number.NaN, undefined], [0.3, Number.NaN, undefined], exact));
  for (const value of [1.000001, undefined, Number.NaN]) assert.ok(differs([1, 1], [1, value], exact));
  assert.ok(differs([Number.POSITIVE_INFINITY], [1], exact));
  assert.deepEqual(judge(new Map(), new Map([['x', [undefined, 3]]]), exact).mismatches, [
    { series: 'x', step: 1, values: [undefined, 3], onlyOn: 1 },
  ]);
});

test('histograms are compared by count and sum, and by bucket if exact', () => {
  const result = (inFirst: number) => {
    const buckets = [[0, '0', '1', `${inFirst}`] as const, [0, '1', '2', `${5 - inFirst}`] as const];
    return {
      result: [{ metric: { a: 'b' }, histograms: [[11, { count: '5', sum: '6', buckets }] as const] }],
    };
  };
  const period = { startMs: 10_000, endMs: 11_000, stepMs: 1_000, ignored: [] };
  const mismatches = (isExact: boolean) =>
    judge(columnsOf(result(1), { ...period, isExact }), columnsOf(result(2), { ...period, isExact }), exact)
      .mismatches;
  assert.deepEqual(columnsOf(result(1), { ...period, isExact: false }).get('{a="b"} sum'), [undefined, 6]);
  assert.deepEqual([mismatches(false).length, mismatches(true).length], [0, 2]);
});

test('ranks ignore which series has a value', () => {
  const a = new Map([
    ['x', [1, 5]],
    ['y', [2, undefined]],
  ]);
  const b = new Map([
    ['x', [2, undefined]],
    ['y', [undefined, 5]],
    ['z', [1, undefined]],
  ]);
  assert.ok(judge(ranked(a), ranked(b), exact).isEqual);
});

test('what is read from the syntax of a query', () => {
  assert.deepEqual(conditionOperands('(a / b < 0.1 and c == 0) or d > 2 * 3 or absent(e)'), [
    'a / b',
    'c',
    'd',
  ]);
  assert.deepEqual(conditionOperands('a >'), []);
  const recorded = new Map([
    ['a', 'b + a'],
    ['b', 'rate(c[5m])'],
  ]);
  assert.equal(traitsOf('a offset 1m', recorded).reachMs, 360_000);
  assert.deepEqual(traitsOf('topk(1, max_over_time(rate(a[5m] offset 1h)[1d:]))'), {
    reachMs: 90_300_000,
    hasTies: true,
  });
  assert.deepEqual(['up', 'a.b', 'inf'].map(metricSelector), ['up', '{__name__="a.b"}', '{__name__="inf"}']);
});
