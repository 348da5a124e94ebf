import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SeriesEpochs } from './series_epochs.ts';

test('series that change their owner together share their steps, whatever their scrape offsets', () => {
  const epochs = new SeriesEpochs();
  const slots = [...Array(5_000).keys()];
  for (const epoch of [1, 2, 3]) {
    for (const slot of slots)
      epochs.change(slot, (epoch - 1) * 30_000 + slot, epoch - 1, epoch * 30_000 + slot, epoch);
    assert.equal(new Set(slots.map((slot) => epochs.get(slot))).size, 1);
  }
});

test('each sample keeps its epoch, whatever happens to other series', async () => {
  const step = fc.record({
    slots: fc.subarray([0, 1, 2]),
    epoch: fc.nat(2),
    gapMs: fc.nat(2),
    drops: fc.nat(20),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 60 }), (steps) => {
      const epochs = new SeriesEpochs();
      const series = [0, 1, 2].map((timeMs) => [{ timeMs, epoch: 0 }]);
      for (const { slots, epoch, gapMs, drops } of steps) {
        for (const [slot, samples] of series.entries()) {
          const newest = samples.at(-1) ?? assert.fail();
          for (const one of samples) assert.equal(epochs.get(slot)?.at(one.timeMs) ?? 0, one.epoch);
          if (!slots.includes(slot)) continue;
          const timeMs = newest.timeMs + 1 + gapMs;
          if (epoch !== newest.epoch) epochs.change(slot, newest.timeMs, newest.epoch, timeMs, epoch);
          if (drops === slot) {
            epochs.dropBefore(slot, timeMs);
            samples.length = 0;
          }
          samples.push({ timeMs, epoch });
        }
      }
    }),
  );
});
