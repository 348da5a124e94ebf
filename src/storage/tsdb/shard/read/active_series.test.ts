import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FloatHistogram, Labels, WriteBatchBuilder } from '../../../../lib/model/index.ts';
import { storeOptions } from '../../testing/fixtures.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { openStoreDirectory } from '../store/store_directory.ts';
import { type Census, SeriesQuotas } from '../write/series_quotas.ts';

test('stale native histograms and their markers do not count against a series limit', async (context) => {
  const quotas = new SeriesQuotas({ monotonicMs: () => 0 });
  quotas.share = 1;
  const directory = await openStoreDirectory(
    'memory',
    storeOptions({ openEngine: new MemoryDisk().openEngine, quotas }),
  );
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const census: Census = (matchers, visit) =>
    directory.eachActiveSeries({ shard: 0, matchers, sinceMs: 0, visit });
  let nowMs = 1_700_000_000_000;
  const refusedOf20 = async (name: string, histogram = new FloatHistogram({})): Promise<number> => {
    const builder = new WriteBatchBuilder();
    for (let i = 0; i < 20; i++)
      builder.addHistogram(Labels.fromRecord({ __name__: name, i: `${i}` }), ++nowMs, histogram);
    return (await store.append(builder.finish(), { epoch: 1, nowMs })).limited;
  };
  await refusedOf20('ended');
  await refusedOf20('ended', FloatHistogram.stale);
  await quotas.configure([{ match: [], per: [], maxSeries: 30 }], census);
  assert.equal(await refusedOf20('new'), 0);
  assert.equal(await refusedOf20('unknown', FloatHistogram.stale), 0);
  assert.equal(await refusedOf20('excess'), 10);
});
