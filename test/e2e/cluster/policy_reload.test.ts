/** `torchring cluster reload` on real nodes whose policy files differ. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { currentProgram } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

test('a reload fails while the nodes have different policies', async (context) => {
  const processes = new TestNodes(context);
  const policy = (index: number, text: string) => processes.file(`policy-${index}.yml`, text);
  const nodes = await processes.addCluster(2, (index) => ({
    flags: [`--policy.file=${policy(index, '{}')}`, '--web.enable-lifecycle', '--cluster.shards=16'],
  }));
  await Promise.all(nodes.map((node) => node.restart()));
  const first = nodes[0] ?? assert.fail();
  await until('a leader', async () => (await first.view()).leader ?? undefined);
  const reload = () =>
    spawnSync(process.execPath, [currentProgram, 'cluster', 'reload', `--url=${first.url}`], {
      encoding: 'utf8',
    });

  policy(0, 'retention: [{match: slo, time: 400d}]');
  for (const other of ['{}', 'retention: [{match: slo, time: 40d}]']) {
    policy(1, other);
    const { status, stderr } = reload();
    assert.match(stderr, /different policy files/);
    assert.equal(status, 1);
  }
  policy(1, '# The same values.\nretention:\n  - {time: 400d, match: slo}\n');
  const { status, stdout } = reload();
  assert.match(stdout, /^node-1 +reloaded +(configuration \w+, policy \w+)\nnode-2 +reloaded +\1\n$/);
  assert.equal(status, 0);
});
