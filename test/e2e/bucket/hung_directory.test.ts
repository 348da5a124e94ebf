import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode, testDirectory } from '../../harness/nodes.ts';

test('a node stops with exit code 0 while its bucket directory hangs', async (context) => {
  const bucket = testDirectory(context);
  // Opening a pipe that has no writer blocks the thread, as a hard NFS mount does.
  execFileSync('mkfifo', [join(bucket, 'cluster.json')]);
  const node = await startNode(context, [`--storage.bucket.url=${bucket}`]);
  await node.waitFor('reports the bucket', () => node.hasProblem('bucket_unavailable'));
  assert.equal(await node.stop(30_000), 0);
});
