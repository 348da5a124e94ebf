import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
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
