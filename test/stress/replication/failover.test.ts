/** What a failover promises apart from its speed, which `failover_run.ts` measures. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { ProcessNode } from '../../e2e/node/process_cluster.ts';
import { cluster as clusterView } from '../../harness/api.ts';
import { FailoverCluster } from './failover.ts';

/** Generous: the machine may be busy. */
const changeMs = 90_000;

let cluster: FailoverCluster;
let first: ProcessNode;
let last: ProcessNode;

before(async () => {
  cluster = await FailoverCluster.start(3);
  [first, , last] = cluster.processes.nodes as [ProcessNode, ProcessNode, ProcessNode];
  await cluster.whole();
  await cluster.scrapedSince(first, Date.now());
});

after(() => cluster.close());

const untilInfos = (path: string, expected: readonly string[] | undefined): Promise<boolean> =>
  until(`the infos of ${path}`, async () => {
    const { infos } = (await (await fetch(`${first.url}/api/v1/${path}`)).json()) as { infos?: string[] };
    if (JSON.stringify(infos) === JSON.stringify(expected)) return true;
    throw new Error(`the infos are ${JSON.stringify(infos)}`);
  });

test('results name a node while it is unreachable, but not one that has stopped cleanly', async () => {
  await last.kill();
  const note = `node ${last.id} is unreachable; if it is running behind a network partition, samples accepted there are missing until it heals`;
  for (const path of ['query?query=up', 'query_range?query=up&start=0&end=1&step=1', 'labels'])
    await untilInfos(path, [note]);
  await last.start();
  await cluster.whole();
  assert.equal(await last.stop(), 0);
  await until('it has left', async () =>
    (await clusterView(first.url)).members.find(({ id, state }) => id === last.id && state === 'left'),
  );
  await untilInfos('query?query=up', undefined);
  await last.start();
  await cluster.whole();
});

test('after SIGKILL of all nodes, every node returns the same samples without waiting for anti-entropy', async () => {
  await cluster.scrapedSince(first, Date.now());
  const { nodes } = cluster.processes;
  await Promise.all(nodes.map((node) => node.kill()));
  const killedMs = Date.now();
  await Promise.all(nodes.map((node) => node.start()));
  await cluster.whole();
  await cluster.agree(killedMs, changeMs);
});
