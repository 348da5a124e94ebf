/**
 * One of two nodes is down while the other acknowledges writes alone and then dies. The first returns as the only
 * member: it scrapes and accepts samples, and warns in every result until the other is back. Also covers a power cut.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { allCopied, untilUp } from '../../e2e/node/main_job.ts';
import { ProcessCluster, type ProcessNode } from '../../e2e/node/process_cluster.ts';
import { samplesSince, write } from './client.ts';
import { Ledger } from './ledger.ts';

const ledger = new Ledger();
const startMs = Date.now();
let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(2, 2);
});

after(() => cluster.close());

function writeTo({ id, url }: ProcessNode): Promise<boolean> {
  const { batch, acknowledge } = ledger.next('sender', Date.now());
  return until(`${id} takes samples`, async () => {
    const status = await write(url, batch);
    if (status !== 204) throw new Error(`status ${status}`);
    acknowledge(id);
    return true;
  });
}

/** A result that claims to be complete has to be. */
async function read({ url }: ProcessNode): Promise<'complete' | string> {
  const expected = ledger.expected(undefined);
  const response = await samplesSince(url, 'ledger', startMs);
  if (typeof response === 'string') return response;
  assert.deepEqual(ledger.faults(response, expected), []);
  return 'complete';
}

async function everythingAtBoth(): Promise<void> {
  for (const node of cluster.nodes) {
    await until(`everything at ${node.id}`, async () => {
      const said = await read(node);
      if (said !== 'complete') throw new Error(said);
      return true;
    });
  }
}

test('samples that a node had not synced before a power cut come back from the other replica', async () => {
  const [first] = cluster.nodes;
  assert.ok(first !== undefined);
  await untilUp(cluster);
  const losePower = first.lastSync();
  await writeTo(first);
  // On a busy machine the other replica may have left an in-sync set, and the power cut would then be a real gap.
  await allCopied(cluster);
  await first.kill();
  losePower();
  await first.start();
  await everythingAtBoth();
  await allCopied(cluster);
  await everythingAtBoth();
});

test('a node that missed acknowledged writes warns until the node that has them is back', async (context) => {
  try {
    const [first, second] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined);
    await untilUp(cluster);
    await writeTo(first);
    await second.kill();
    await writeTo(first);
    await first.kill();

    await second.start();
    const backMs = performance.now();
    await until('an answer that says what it may lack', async () => {
      const said = await read(second);
      if (!said.includes('node-1 is down')) throw new Error(said);
      return true;
    });
    context.diagnostic(`answers again after ${Math.round(performance.now() - backMs)} ms`);
    await writeTo(second);
    assert.match(await read(second), /node-1 is down/);

    await first.start();
    await everythingAtBoth();
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  }
});
