import assert from 'node:assert/strict';
import { cpSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BlockWriter } from '../../../formats/prometheus_files/index.ts';
import { Labels } from '../../../lib/model/index.ts';
import { filesOf, metaOf, read } from '../testing/directories.ts';
import { addRaw, assertSameSamples, filtered, type RawSamples, sampleCount } from '../testing/raw_samples.ts';
import { noProgress, readSource, temporaryDirectory, testScope, unpackFixture } from '../testing/sources.ts';
import { openPrometheus } from './prometheus_source.ts';

const hourMs = 3_600_000;
const midnightMs = Date.UTC(2026, 0, 2);

function writeBlock(directory: string, createdMs: number, timesMs: number[], change = {}): string {
  const writer = new BlockWriter(directory, createdMs);
  writer.add(up(timesMs));
  const block = writer.finish();
  writeFileSync(join(block, 'meta.json'), JSON.stringify({ ...metaOf(block), ...change }));
  return block;
}

function up(timesMs: number[]) {
  return {
    labels: Labels.fromRecord({ __name__: 'up' }),
    timestamps: Float64Array.from(timesMs),
    values: Float64Array.from(timesMs),
  };
}

function rawUp(timesMs: number[]): RawSamples {
  const samples = {};
  addRaw(samples, up(timesMs));
  return samples;
}

for (const version of ['2.42', '3.5']) {
  test(`a directory of Prometheus ${version} gives the samples that Prometheus returns, and stays unchanged`, (context) => {
    const { directory, expected } = unpackFixture(context, version);
    const contents = () =>
      filesOf(directory).map((path) => [path, statSync(path).mtimeMs, statSync(path).size]);
    const before = contents();
    const scope = testScope();
    const { samples, damage } = read(directory, scope);
    assertSameSamples(samples, expected);
    assert.deepEqual([damage, [...scope.findings.warnings]], [{}, []]);
    assert.equal(scope.findings.unnormalized?.get('le'), version === '2.42' ? '1' : undefined);
    assert.deepEqual(contents(), before);
  });
}

test('the result is the same when memory is so small that everything goes through temporary files', (context) => {
  const { directory, expected } = unpackFixture(context, '3.5');
  assertSameSamples(readSource(openPrometheus(directory, testScope(), noProgress, 20_000)), expected);
});

test('files that Prometheus deletes during the import are still read', (context) => {
  const { directory, expected } = unpackFixture(context, '3.5');
  const source = openPrometheus(directory, testScope(), noProgress);
  rmSync(directory, { recursive: true });
  assertSameSamples(readSource(source), expected);
});

test('selectors and the time range select samples of blocks and of the WAL', (context) => {
  const { directory, expected } = unpackFixture(context, '3.5');
  const range = { minMs: midnightMs - hourMs, maxMs: midnightMs + 4 * hourMs };
  const { samples } = read(
    directory,
    testScope({ selectors: ['odd', '{__name__=~"lat.*",instance="host-1"}'], range }),
  );
  const keeps = (series: string, timeMs: number) =>
    /^odd|^latency.*host-1/.test(series) && timeMs >= range.minMs && timeMs <= range.maxMs;
  assertSameSamples(samples, filtered(expected, keeps));
});

test('labels are added, and le is normalized on request', (context) => {
  const { directory, expected } = unpackFixture(context, '2.42');
  const scope = testScope({
    selectors: ['size_bucket{instance="host-0"}'],
    labels: [
      ['job', ''],
      ['dc', 'eu'],
    ],
    normalizes: true,
  });
  assertSameSamples(read(directory, scope).samples, {
    'size_bucket{dc="eu", instance="host-0", le="1.0"}':
      expected['size_bucket{instance="host-0", job="app", le="1"}'] ?? [],
  });
  assert.equal(scope.findings.unnormalized, undefined);
});

test('samples older than the retention are estimated before any is read, and left out', (context) => {
  const { directory, expected } = unpackFixture(context, '3.5');
  const scope = testScope({}, { nowMs: midnightMs + 10 * hourMs, retentionMs: 12 * hourMs });
  const source = openPrometheus(directory, scope, noProgress);
  const kept = filtered(expected, (_, timeMs) => timeMs >= midnightMs - 2 * hourMs);
  const ratio = scope.findings.expired / (sampleCount(expected) - sampleCount(kept));
  assert.ok(ratio > 0.7 && ratio < 1.3, String(ratio));
  assertSameSamples(readSource(source), kept);
});

test('overlapping blocks are merged, and blocks that a compaction replaced are ignored', (context) => {
  const directory = temporaryDirectory(context);
  const parent = writeBlock(directory, 1, [1, 2, 3]);
  const child = writeBlock(directory, 2, [1, 3, 9], { compaction: { parents: [metaOf(parent)] } });
  writeBlock(directory, 3, [3, 4]);
  writeBlock(directory, 4, [5], { compaction: { deletable: true } });

  cpSync(parent, `${parent}.tmp-for-deletion`, { recursive: true });
  const source = openPrometheus(directory, testScope(), noProgress);
  const series = [0, 1, 2].flatMap((group) =>
    Array.from(source.parts[0]?.read(group) ?? [], ({ timestamps }) => [...timestamps]),
  );
  source.close();
  assert.deepEqual(series, [[1, 3, 4, 9]]);
  assertSameSamples(read(child).samples, rawUp([1, 3, 9]));
  truncateSync(join(child, 'index'), 40);
  assertSameSamples(read(directory).samples, rawUp([1, 2, 3, 4]));
});

test('a directory without Prometheus data is refused', (context) => {
  const directory = temporaryDirectory(context);
  assert.throws(() => read(directory), /has no Prometheus blocks and no WAL/);
  assert.throws(() => read(join(directory, 'absent')), /cannot read .*absent: ENOENT/);
});
