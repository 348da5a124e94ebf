/** Follows requests to a real node from their first write to the disk to their response. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { engineNames } from '../../../src/storage/tsdb/index.ts';
import { postJson, silence, silences, writeMetric } from '../../e2e/access/requests.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { PageCache, readCalls, type SystemCall, skipUnlessTraceable, straceWords } from './system_calls.ts';

/** What is not durable of the log files with `marker` at the first response after it was written. */
function unsyncedAtResponse(calls: readonly SystemCall[], marker: string): string[] {
  const cache = new PageCache();
  const files = new Set<string>();
  for (const call of calls) {
    if (files.size > 0 && call.text.includes('"HTTP/1.1 20'))
      return cache.unsynced((path) => files.has(path));
    // A write that belongs to something else may be under way.
    if (call.kind === 'write' && !(/\/\d+\.log$/.test(call.path) && call.text.includes(marker))) continue;
    if (call.kind === 'write') files.add(call.path);
    cache.apply(call);
  }
  return [`no response follows a write of ${marker}`];
}

for (const engine of engineNames) {
  const skip = await skipUnlessTraceable(engine);
  test(`${engine}: a node syncs samples, silences and deletions before it responds`, {
    skip,
  }, async (context) => {
    const nodes = new TestNodes(context);
    const trace = join(nodes.directory, 'trace');
    const flags = [
      `--storage.engine=${engine}`,
      '--storage.fsync=always',
      '--cluster.shards=4',
      '--web.enable-admin-api',
    ];
    const node = await nodes.start({ name: 'node', flags, within: straceWords(trace) });
    await node.ready();
    const requests = {
      written_metric: () => writeMetric(node, {}, 'written_metric', 1),
      silenced_value: () => postJson(node, silences, {}, silence({ job: 'silenced_value' })),
      deleted_value: () => node.post('/api/v1/admin/tsdb/delete_series?match[]={job=~"app|deleted_value"}'),
    };
    for (const [marker, request] of Object.entries(requests)) {
      assert.ok((await request()).status < 300, marker);
      const unsynced = () => unsyncedAtResponse(readCalls(trace), marker);
      await node.waitFor(
        `the response after ${marker} is traced`,
        () => !unsynced()[0]?.startsWith('no response'),
      );
      assert.deepEqual(unsynced(), [], marker);
    }
  });
}
