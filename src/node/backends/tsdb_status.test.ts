import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import type { LookupSpec } from '../../query/serving/index.ts';
import type { WorkerCardinality } from '../../storage/shards/index.ts';
import { ValueCounter } from './tsdb_status.ts';

const part = (series: number): WorkerCardinality => ({
  series,
  seriesByMetric: [],
  seriesByPair: [],
  valuesByLabel: [{ name: 'pod', count: 3 }],
  minTimeMs: 0,
  headMinTimeMs: 500,
  maxTimeMs: 900,
});

test('label values are counted over the head, and again after a change, a warning or 30 s', async () => {
  let nowMs = 0;
  let warnings: string[] = [];
  const specs: LookupSpec[] = [];
  const counter = new ValueCounter({ ...systemClock, monotonicMs: () => nowMs });
  const count = async (series: number): Promise<number | undefined> => {
    const { values } = await counter.count([part(series)], async (spec) => {
      const data = Buffer.from(JSON.stringify([{ name: 'pod', count: specs.push(spec), bytes: 1 }]));
      return { data, warnings, infos: [] };
    });
    return values[0]?.count;
  };
  assert.deepEqual([await count(3), await count(3), await count(4)], [1, 1, 2]);
  assert.deepEqual([specs[0]?.fromMs, specs[0]?.toMs, specs[0]?.selectors], [500, 900, ['pod']]);
  nowMs += 30_000;
  warnings = ['incomplete answer: node-2 is down'];
  assert.deepEqual([await count(4), await count(4)], [3, 4]);
});
