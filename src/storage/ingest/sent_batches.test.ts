import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Labels, NumberedLabelSets, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import type { WriteKind } from '../shards/index.ts';
import { decodeSentBatch, encodeSentBatch } from './sent_batches.ts';
import { SeriesRefs } from './series_refs.ts';

const labelsOf = (n: number) => Labels.fromRecord({ __name__: 'm', n: `${n}`, long: 'é'.repeat(n * 30) });

function batchOf(...numbers: number[]) {
  const builder = new WriteBatchBuilder();
  for (const n of numbers) builder.add(labelsOf(n), 1_000, n);
  return builder.finish();
}

function owner(budgetBytes = 1e6) {
  const clock = new VirtualClock();
  const refs = new SeriesRefs(clock, () => budgetBytes);
  /** Returns the references that the batch arrives with. The store gives series n the reference 10 n, and refuses series 9. */
  const receive = (sent: WriteBatch, shard = 0, kind: WriteKind = 'rule') => {
    const { batch, stored } = decodeSentBatch(
      shard,
      encodeSentBatch({ batch: sent, kind, isRepeated: false }),
      refs,
    );
    const known = [...(batch.storeRefs ?? [])];
    assert.deepEqual([...batch.series].map(String), [...sent.series].map(String));
    batch.storeRefs?.set(batch.values.map((n) => (n === 9 ? -1 : 10 * n)));
    stored();
    return known;
  };
  return { clock, refs, receive };
}

test('a batch arrives with its kind, and only the series that it uses', () => {
  const exemplar = { labels: Labels.fromRecord({ trace: 'a' }), value: 1, timestampMs: 5 };
  const metadata = [{ metric: 'm', type: 'gauge', unit: '', help: 'Help.' }];
  const sent = {
    ...batchOf(1, 2, 3),
    series: [1, 2, 3, 4].map(labelsOf),
    refs: Uint32Array.of(2, 0, 2),
    exemplars: [{ ref: 3, ...exemplar }],
    metadata,
  };
  const bytes = encodeSentBatch({ batch: sent, kind: 'redundantClient', isRepeated: true });
  const { batch, ...rest } = decodeSentBatch(0, bytes, owner().refs);
  assert.partialDeepStrictEqual(rest, { kind: 'redundantClient', isRepeated: true });
  assert.deepEqual([...batch.series], [3, 1, 4].map(labelsOf));
  assert.deepEqual([...batch.refs, ...batch.values], [0, 1, 0, 1, 2, 3]);
  assert.deepEqual([batch.exemplars, batch.metadata], [[{ ref: 2, ...exemplar }], metadata]);
});

test('a rule encodes the labels of its series once, and a batch of only some of them gets the right ones', () => {
  let reads = 0;
  const series = new NumberedLabelSets(Uint32Array.of(1, 2, 3), (n) => {
    reads++;
    return labelsOf(n);
  });
  const send = (kind: WriteKind, ...refs: number[]) => {
    reads = 0;
    const batch = { ...batchOf(...refs), series, refs: Uint32Array.from(refs) };
    const received = decodeSentBatch(
      0,
      encodeSentBatch({ batch, kind, isRepeated: false }),
      owner().refs,
    ).batch;
    assert.deepEqual(
      Array.from(received.refs, (ref) => received.series.at(ref)),
      refs.map((ref) => labelsOf(ref + 1)),
    );
    return reads;
  };
  // Nothing is kept for a client's series.
  assert.deepEqual([send('client', 0, 1, 2), send('rule', 0, 1, 2), send('rule', 0, 1, 2)], [3, 3, 0]);
  assert.deepEqual([send('rule', 2, 1, 0), send('rule', 0, 1), send('rule', 0, 1, 2)], [3, 2, 0]);
});

test("stored series are recognized in any order, but not those of a handoff, refused ones or another shard's", () => {
  const { receive } = owner();
  receive(batchOf(4), 0, 'merge');
  assert.deepEqual(receive(batchOf(1, 2, 3, 9)), [-1, -1, -1, -1]);
  assert.deepEqual(receive(batchOf(3, 1, 2, 9, 4)), [30, 10, 20, -1, -1]);
  assert.deepEqual(receive(batchOf(1), 1), [-1]);
});

test('a full cache keeps its hits until it is an hour old, and a shard that has moved frees its part', () => {
  const { receive, refs, clock } = owner(3_000);
  receive(batchOf(1, ...Array.from({ length: 40 }, (_, i) => 10 + i)));
  receive(batchOf(2));
  assert.deepEqual(receive(batchOf(1, 2)), [10, -1]);
  clock.advance(3_600_001);
  receive(batchOf(2));
  assert.deepEqual(receive(batchOf(1, 2)), [-1, 20]);
  refs.retain(() => false);
  assert.equal(refs.heldBytes, 0);
});
