/** Has a release write the cluster that histogram_fixture.ts describes. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Registry, silentLogger, systemClock } from '../../../src/lib/base/index.ts';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { bucketStatus, emptyCache } from '../../e2e/bucket/bucket_cluster.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { writtenAtMs } from './cluster_fixture.ts';
import { backupOf, hasHeadSnapshot, runCommand } from './fixture.ts';
import {
  addHistogramCluster,
  histogramBatches,
  histogramBucket,
  type Period,
  periods,
  type Results,
  readHistograms,
  resultsFile,
  stepsPerPeriod,
  untilInSync,
} from './histogram_fixture.ts';

async function writePeriod(node: TestNode, period: Period): Promise<void> {
  for (const batch of histogramBatches(period))
    await node.waitFor('the write is accepted', async () => (await write(node.url, batch)) === 204);
}

/** A node writes no snapshot below 16 million samples, so the release's own store is opened with a lower threshold. */
export async function writeHeadSnapshot({ data }: TestNode, program: string): Promise<void> {
  const tsdb: typeof import('../../../src/storage/tsdb/index.ts') = await import(
    join(program, '../../src/storage/tsdb/index.ts')
  );
  const directory = await tsdb.openStoreDirectory(join(data, 'store-0'), {
    retentionMs: 0,
    fsync: 'always',
    log: silentLogger,
    registry: new Registry(),
    clock: systemClock,
    snapshotSamplesMin: 1,
  });
  await (await directory.openShard(0)).maintain(writtenAtMs);
  await directory.close();
}

async function isDownsampled({ url }: TestNode, { startMs }: Period): Promise<boolean> {
  const { data } = await query(
    url,
    'native{kind="out_of_order",detail="coarse"}[1d]',
    startMs / 1000 + 86_400,
  );
  const [series]: Results[string] = data.result;
  return (series?.histograms?.length ?? Infinity) < stepsPerPeriod / 4;
}

export async function writeHistogramCluster(nodes: TestNodes, program: string): Promise<void> {
  mkdirSync(join(nodes.directory, histogramBucket));
  // Shortly before the head is due, because a store does not flush on a clock that has jumped.
  const members = await addHistogramCluster(nodes, writtenAtMs + 55 * 60_000, program);
  const [ahead, behind, arbiter] = members;
  await Promise.all(members.map((node) => node.restart()));
  await untilInSync(ahead);
  for (const period of [periods.bucket, periods.compacted, periods.flushed, periods.snapshot])
    await writePeriod(ahead, period);
  for (const node of [ahead, behind]) {
    const isSettled = async (): Promise<boolean> => {
      await node.post('/api/v1/admin/tsdb/clean_tombstones');
      const { bucketBlocks, pendingBytes } = await bucketStatus(node);
      const localBlocks = await node.metric('prometheus_tsdb_blocks_loaded');
      if (bucketBlocks !== 1 || pendingBytes > 0 || localBlocks !== 2)
        throw new Error(`${localBlocks} local blocks, and ${bucketBlocks} in the bucket`);
      return (await isDownsampled(node, periods.bucket)) && isDownsampled(node, periods.compacted);
    };
    await node.waitFor(
      'old blocks are downsampled, and the oldest is in the bucket',
      isSettled,
      3 * waitMs,
      1000,
    );
  }

  assert.equal(await ahead.stop(), 0);
  await writeHeadSnapshot(ahead, program);
  ahead.start();
  await ahead.ready();
  for (const node of [ahead, behind]) await untilInSync(node);
  await runCommand(program, ahead, 'cluster', 'maintenance', behind.name, '--for=1d');
  assert.equal(await behind.stop(), 0);
  await writePeriod(ahead, periods.wal);

  const results = await readHistograms(ahead);
  for (const name of Object.keys(periods)) {
    const raw = results[`${name} samples`]?.filter(({ metric }) => metric['detail'] === 'raw');
    // One kind has ten floats, and one a staleness marker.
    assert.deepEqual(
      raw?.map(({ histograms = [] }) => stepsPerPeriod - histograms.length),
      [0, 0, 0, 0, 10, 0, 1],
    );
  }
  nodes.file(resultsFile, JSON.stringify(results));
  await runCommand(program, ahead, 'backup', backupOf(ahead.data));
  assert.deepEqual([await ahead.stop(), await arbiter.stop()], [0, 0]);
  assert.ok(await hasHeadSnapshot(ahead));
  for (const { data } of members) emptyCache(data);
}
