/** Damaged directories: the damage is named, the rest is read, and no wrong sample is ever returned. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { filesOf, metaOf, read } from '../testing/directories.ts';
import { assertSameSamples, filtered, type RawSamples, sampleCount } from '../testing/raw_samples.ts';
import { unpackFixture } from '../testing/sources.ts';

/** Oldest first. */
function blocksOf(directory: string): string[] {
  const blocks = readdirSync(directory)
    .filter((name) => name.length === 26)
    .map((name) => join(directory, name));
  return blocks.sort((a, b) => metaOf(a).minTime - metaOf(b).minTime);
}

function flip(path: string, offset: number): void {
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 0x41, offset);
  writeFileSync(path, bytes);
}

function assertSubset(actual: RawSamples, expected: RawSamples): void {
  for (const [series, list] of Object.entries(actual)) {
    const wanted = new Set(expected[series]);
    assert.equal(
      list.find((sample) => !wanted.has(sample)),
      undefined,
      series,
    );
  }
}

test('a block that cannot be opened is named, and all other samples are read', (context) => {
  for (const file of ['meta.json', 'index', 'tombstones']) {
    const { directory, expected } = unpackFixture(context, '2.42');
    const [block = ''] = blocksOf(directory);
    const { ulid, maxTime } = metaOf(block);
    flip(join(block, file), file === 'index' ? 20 : 0);
    const { samples, damage } = read(directory);
    assert.deepEqual(Object.keys(damage), [`block ${ulid}`]);
    assert.match(damage[`block ${ulid}`] ?? '', new RegExp(`^${file}: `));
    const later = (all: RawSamples) => filtered(all, (_, timeMs) => timeMs >= maxTime);
    assertSameSamples(later(samples), later(expected));
    assert.ok(sampleCount(samples) < sampleCount(expected));
  }
});

test('a damaged chunk or index entry costs only its own series', (context) => {
  for (const file of ['chunks/000001', 'index']) {
    const { directory, expected } = unpackFixture(context, '2.42');
    const path = join(blocksOf(directory)[0] ?? '', file);
    const bytes = readFileSync(path);
    const firstSeries = () => Math.ceil(Number(bytes.readBigUInt64BE(bytes.length - 44)) / 16) * 16;
    flip(path, file === 'index' ? firstSeries() : 30);
    const { samples, damage } = read(directory);
    assert.equal(Object.keys(damage).length, 1);
    assertSubset(samples, expected);
    assert.equal(
      Object.keys(expected).filter((key) => samples[key]?.length !== expected[key]?.length).length,
      1,
    );
  }
});

test('a WAL that ends within a record is not damaged', (context) => {
  const { directory, expected } = unpackFixture(context, '2.42');
  rmSync(join(directory, 'chunks_head'), { recursive: true });
  const segment = filesOf(join(directory, 'wal')).findLast((path) => /wal\/\d+$/.test(path)) ?? '';
  for (const size of [32_768 + 100, 32_768 + 2, 32_768, 20_000]) {
    truncateSync(segment, size);
    const { samples, damage } = read(directory);
    assert.deepEqual(damage, {});
    // The deletions were the last records.
    const undeleted = (all: RawSamples) => filtered(all, (series) => !/^(random|latency|pod)/.test(series));
    assertSubset(undeleted(samples), expected);
    assert.ok(sampleCount(undeleted(samples)) < sampleCount(undeleted(expected)));
  }
});

test('a damaged or missing WAL segment is named, and chunks_head fills part of the gap', (context) => {
  const { directory, expected } = unpackFixture(context, '2.42');
  const segments = readdirSync(join(directory, 'wal')).filter((name) => /^\d+$/.test(name));
  flip(join(directory, 'wal', segments.at(-1) ?? ''), 10_000);
  const withChunks = read(directory);
  assert.deepEqual(Object.keys(withChunks.damage), [`wal/${segments.at(-1)}`]);
  assertSubset(withChunks.samples, expected);
  rmSync(join(directory, 'chunks_head'), { recursive: true });
  assert.ok(sampleCount(read(directory).samples) < sampleCount(withChunks.samples));
  rmSync(join(directory, 'wal', segments[0] ?? ''));
  assert.equal(read(directory).damage['wal'], `segment ${segments[0]} is missing`);
});

test('random damage never throws, and is reported whenever it changes the samples', (context) => {
  const { directory, expected } = unpackFixture(context, '3.5');
  const random = seededRandom(7);
  const files = filesOf(directory).filter((path) => !/json$|lock$/.test(path) && statSync(path).size > 0);
  for (let round = 0; round < 25; round++) {
    const path = files[random.below(files.length)] ?? '';
    const original = readFileSync(path);
    const used = original.findLastIndex((byte) => byte !== 0) + 1;
    if (used > 0) flip(path, random.below(used));
    const { samples, damage } = read(directory);
    if (Object.keys(damage).length === 0) assertSameSamples(samples, expected);
    writeFileSync(path, original);
  }
});
