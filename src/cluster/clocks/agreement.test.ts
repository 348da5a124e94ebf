import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agreedOriginMs, type MeasuredClock } from './agreement.ts';

const hourMs = 3_600_000;
const clock = (systemOriginMs: number, uptimeMs = 0, workingOriginMs = systemOriginMs): MeasuredClock => ({
  systemOriginMs,
  workingOriginMs,
  uptimeMs,
});

const cases: readonly (readonly [string, MeasuredClock[], number | undefined])[] = [
  ['a majority outvotes the longest-running node', [clock(hourMs, hourMs), clock(0), clock(20)], 20],
  ['a majority outvotes a clock that is behind', [clock(-hourMs), clock(0), clock(0), clock(0)], 0],
  ['the cluster follows when all clocks are set', [clock(hourMs, 0, 0), clock(hourMs, 0, 0)], hourMs],
  ['of two nodes, the one whose clock did not step is right', [clock(-hourMs, hourMs, 0), clock(0)], 0],
  ['a node that joins with another time adopts that of the cluster', [clock(-hourMs), clock(0, hourMs)], 0],
  ['two nodes that start with different clocks stay in dispute', [clock(hourMs), clock(0, 900)], undefined],
  ['a time that no system clock shows is given up', [clock(hourMs, 0, 0), clock(-hourMs, 0, 0)], undefined],
];

for (const [title, clocks, expected] of cases) {
  test(title, () => {
    for (const [i, own] of clocks.entries())
      assert.equal(agreedOriginMs(own, clocks.toSpliced(i, 1)), expected);
  });
}
