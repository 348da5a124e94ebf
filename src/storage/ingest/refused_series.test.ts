import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import { RecentRefusals } from './refused_series.ts';

test('refused series beyond the limit are remembered by their metric and job', () => {
  const builder = new WriteBatchBuilder();
  const add = (name: string, id: number): void =>
    void builder.add(Labels.fromRecord({ __name__: name, job: 'shop', id: `${id}` }), systemClock.nowMs(), 1);
  for (let id = 0; id < 1_000; id++) add('exploding', id);
  add('watched', 0);
  const refusals = new RecentRefusals(systemClock, () => ({}));
  refusals.note(builder.finish(), new Uint8Array(1_001).fill(SampleVerdict.limited));
  assert.deepEqual(
    refusals.list(['watched']).map(({ labels, isPartial }) => [labels, isPartial]),
    [[['__name__', 'watched', 'job', 'shop'], true]],
  );
});

test('a new refusal does not bring back those that have expired', () => {
  let nowMs = 1_700_000_000_000;
  const clock = Object.create(systemClock, {
    nowMs: { value: () => nowMs },
    monotonicMs: { value: () => nowMs },
  });
  const refusals = new RecentRefusals(clock, () => ({}));
  const refuse = (job: string, count: number): void => {
    const builder = new WriteBatchBuilder();
    for (let id = 0; id < count; id++)
      builder.add(Labels.fromRecord({ __name__: 'm', job, id: `${nowMs} ${id}` }), nowMs, 1);
    refusals.note(builder.finish(), new Uint8Array(count).fill(SampleVerdict.limited));
  };
  for (let batch = 0; batch < 5; batch++, nowMs += 1_000) refuse('yesterday', 1_000);
  nowMs += 86_400_000;
  refuse('today', 1);
  assert.deepEqual(
    refusals.list().map(({ labels }) => labels.at(-1)),
    ['today'],
  );
});
