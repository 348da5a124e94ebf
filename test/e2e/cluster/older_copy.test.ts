/** A node starts from a copy of its data directory that lacks what it has acknowledged since, as after a VM snapshot. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import { write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';
import { allCopied, untilUp } from '../node/main_job.ts';
import { ProcessCluster, type ProcessNode } from '../node/process_cluster.ts';

let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(3);
});

after(() => cluster.close());

/** Undefined while the node is not ready, or the result has a warning. */
async function counted({ url }: ProcessNode): Promise<number | undefined> {
  const response = await query(url, 'sum(count_over_time(ledger[1h]))');
  if (response.status !== 'success' || response.warnings !== undefined) return undefined;
  return Number(response.data.result[0]?.value[1] ?? 0);
}

const inSync = ({ url }: ProcessNode) =>
  until('the node is in sync', async () => (await fetch(`${url}/-/in-sync`)).ok || undefined);

test('every node returns every sample, and the restored node gets back its replicas', async () => {
  const [first, second] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined);
  const ledger = new Ledger();
  let timeMs = Date.now() - 60_000;
  const writeSome = async () => {
    for (let i = 0; i < 25; i++) {
      const { batch, acknowledge } = ledger.next(`sender-${i % 5}`, timeMs++);
      await until('a write', async () => (await write(first.url, batch)) === 204 || undefined);
      acknowledge(first.id);
    }
  };
  await untilUp(cluster);
  await writeSome();
  await second.stop();
  const restore = second.copyDisk();
  await second.start();
  await inSync(second);
  await allCopied(cluster);
  await writeSome();
  // All stop, so that the table still lists the node as in sync when it returns.
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  restore();
  await Promise.all(cluster.nodes.map((node) => node.start()));
  assert.equal(ledger.acknowledged, 600);
  for (const node of cluster.nodes) assert.equal(await until('an answer', () => counted(node)), 600, node.id);

  await inSync(second);
  await allCopied(cluster);
  await first.kill();
  assert.equal(await until('an answer without the other', () => counted(second)), 600);
});
