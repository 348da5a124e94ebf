/** Sends the same queries to a cluster: each node's distributed result equals that of a single engine over all data. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts, skipWithoutPeers } from '../../../../src/lib/base/testing/peer.ts';
import type { Server } from '../../../harness/child.ts';
import type { TestNode } from '../../../harness/node.ts';
import { startCluster, testDirectory } from '../../../harness/nodes.ts';
import { startReal } from '../programs.ts';
import { churn } from './churn.ts';
import { compareRandom } from './compare_random.ts';
import { clusterFlags, emptyReceiver } from './receiver.ts';

const queries = 500;
const queriesOfChurn = 200;

/** An empty Prometheus, and an empty cluster of ours. */
async function startBoth(
  context: TestContext,
): Promise<{ real: Server; nodes: TestNode[]; configFile: string; flags: string[] }> {
  const directory = testDirectory(context);
  const [port = 0] = await freePorts(1);
  const real = await startReal(context, 'prometheus', port, emptyReceiver(directory));
  const configFile = join(directory, 'cluster.yml');
  writeFileSync(configFile, 'global: {}\n');
  const flags = clusterFlags();
  return { real, nodes: await startCluster(context, 3, configFile, flags), configFile, flags };
}

test('every node of a cluster answers random queries as one engine over all data, and as a real Prometheus', {
  skip: skipWithoutPeers,
}, async (context) => {
  const { real, nodes } = await startBoth(context);
  const urls = nodes.map(({ url }) => url);
  const { differences, valid } = await compareRandom(real.url, { seed: 20_261, queries, nodes: urls });
  assert.deepEqual(differences, []);
  assert.ok(valid > queries / 2, `${valid} queries are valid`);
});

test('the answers are the same while a node joins and another one is killed', {
  skip: skipWithoutPeers,
}, async (context) => {
  const { real, nodes, configFile, flags } = await startBoth(context);
  const urls = nodes.map(({ url }) => url);
  const living = churn(context, nodes, { configFile, flags, queries: queriesOfChurn });
  const options = { seed: 20_262, queries: queriesOfChurn, nodes: urls, living };
  const { differences } = await compareRandom(real.url, options);
  assert.deepEqual(differences, []);
});
