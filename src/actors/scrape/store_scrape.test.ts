import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import type { IngestOutcome } from '../../storage/ingest/index.ts';
import { SampleVerdict } from '../../storage/tsdb/index.ts';
import { storeScrape } from './store_scrape.ts';

test('samples that arrive after a later scrape are stored out of order, unless the target exposed their timestamp', async () => {
  const writesWith = async (timeMs: number): Promise<number> => {
    const builder = new WriteBatchBuilder();
    builder.add(Labels.fromRecord({ __name__: 'spread' }), timeMs, 1);
    builder.add(Labels.fromRecord({ __name__: 'up' }), 5_000, 1);
    const verdicts = Uint8Array.of(SampleVerdict.outOfOrder, SampleVerdict.ok);
    let writes = 0;
    const ingest = async () => {
      writes++;
      return { outOfOrder: 1, tooOld: 0, unavailable: 0, verdicts } as IngestOutcome;
    };
    const sink = { router: { ingest }, clock: systemClock, intervalMs: 5_000, epoch: 1 };
    await storeScrape(builder.finish(), { ...sink, hasMoved: () => true, isStopping: () => false }, 0);
    return writes;
  };
  assert.deepEqual([await writesWith(5_000), await writesWith(1_000)], [2, 1]);
});

test('a batch delayed past the next scrape is stored out of order, but not one that is old only by a clock step', async () => {
  const writesAfter = async (ageMs: number, storingMs = 0): Promise<unknown[]> => {
    const builder = new WriteBatchBuilder();
    builder.add(Labels.fromRecord({ __name__: 'scrape_series_added' }), 60_000, 2);
    const lateness: unknown[] = [];
    const ingest = async (_: unknown, origin?: { kind: string }) => {
      const isLate = origin?.kind === 'lateScrape';
      lateness.push(isLate);
      return { outOfOrder: isLate ? 0 : 1, tooOld: 0, unavailable: 0 } as IngestOutcome;
    };
    const monotonicMs = () => lateness.length * storingMs;
    const clock = { ...systemClock, nowMs: () => 60_000 + ageMs, monotonicMs };
    const sink = { router: { ingest }, clock, intervalMs: 5_000, epoch: 1 };
    await storeScrape(builder.finish(), { ...sink, hasMoved: () => false, isStopping: () => false }, 0);
    return lateness;
  };
  assert.deepEqual([await writesAfter(5_500), await writesAfter(100)], [[false, true], [false]]);
  assert.deepEqual(await writesAfter(-30_000, 5_500), [false, true], 'set back while the batch waited');
});

test('a late scrape is stored although the next one follows at once and overtakes it', async () => {
  const stored: number[] = [];
  const retried = Promise.withResolvers<void>();
  const ingest = async ({ timestamps: [timeMs = 0] }: WriteBatch, origin?: { kind: string }) => {
    if (timeMs === 4_900) await retried.promise;
    const isRefused = origin?.kind === 'scrape' && stored.some((one) => one > timeMs);
    if (!isRefused) stored.push(timeMs);
    return { outOfOrder: Number(isRefused), tooOld: 0, unavailable: 0 } as IngestOutcome;
  };
  let nowMs = 0;
  const clock = { ...systemClock, nowMs: () => nowMs, monotonicMs: () => 0 };
  const sink = {
    router: { ingest },
    clock,
    intervalMs: 5_000,
    epoch: 1,
    hasMoved: () => false,
    isStopping: () => false,
  };
  const scrapeAt = (timeMs: number): Promise<unknown> => {
    nowMs = timeMs;
    const builder = new WriteBatchBuilder();
    builder.add(Labels.fromRecord({ __name__: 'up' }), timeMs, 1);
    return storeScrape(builder.finish(), sink, 0);
  };
  await Promise.all([scrapeAt(4_900), scrapeAt(5_000).then(() => retried.resolve())]);
  // The clock is set back.
  await scrapeAt(1_000);
  assert.deepEqual(stored, [5_000, 4_900]);
});
