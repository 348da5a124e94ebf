/** A cluster whose nodes scrape each other, for tests of membership and placement. */

import { until } from '../../../src/lib/base/testing/until.ts';
import type { ClusterOverview } from '../../../src/server/api/index.ts';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';

/** Slightly longer than a node waits for a dead leader; a request without a response is repeated. */
const requestDeadlineMs = 2_000;

/** Not started yet. */
export async function addSelfScraping(cluster: TestNodes, count: number): Promise<TestNode[]> {
  const nodes = await cluster.addCluster(count);
  const targets = JSON.stringify(nodes.map(({ address }) => address));
  cluster.file(
    'prometheus.yml',
    `global: {scrape_interval: 1s}\nscrape_configs: [{job_name: node, static_configs: [{targets: ${targets}}]}]\n`,
  );
  return nodes;
}

/** Undefined while the node is starting, down or busy. */
export const viewOf = (node: TestNode): Promise<ClusterOverview | undefined> =>
  node.view(requestDeadlineMs).catch(() => undefined);

/** The common view of the nodes, once they show the same table and leader. */
export async function agreedTable(nodes: readonly TestNode[]): Promise<ClusterOverview | undefined> {
  const views = await Promise.all(nodes.map(viewOf));
  const [first] = views;
  if (first === undefined || first.leader === null || first.version === 0) return undefined;
  const text = JSON.stringify([first.leader, first.version, first.shards]);
  const isSame = views.every(
    (view) => view !== undefined && JSON.stringify([view.leader, view.version, view.shards]) === text,
  );
  return isSame ? first : undefined;
}

/** Waits until these nodes, and no others, own shards, by one table that all of them know. */
export async function untilSettled(nodes: readonly TestNode[]): Promise<void> {
  const ids = nodes.map(({ name }) => name).sort();
  await until(`${ids.join(', ')} share the shards`, async () => {
    const owners = new Set((await agreedTable(nodes))?.shards.map(({ owner }) => owner));
    return [...owners].sort().join() === ids.join() || undefined;
  });
}

export function startSettled(nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) node.start();
  return untilSettled(nodes);
}
