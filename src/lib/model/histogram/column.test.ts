import assert from 'node:assert/strict';
import test from 'node:test';
import { ByteReader, ByteWriter, seededRandom } from '../../base/index.ts';
import { growingHistograms } from '../testing/growing_histograms.ts';
import { areEqual, isResetSince, minus, plus, rowOf } from '../testing/histogram_objects.ts';
import { BucketList } from './bucket_list.ts';
import { readHistogram, writeHistogramRow } from './codec.ts';
import { HistogramColumn, RowMemory } from './column.ts';
import { CounterResetHint } from './fields.ts';
import type { FloatHistogram } from './float_histogram.ts';
import { BucketLayout } from './layout.ts';
import { HistogramFlag, HistogramRow, RowBuilder } from './row.ts';
import { HistogramTotal } from './total.ts';

const samplesOf = (seed: number): FloatHistogram[] =>
  Array.from({ length: 60 }, growingHistograms(seededRandom(seed), { unit: 0.1, isCustom: seed % 4 === 0 }));

/** Neighbouring samples as objects and as rows. Some rows are compact, with empty buckets in their layout. */
function* pairs(): Generator<[FloatHistogram, HistogramRow, FloatHistogram, HistogramRow]> {
  for (let seed = 1; seed <= 16; seed++) {
    const random = seededRandom(seed);
    const builder = new RowBuilder();
    let previous: [FloatHistogram, HistogramRow] | undefined;
    for (const sample of samplesOf(seed)) {
      const row = builder.load(sample);
      const both: typeof previous =
        random.below(3) === 0 ? [sample.compact(), builder.compact().owned()] : [sample, row.owned()];
      if (previous !== undefined) yield [...both, ...previous];
      previous = both;
    }
  }
}

test('a row has the buckets, size and bytes of its histogram', () => {
  const list = new BucketList();
  for (const [histogram, row] of pairs()) {
    assert.deepEqual(row.toHistogram(), histogram);
    assert.equal(row.size, new RowBuilder().load(histogram).size);
    assert.deepEqual(
      Array.from({ length: list.load(row).length }, (_, at) => ({
        lower: list.lower(at),
        upper: list.upper(at),
        lowerInclusive: list.includesLower(at),
        upperInclusive: list.includesUpper(at),
        count: list.count(at),
      })),
      histogram.allBuckets().map(({ index: _, ...bucket }) => bucket),
    );
    const writer = new ByteWriter(64);
    writeHistogramRow(writer, row);
    assert.deepEqual(readHistogram(new ByteReader(writer.finish())), histogram);
  }
});

test('a compact row compares, subtracts, scales and adds up like one without those buckets', () => {
  const builder = new RowBuilder();
  for (const [a, rowA, b, rowB] of pairs()) {
    assert.equal(rowA.detectReset(rowB), isResetSince(a, b));
    assert.equal(rowB.detectReset(rowA), isResetSince(b, a));
    assert.equal(rowA.equals(rowB), areEqual(a, b));
    assert.deepEqual(builder.combine(rowA, rowB, -1).toHistogram(), minus(a, b).compact());
    for (const by of [-3, 0, Number.NaN]) {
      for (const operation of ['scale', 'divide'] as const) {
        const [got, expected] = [rowA, rowOf(a)].map((row) => {
          builder.copy(row);
          builder[operation](by);
          return builder.compact().toHistogram();
        });
        assert.deepEqual(got, expected, `${operation} ${by}`);
      }
    }
    if (!rowA.isOfSameKind(rowB)) continue;
    const total = new HistogramTotal();
    total.add(rowA);
    total.add(rowB);
    assert.deepEqual(total.result('sum', 'keep')?.toHistogram(), plus(a, b));
  }
});

test('known resets are forgotten where a sample gets another neighbour, also in a read without buckets', () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = seededRandom(seed);
    const samples = samplesOf(seed);
    const at = (i: number): FloatHistogram => samples[i] as FloatHistogram;
    const totals = new HistogramColumn(samples.length);
    const cells = Float64Array.from(samples.flatMap(({ count, sum }) => [count, sum, 0]));
    const flags = samples.map((one, i) =>
      i > 0 && isResetSince(one, at(i - 1)) ? HistogramFlag.Resets : HistogramFlag.Continues,
    );
    const matrix = {
      layout: BucketLayout.totals(0),
      cells,
      whole: (offset: number) => rowOf(at(offset / 3)),
    };
    totals.setRun(0, samples.length, matrix, 0, flags);
    const kept = [...samples.keys()].filter((i) => random.below(3) > 0 && at(i).counterResetHint === 0);
    const picks = kept.map((i) => (random.below(4) === 0 ? ~i : i));
    const picked = HistogramColumn.pick(totals, picks, HistogramColumn.of(samples)).withoutBuckets();
    assert.deepEqual(
      picked.toArray().map((one) => [one?.count, one?.counterResetHint === CounterResetHint.Reset]),
      kept.map((i, k) => [at(i).count, k > 0 && isResetSince(at(i), at(kept[k - 1] as number))]),
    );
  }
});

test('an owned column outlives the memory of its source', () => {
  const samples = [null, ...samplesOf(1)];
  const memory = new RowMemory();
  const column = new HistogramColumn(samples.length, memory);
  for (const [i, sample] of samples.entries()) column.set(i, sample);
  const owned = column.owned();
  memory.cells.fill(-1);
  assert.equal(column.row(1, new HistogramRow()).count, -1);
  assert.deepEqual(owned.toArray(), samples);
});
