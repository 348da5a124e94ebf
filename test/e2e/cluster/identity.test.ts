import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { currentProgram } from '../../harness/node.ts';
import { checkForeignNodeStaysOut } from './foreign_node.ts';

test("a separate node with a dead member's address and ID neither joins nor deletes data", async (context) => {
  const member = await checkForeignNodeStaysOut(context);

  await context.test('cluster status prints the warnings of all nodes and still exits 0', async () => {
    assert.equal((await member.post('/api/v1/cluster/forget?id=c')).status, 204);
    const status = [currentProgram, 'cluster', 'status', `--url=${member.url}`];
    await member.waitFor('both members report', async () => {
      const { stdout } = await promisify(execFile)(process.execPath, status);
      return /warning \(a, b\): .*\[cluster_unauthenticated\]/.test(stdout);
    });
    assert.equal(
      await member.metric('torchring_node_problem{code="cluster_unauthenticated",severity="warning"}'),
      1,
    );
    assert.equal(member.logLines().filter((line) => line.includes('cluster_unauthenticated')).length, 1);
  });
});
