/** Two node processes with blocks of native histograms. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { after, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { FloatHistogram, Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import { write } from '../../stress/replication/client.ts';
import { flipBit, largestFile } from './damage.ts';
import { count, ProbeCluster, untilProblem, verify } from './probe_cluster.ts';

const cluster = new ProbeCluster();
const blockMs = 2 * 3_600_000;
const startMs = (Math.floor(Date.now() / blockMs) - 2) * blockMs;
const [series, steps] = [20, 200];
after(() => cluster.close());

async function writeHistograms(url: string): Promise<void> {
  const batch = new WriteBatchBuilder();
  for (let step = 0; step < steps; step++)
    for (let i = 0; i < series; i++) {
      const histogram = new FloatHistogram({
        schema: 3,
        count: step * (step + i) + 1,
        sum: Math.sqrt(step * 100 + i),
        positiveSpans: [{ offset: i, length: 3 }],
        positiveBuckets: Float64Array.of(step * step, step * i, 1),
      });
      batch.addHistogram(
        Labels.fromRecord({ __name__: 'latency', job: 'a', instance: 'a', path: `/${i}` }),
        startMs + step * 60_000,
        histogram,
      );
    }
  const all = batch.finish();
  await until('the write is acknowledged', async () => (await write(url, all)) === 204 || undefined);
}

test(
  'a damaged block of native histograms is repaired from the other replica',
  cluster.logged(async () => {
    await cluster.start(2);
    const [intact, node] = [cluster.node(0), cluster.node(1)];
    await writeHistograms(node.url);
    await cluster.finishMaintenance();
    const read = () => query(node.url, 'latency[4h]', (startMs + steps * 60_000) / 1000);
    const expected = (await read()).data;
    const file = largestFile(node.data, /\.block$/);
    const [original = ''] = globSync(
      `${intact.data}/store-*/blocks/${basename(dirname(file))}/${startMs / 1000}-*.block`,
    );
    const bytes = readFileSync(original);
    flipBit(file, 0.3);
    assert.equal((await verify(intact)).code, 3);
    await untilProblem(node, 'data_quarantined');
    await until(
      'the file has arrived',
      () => globSync(`${dirname(file)}/*.block`).some((one) => readFileSync(one).equals(bytes)) || undefined,
    );
    await cluster.untilInSync();
    await until('a verification without findings', async () => (await verify(node)).code === 0 || undefined);
    await intact.kill();
    assert.equal(
      (await until('the node serves alone', () => count(node, 'latency'))).samples,
      series * steps,
    );
    assert.deepEqual((await read()).data, expected);
  }),
);
