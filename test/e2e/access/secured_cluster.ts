/** Two nodes with an access file and a policy with tenants. Each user's token is their name with `-token`. */
import type { TestContext } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { sha256 } from '../../../src/server/access/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';

export const users = {
  root: 'role: admin',
  reader: 'role: viewer',
  oncall: 'role: responder',
  sender: 'role: writer',
  shop: `role: responder, selectors: ['{namespace="shop"}', '{team="shop"}']`,
  'shop-sender': `role: writer, selectors: ['{namespace="shop"}']`,
  'eu-reader': 'role: viewer, tenants: [eu]',
  'eu-sender': 'role: writer, tenants: [eu]',
};

export const tokenOf = (name: string): string => `${name}-token`;
export const as = (name: string): Record<string, string> => ({ authorization: `Bearer ${tokenOf(name)}` });

export function accessFile(entries: Readonly<Record<string, string>>, more = ''): string {
  const lines = Object.entries(entries).map(
    ([name, grant]) => `  - {name: ${name}, token_sha256: "${sha256(tokenOf(name))}", ${grant}}`,
  );
  return `users:\n${lines.join('\n')}\n${more}`;
}

export async function securedCluster(
  context: TestContext,
  prepare: (nodes: TestNodes) => readonly string[] = () => [],
  flagsOfFirst: readonly string[] = [],
): Promise<{ nodes: TestNodes; members: [TestNode, TestNode] }> {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = [
    `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
    `--policy.file=${nodes.file('policy.yml', 'tenants: {label: tenant}')}`,
    `--alertmanager.config.file=${nodes.file('am.yml', 'route: {receiver: none, group_wait: 0s}\nreceivers: [{name: none}]')}`,
    '--web.enable-admin-api',
    '--web.enable-lifecycle',
    '--web.enable-otlp-receiver',
    '--web.enable-pushgateway',
    // With one replica, every query reads from both nodes.
    '--cluster.replication-factor=1',
    ...prepare(nodes),
  ];
  const start = (at: number): Promise<TestNode> =>
    nodes.start({
      name: `n${at}`,
      flags: [...flags, ...memberFlags(addresses, at), ...(at === 0 ? flagsOfFirst : [])],
      headers: as('root'),
    });
  const members = await Promise.all([start(0), start(1)]);
  for (const node of members) {
    await node.waitFor('the policy and the shards', async () => {
      const { ok } = await fetch(`${node.url}/api/v1/labels`, { headers: as('eu-reader') });
      const view = await node.view();
      return (
        ok && view.movements.length === 0 && view.members.filter(({ shards }) => shards > 0).length === 2
      );
    });
  }
  return { nodes, members };
}
