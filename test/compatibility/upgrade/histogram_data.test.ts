/** The histogram cluster in the fixtures, and its backup. The nodes' clocks show a fixed date. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bucketStatus } from '../../e2e/bucket/bucket_cluster.ts';
import { currentProgram } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { writtenAtMs } from './cluster_fixture.ts';
import { archivesSince, backupOf, fixtureFlags, hasHeadSnapshot, runCommand, unpack } from './fixture.ts';
import {
  addHistogramCluster,
  assertHistograms,
  histogramBatches,
  histogramNames,
  type Results,
  resultsFile,
  untilInSync,
} from './histogram_fixture.ts';

/** Late enough for new samples to flush the released head. */
const nowMs = writtenAtMs + 70 * 60_000;

const releasedResults = ({ directory }: TestNodes): Results =>
  JSON.parse(readFileSync(join(directory, resultsFile), 'utf8'));

for (const archive of archivesSince('0.5.0')) {
  test(`the histograms in ${archive} give the release's results, also after a catch-up by stamps and a flush`, async (context) => {
    const nodes = unpack(context, archive);
    const expected = releasedResults(nodes);
    const [ahead, behind, arbiter] = await addHistogramCluster(nodes, nowMs, currentProgram);
    assert.deepEqual([await hasHeadSnapshot(ahead), await hasHeadSnapshot(behind)], [true, false]);
    await Promise.all([ahead.restart(), arbiter.restart()]);
    await assertHistograms(ahead, expected);
    assert.ok((await bucketStatus(ahead)).cacheMisses > 0, 'the oldest samples are read from the bucket');

    await behind.restart();
    await ahead.waitFor('the stored maintenance', async () =>
      (await ahead.view()).members.some(
        ({ id, maintenanceUntil }) => id === behind.name && maintenanceUntil?.startsWith('2024-06-02'),
      ),
    );
    await untilInSync(ahead);
    const hasSent = async (kind: string): Promise<boolean> =>
      (await ahead.metric(`torchring_replication_sync_bytes_total{kind="${kind}"}`)) > 0;
    assert.deepEqual(await Promise.all(['records', 'head', 'blocks'].map(hasSent)), [true, false, false]);
    assert.equal(await ahead.stop(), 0);
    await assertHistograms(behind, expected);

    for (const batch of histogramBatches({ startMs: nowMs - 150_000, stepMs: 1000 }))
      await behind.waitFor('a write', async () => (await write(behind.url, batch)) === 204);
    await behind.waitFor('the released head is flushed', async () => {
      await behind.post('/api/v1/admin/tsdb/clean_tombstones');
      return (await behind.metric('prometheus_tsdb_head_min_time')) > writtenAtMs;
    });
    await assertHistograms(behind, expected);
    // A head snapshot that cannot be read only shows here, because the WAL replaces it.
    assert.deepEqual(
      nodes.all.flatMap((node) => node.logLines()).filter((line) => /damaged|corrupt/i.test(line)),
      [],
    );
  });

  test(`the backup of the histograms in ${archive} restores whole`, async (context) => {
    const nodes = unpack(context, archive);
    const node = await nodes.start({ name: 'restored', flags: fixtureFlags });
    await node.ready();
    await runCommand(currentProgram, node, 'restore', join(nodes.directory, backupOf(histogramNames[0])));
    await assertHistograms(node, releasedResults(nodes));
  });
}
