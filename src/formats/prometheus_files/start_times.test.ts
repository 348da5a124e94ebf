/** The encodings with start timestamps, which the fixtures' releases do not write, assembled from the format descriptions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '../../lib/base/index.ts';
import { CounterResetHint, Labels, staleNaNBits } from '../../lib/model/index.ts';
import { readChunk } from './chunks/chunk.ts';
import { readRecord } from './head/records.ts';
import { Samples } from './samples.ts';

const one = 0x3ff0_0000_0000_0000n;
const bits = (value: number | bigint, count: number) =>
  BigInt.asUintN(count, BigInt(value)).toString(2).padStart(count, '0');

function decode(encoding: number, ...fields: string[]) {
  const bytes = Uint8Array.from(
    fields
      .join('')
      .replaceAll(' ', '')
      .match(/.{1,8}/g) ?? [],
    (byte) => Number.parseInt(byte.padEnd(8, '0'), 2),
  );
  const samples = new Samples();
  readChunk(encoding, bytes, 0, bytes.length, samples);
  return samples.columns(Labels.empty);
}

test('XOR2 has a code for each combination of timestamp, value and staleness', () => {
  const { timestamps, values, startTimes } = decode(
    4,
    bits(8, 16) + bits(0x80 | 6, 8),
    bits(2 * 50, 8) + bits(one, 64) + bits(2 * 10, 8),
    `${bits(20, 8)} 110 ${bits(12, 5)} ${bits(2, 6)} 10`,
    '0',
    '11111',
    '10 0 11',
    `110 ${bits(-5, 13)} 111`,
    `1110 ${bits(70_000, 20)} 10 01 110 ${bits(30, 6)}`,
    `11110 ${bits(2 ** 33, 64)} 0 10 ${bits(-1, 3)}`,
  );
  assert.deepEqual([...timestamps], [50, 70, 90, 110, 130, 145, 70_160, 140_175 + 2 ** 33]);
  assert.deepEqual([...values], [1, 1.5, 1.5, Number.NaN, 1.25, Number.NaN, 1, 1]);
  const raw = new BigUint64Array(values.buffer);
  assert.deepEqual([raw[3], raw[5]], [staleNaNBits, staleNaNBits]);
  assert.deepEqual([...(startTimes ?? [])], [40, 40, 40, 40, 40, 40, 115, 70_131]);
});

test('a histogram chunk with start timestamps has its gauge flag in the sample count', () => {
  const { timestamps, histograms, startTimes } = decode(
    5,
    `11 ${bits(2, 14)} ${bits(0x80, 8)}`,
    `${bits(0, 8)} 10 001 10 001 10 001 0 0`,
    `110 ${bits(30, 6)} 10 010 0 ${bits(one, 64)} 10 010 ${bits(2 * 5, 8)}`,
    '10 011 10 001 0 0 10 001',
  );
  assert.deepEqual([...timestamps, ...(startTimes ?? [])], [30, 33, 25, 25]);
  const seen = histograms
    ?.toArray()
    .map((one) => [one?.schema, one?.count, one?.positiveBuckets[0], one?.counterResetHint]);
  assert.deepEqual(seen, [
    [1, 2, 2, CounterResetHint.Gauge],
    [1, 3, 3, CounterResetHint.Gauge],
  ]);
});

test('a chunk that is cut short or has an unknown encoding is refused', () => {
  assert.throws(() => decode(1, bits(50, 16), bits(0, 80)), /ends before its last sample/);
  assert.throws(() => decode(255, bits(0, 16)), /unsupported chunk encoding 255/);
});

test('a WAL record with start timestamps has each reference relative to the one before', () => {
  const record = new ByteWriter();
  record.u8(11);
  // Reference, time, then the start time or its marker in zigzag form: 0 none, -1 the same, 1 explicit.
  for (const numbers of [
    [7, 1000, 900],
    [2, 5, -1],
    [-1, 6, 1, 50],
    [1, -3, 0],
  ]) {
    for (const number of numbers) record.varsint(number);
    record.raw(new Uint8Array(8));
  }
  const seen: number[][] = [];
  const unexpected = () => assert.fail();
  readRecord(record.finish(), {
    sample: ({ ref, timeMs, startMs }) => seen.push([ref, timeMs, startMs]),
    series: unexpected,
    deletion: unexpected,
    eviction: unexpected,
  });
  assert.deepEqual(seen, [
    [7, 1000, 900],
    [9, 1005, 900],
    [8, 1006, 950],
    [9, 997, 0],
  ]);
});
