/** `delete_series` on real nodes, some of which miss it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { gapsOf } from '../../compatibility/upgrade/fixture.ts';
import { connect, hourMs, startAdminCluster, untilInSync, writeAll } from '../../e2e/transfer/samples.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { samplesSince, write } from './client.ts';

const fromMs = Date.now() - 11 * hourMs;
const labelsOf = (name: string, length: number): Labels[] =>
  Array.from({ length }, (_, i) => Labels.fromRecord({ __name__: name, instance: `i${i}` }));

const command = ({ url }: TestNode, ...words: string[]): Promise<unknown> =>
  promisify(execFile)(process.execPath, [currentProgram, ...words, `--url=${url}`]);

async function deleteSeries(node: TestNode, name: string): Promise<void> {
  const response = await node.post(`/api/v1/admin/tsdb/delete_series?match[]=${name}`);
  assert.equal(response.status, 204, await response.text());
}

async function writeNow(node: TestNode, name: string, timeMs = Date.now()): Promise<void> {
  const builder = new WriteBatchBuilder();
  for (const labels of labelsOf(name, 20)) builder.add(labels, timeMs, 1);
  assert.equal(await write(node.url, builder.finish()), 204);
}

/** Checks each node's first complete result after all of them have their replicas. */
async function assertSamples(nodes: readonly TestNode[], name: string, expected: number): Promise<void> {
  for (const node of nodes) {
    await node.waitFor('every node has replicas', async () => {
      const { shards } = await node.view();
      return nodes.every((one) => shards.some(({ inSync }) => inSync.includes(one.name)));
    });
    await untilInSync(node.url, 2);
  }
  for (const { url } of nodes) {
    const series = await until('the result is complete', async () => {
      const result = await samplesSince(url, name, fromMs);
      if (typeof result === 'string') throw new Error(result);
      return result;
    });
    assert.equal(series.flatMap(({ values }) => values).length, expected);
  }
}

test('a deletion keeps its place among the writes', async (context) => {
  const nodes = await startAdminCluster(context, 3, [
    '--cluster.shards=12',
    '--cluster.minority-writes=accept',
  ]);
  const [a, b, c] = nodes as [TestNode, TestNode, TestNode];

  await context.test(
    'a node that missed it and has no quorum reports the writes that it removes',
    async () => {
      const timeMs = Date.now();
      await c.kill();
      await until('the series are deleted', () => deleteSeries(a, 'late').then(() => true));
      await Promise.all([a.kill(), b.kill()]);
      await c.restart();
      await until('the node takes writes alone', () => writeNow(c, 'late', timeMs).then(() => true));
      await Promise.all([a.restart(), b.restart()]);
      const id = await until('a query warns', async () => {
        const result = await samplesSince(a.url, 'late', fromMs);
        return /a deletion reached a node late.*see gap (\w+)/.exec(String(result))?.[1];
      });
      await assert.rejects(command(b, 'cluster', 'gaps'), { code: 3, stdout: /\[deleted_late\]/ });
      await command(b, 'cluster', 'gaps', '--accept', id);
      await assertSamples(nodes, 'late', 0);
    },
  );

  await context.test('a restore stays on a node that was paused since before the deletion', async () => {
    const timestamps = Float64Array.from({ length: 30 }, (_, i) => fromMs + (i * hourMs) / 3);
    const series = labelsOf('old', 200).map((labels) => ({ labels, timestamps, values: timestamps }));
    await writeAll(await connect(context, [a]), series);
    const backups = testDirectory(context);
    await command(a, 'backup', backups);
    c.pause();
    await a.waitFor('the paused node is dead and out of sync', async () => {
      const { members, shards } = await a.view();
      return (
        members.some(({ id, state }) => id === c.name && state === 'dead') &&
        shards.every(({ inSync }) => !inSync.includes(c.name))
      );
    });
    await deleteSeries(a, 'old');
    await command(a, 'restore', backups, '--match=old');
    c.resume();
    await assertSamples(nodes, 'old', 6_000);
  });

  await context.test('it succeeds while shards are being copied to a node that has crashed', async () => {
    await writeNow(a, 'copied');
    const victim = (await a.view()).leader === c.name ? b : c;
    assert.ok((await a.post(`/api/v1/cluster/drain?id=${victim.name}`)).ok);
    await a.waitFor('the node is drained', async () =>
      (await a.view()).shards.every(
        ({ replicas, inSync }) => ![...replicas, ...inSync].includes(victim.name),
      ),
    );
    await victim.kill();
    await a.waitFor(
      'it is undrained',
      async () => (await a.post(`/api/v1/cluster/undrain?id=${victim.name}`)).ok,
    );
    await deleteSeries(a, 'copied');
    await victim.restart();
    await assertSamples(nodes, 'copied', 0);
  });

  await context.test('members that a recovery has removed do not bring the series back', async () => {
    await writeNow(a, 'recent');
    await Promise.all([b.kill(), c.kill()]);
    await until('the cluster is recovered', () =>
      command(a, 'cluster', 'recover', '--yes', `--gone=${b.name},${c.name}`),
    );
    await deleteSeries(a, 'recent');
    await Promise.all([b.restart(), c.restart()]);
    await assertSamples(nodes, 'old', 6_000);
    // They cannot prove that they stored their samples before the deletion.
    for (const { id, cause } of await gapsOf(a))
      if (cause === 'deleted_late') await command(a, 'cluster', 'gaps', '--accept', id);
    await assertSamples(nodes, 'recent', 0);
  });
});
