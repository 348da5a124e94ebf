/** Imports of many small days, against two nodes. */
import assert from 'node:assert/strict';
import { globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { importSamples, Progress } from '../../../src/bulk/migrate/index.ts';
import { BlockWriter } from '../../../src/formats/prometheus_files/index.ts';
import { systemClock } from '../../../src/lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../../src/lib/model/index.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { bitsOf, connect, differing, hourMs, readAll, startAdminCluster } from '../transfer/samples.ts';

const dayMs = 24 * hourMs;
const rangeMs = 27 * dayMs;

/** Covers the 27-day range with this number. */
function seriesOf(name: string, range: number, stepMs: number): SeriesColumns {
  const timestamps = Float64Array.from({ length: rangeMs / stepMs }, (_, i) => range * rangeMs + i * stepMs);
  return { labels: Labels.fromRecord({ __name__: name }), timestamps, values: timestamps.map((_, i) => i) };
}

test('small days are imported as one long block, unless compaction could not merge it', async (context) => {
  const nodes = await startAdminCluster(context, 2, [
    '--cluster.shards=1',
    '--storage.tsdb.retention.time=100y',
  ]);
  const client = await connect(context, nodes);
  const filesIn = (range: number): number[] =>
    nodes.map(
      ({ data }) =>
        globSync('**/*.block', { cwd: data }).filter(
          (file) => Math.floor((Number(/(\d+)-\d+-\d+\./.exec(file)?.[1]) * 1000) / rangeMs) === range,
        ).length,
    );

  async function run(
    series: SeriesColumns,
    format: 'prometheus' | 'openmetrics',
    replicaLabels: string[] = [],
  ) {
    const directory = testDirectory(context);
    const path = format === 'prometheus' ? writeBlock(directory, series) : writeText(directory, series);
    const lines: string[] = [];
    const print = (line: string) => void lines.push(line);
    const selection = { selectors: [], range: { minMs: 0, maxMs: Infinity }, labels: [], normalizes: false };
    const isComplete = await importSamples(
      { ...selection, replicaLabels, format, path, isDryRun: false, stateDirectory: directory },
      { client, clock: systemClock, progress: new Progress(print, systemClock, false), print },
    );
    assert.ok(isComplete);
    assert.doesNotMatch(lines.join('\n'), /importing them again/);
    const stored = await bitsOf(readAll(client, [series.labels.metricName]));
    assert.deepEqual(differing(stored, await bitsOf([series])), []);
    return lines.join('\n');
  }

  assert.match(await run(seriesOf('blocks', 700, hourMs), 'prometheus'), /648 new, 0 already/);
  assert.match(await run(seriesOf('blocks', 700, hourMs), 'prometheus'), /0 new, 648 already/);
  assert.deepEqual(filesIn(700), [1, 1]);
  await run(seriesOf('text', 701, hourMs), 'openmetrics');
  assert.deepEqual(filesIn(701), [1, 1]);
  await run(seriesOf('replicas', 702, hourMs), 'prometheus', ['replica']);
  assert.deepEqual(filesIn(702), [1, 1]);

  // A long block may not have this many samples of one series. Compaction may have made three blocks of nine days.
  assert.match(await run(seriesOf('dense', 703, 4000), 'prometheus'), /583,200 new, 0 already/);
  assert.ok(filesIn(703).every((count) => count >= 3));
  assert.match(await run(seriesOf('beside_dense', 703, hourMs), 'prometheus'), /648 new, 0 already/);
  assert.deepEqual(await client.count({ shard: 0, fromMs: 703 * rangeMs, toMs: 704 * rangeMs }), {
    samples: 583_848,
  });
});

function writeBlock(directory: string, series: SeriesColumns): string {
  const writer = new BlockWriter(directory, 1);
  writer.add(series);
  return writer.finish();
}

function writeText(directory: string, { labels, timestamps, values }: SeriesColumns): string {
  const path = join(directory, 'samples.txt');
  const lines = Array.from(timestamps, (timeMs, i) => `${labels.metricName} ${values[i]} ${timeMs / 1000}\n`);
  writeFileSync(path, `${lines.join('')}# EOF\n`);
  return path;
}
