/** Data that needs more memory than a node has: in its WAL, from a lost node, and from larger peers. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

const options = { skip: process.platform !== 'linux' && 'reads /proc' };
const seriesPerWrite = 2_000;

const usedMebibytes = ({ pid }: TestNode) =>
  Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;

/** Starts the node again with a limit, and kills it beyond that, as a container would. */
async function limited(context: TestContext, nodes: TestNodes, former: TestNode, mebibytes: number) {
  await former.stop();
  const node = nodes.add(
    { ...former.spec, flags: [...(former.spec.flags ?? []), `--memory.limit=${Math.round(mebibytes)}MB`] },
    former.ports,
  );
  const started = node.restart();
  const watch = setInterval(
    () => node.exit === null && usedMebibytes(node) > mebibytes && void node.kill(),
    50,
  );
  context.after(() => clearInterval(watch));
  return started;
}

/** Long labels fill the memory with little CPU time. */
function writeRound({ url }: TestNode, round: number) {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < seriesPerWrite; i++)
    builder.add(
      Labels.fromRecord({
        __name__: 'wide',
        round: `${round}`,
        instance: `${i % 500}`,
        text: `${round} ${i} `.padEnd(1_000, 'x'),
      }),
      Date.now(),
      1,
    );
  return write(url, builder.finish());
}

async function fill(node: TestNode, rounds: number) {
  for (let round = 0; round < rounds; round++) assert.equal(await writeRound(node, round), 204);
}

/** Reads few series at a time, since heavy queries may be refused. */
async function assertStored({ url }: TestNode, rounds: number) {
  for (const instance of [0, 1, 2, 3, 100, 200, 300, 499]) {
    const { data, error, warnings } = await query(
      url,
      `sum(count_over_time(wide{instance="${instance}", round!="${rounds}"}[1h]))`,
    );
    assert.deepEqual(
      [error, warnings, data?.result[0]?.value[1]],
      [undefined, undefined, `${(rounds * seriesPerWrite) / 500}`],
    );
  }
}

test('a node whose WAL needs twice its memory flushes as it replays', options, async (context) => {
  const nodes = new TestNodes(context);
  const large = await nodes.start({ name: 'node' });
  await large.ready();
  await fill(large, 250);
  await large.kill();
  await large.restart();
  context.diagnostic(`${usedMebibytes(large)} MiB`);
  const small = await limited(context, nodes, large, usedMebibytes(large) / 2);
  context.diagnostic(`${usedMebibytes(small)} MiB`);
  assert.match(small.logLines().join('\n'), /WAL does not fit/);
  await assertStored(small, 250);
});

test(
  'nodes warn that they could not bear a loss, and then take only the replicas that fit',
  options,
  async (context) => {
    const nodes = new TestNodes(context);
    const first = await nodes.addCluster(3, () => ({ flags: ['--cluster.replace-after=30s'] }));
    await Promise.all(first.map((node) => node.restart()));
    await first[0]?.replicated(3);
    await fill(first[0] as TestNode, 200);
    await Promise.all(first.map((node) => node.stop()));
    await Promise.all(first.map((node) => node.restart()));
    const limit = Math.max(...first.map(usedMebibytes)) / 0.68;
    const [a, b, c] = (await Promise.all(first.map((node) => limited(context, nodes, node, limit)))) as [
      TestNode,
      TestNode,
      TestNode,
    ];
    let rounds = 200;
    // The limit was measured with the garbage of a replay, whose place further series take.
    const isWarning = async (): Promise<boolean> => {
      if (Math.max(...[a, b, c].map(usedMebibytes)) >= 0.65 * limit)
        return a.hasProblem('memory_headroom_low');
      assert.equal(await writeRound(a, rounds++), 204);
      return false;
    };
    await a.waitFor('a warning', isWarning, 300_000, 500);
    context.diagnostic(`${[a, b].map(usedMebibytes)} of ${limit} MiB`);
    await c.kill();
    await a.waitFor('replicas are refused', () => a.hasProblem('replicas_refused'), 180_000, 1_000);
    context.diagnostic(`${[a, b].map(usedMebibytes)} of ${limit} MiB`);
    await assertStored(a, rounds);
    await c.restart();
    await a.waitFor('all shards have two replicas', async () =>
      (await a.view()).shards.every(({ inSync }) => inSync.length >= 2),
    );
    assert.deepEqual([a.exit, b.exit], [null, null]);
  },
);

test(
  'owners refuse the new series that a follower with half their memory has no room for',
  options,
  async (context) => {
    const nodes = new TestNodes(context);
    const added = await nodes.addCluster(3);
    const [large, , small] = (await Promise.all(
      added.map((node, i) => limited(context, nodes, node, i < 2 ? 1_000 : 500)),
    )) as [TestNode, TestNode, TestNode];
    await large.replicated(3);
    let rounds = 0;
    while ((await writeRound(large, rounds)) === 204) rounds++;
    assert.ok(await large.hasProblem('memory_pressure'));
    await assertStored(large, rounds);
    for (let more = 1; more < 150; more++)
      assert.match(`${await writeRound(large, rounds + more)}`, /204|400/);
    assert.equal(small.exit, null, `${large.logTail()}\n${small.logTail()}`);
    context.diagnostic(`${usedMebibytes(small)} MiB after ${rounds}`);
    await large.replicated(3);
  },
);
