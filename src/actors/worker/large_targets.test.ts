import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, matchesAll } from '../../lib/model/index.ts';
import type { HostedShards } from '../../storage/shards/index.ts';
import type { ActiveSeriesRequest } from '../../storage/tsdb/index.ts';
import { largeTargets, spreadingLabels } from './large_targets.ts';

const of = (labelsAt: (i: number) => Record<string, string>) =>
  spreadingLabels(
    Array.from({ length: 1000 }, (_, i) =>
      Labels.fromRecord({ __name__: 'm', job: 'a', instance: 'b', ...labelsAt(i) }),
    ),
  );

test('the fewest labels that spread most series are chosen', () => {
  assert.deepEqual(
    of((i) => ({ code: `${i % 3}`, path: `${i % 200}` })),
    ['path'],
  );
  assert.deepEqual(
    of((i) => ({ a: `${i % 10}`, b: `${Math.floor(i / 100)}`, c: 'same' })),
    ['a', 'b'],
  );
  assert.deepEqual(
    of((i) => ({ [i % 4 === 0 ? 'node' : 'pod']: `${i}` })),
    ['node', 'pod'],
  );
});

test('metric names and buckets spread nothing, and neither does a label that few series have', () => {
  assert.deepEqual(
    of((i) => ({ __name__: `m${i}`, le: `${i}` })),
    [],
  );
  assert.deepEqual(
    of((i) => ({ path: i < 300 ? `${i}` : '' })),
    [],
  );
});

test('a large shard is sampled again only when its size has changed, or after ten minutes', async () => {
  let [series, nowMs, samples] = [100_000, 0, 0];
  const stores = [{ stats: () => ({ series }) }, { stats: () => ({ series: 10 }) }];
  const eachActiveSeries = async ({ visit }: ActiveSeriesRequest) => {
    samples++;
    for (let i = 0; i < 2000; i++) visit(Labels.fromRecord({ job: 'a', instance: 'b', path: `${i}` }));
  };
  const hosted = {
    hosted: [0, 1],
    store: (shard: number) => stores[shard],
    eachActiveSeries,
  } as unknown as HostedShards;
  const sources = { hosted, view: { owns: () => true }, clock: { ...systemClock, monotonicMs: () => nowMs } };
  const look = async () => [(await largeTargets(sources))[0]?.series, samples];
  assert.deepEqual(await look(), [100_000, 1]);
  [series, nowMs] = [101_000, 15_000];
  assert.deepEqual(await look(), [100_000, 1]);
  series = 200_000;
  assert.deepEqual(await look(), [200_000, 2]);
  nowMs += 601_000;
  assert.deepEqual(await look(), [200_000, 3]);
});

test('a storm of alerts does not make their target large', async () => {
  const found = [];
  for (const name of ['queue_length', 'ALERTS', 'ALERTS_FOR_STATE']) {
    const eachActiveSeries = async ({ matchers, visit }: ActiveSeriesRequest) => {
      for (let i = 0; i < 2000; i++) {
        const labels = Labels.fromRecord({ __name__: name, job: 'a', instance: 'b', path: `${i}` });
        if (matchesAll(matchers, labels)) visit(labels);
      }
    };
    const store = (shard: number) => ({ stats: () => ({ series: shard === 0 ? 100_000 : 10 }) });
    const hosted = { hosted: [0, 1], store, eachActiveSeries } as unknown as HostedShards;
    found.push((await largeTargets({ hosted, view: { owns: () => true }, clock: systemClock })).length);
  }
  assert.deepEqual(found, [1, 0, 0]);
});
