/**
 * The cluster with doubts in the fixtures since 0.7.0: three nodes with a `deleted_late` gap, and an `unverified` gap that waits for
 * the last node. Two named teams have each stored a rule group, an SLO, a receiver and a dashboard, from files of the same names.
 */
import assert from 'node:assert/strict';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { send } from '../../e2e/access/requests.ts';
import { accessFile, tokenOf } from '../../e2e/access/secured_cluster.ts';
import type { NodeSpec, TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { clockAt, writtenAtMs } from './cluster_fixture.ts';
import { backupOf, gapsOf, runCommand } from './fixture.ts';
import { assertDocuments, documentFlags, headersOf, type Team } from './team_fixture.ts';
import { loadDocuments } from './write_teams.ts';

export const doubtNames = ['doubt-1', 'doubt-2', 'doubt-3'] as const;
/** The gaps that the release listed. */
export const doubtsFile = 'doubts.json';
export const keptSeries = 20;

const teams: readonly Team[] = [
  { name: 'shop', kind: 'team', token: tokenOf('ann') },
  { name: 'bank', kind: 'team', token: tokenOf('bob') },
];

export function doubtSpec(nodes: TestNodes, nowMs: number): Omit<NodeSpec, 'name'> {
  const users = { ann: 'role: editor, teams: [shop]', bob: 'role: editor, teams: [bank]' };
  const listed = teams.map(({ name }) => ({ name, selectors: [`{team="${name}"}`] }));
  const access = accessFile(users, `anonymous: admin\nteams: ${JSON.stringify(listed)}`);
  const flags = [
    ...documentFlags(nodes),
    '--cluster.shards=3',
    `--web.access.file=${nodes.file('named-teams.yml', access)}`,
  ];
  return { flags, preload: clockAt(nodes, nowMs) };
}

export async function assertNamedTeams(node: TestNode, nowMs: number): Promise<void> {
  await assertDocuments(node, teams, nowMs);
  for (const team of teams) {
    const { text } = await send(node, `/api/v1/slos/document-1/${team.name}-availability`, headersOf(team));
    assert.match(text, /objective\W+99\.9/);
  }
}

function writeSeries(node: TestNode, name: string): Promise<void> {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < keptSeries; i++)
    builder.add(Labels.fromRecord({ __name__: name, instance: `i${i}` }), writtenAtMs, 1);
  const batch = builder.finish();
  return node.waitFor(`${name} is written`, async () => (await write(node.url, batch)) === 204);
}

const untilGap = (node: TestNode, wanted: string): Promise<void> =>
  node.waitFor(`a gap with the cause ${wanted}`, async () =>
    (await gapsOf(node)).some(({ cause }) => cause === wanted),
  );

export async function writeDoubtCluster(nodes: TestNodes, program: string): Promise<void> {
  // One node takes writes alone. The option is a variable, because releases before 0.11.0 refuse the flag.
  const environment = { TORCHRING_CLUSTER_MINORITY_WRITES: 'accept' };
  const spec = { ...doubtSpec(nodes, writtenAtMs), environment };
  const members = await nodes.addCluster(3, (i) => ({ ...spec, program, name: doubtNames[i] as string }));
  const [a, b, c] = members as [TestNode, TestNode, TestNode];
  await Promise.all(members.map((node) => node.restart()));
  await a.replicated(3);
  await writeSeries(a, 'kept');
  for (const team of teams) await loadDocuments(nodes, a, team, program);
  await assertNamedTeams(a, writtenAtMs);
  await runCommand(program, a, 'backup', backupOf(a.data));

  await c.kill();
  await a.waitFor(
    'the deletion',
    async () => (await a.post('/api/v1/admin/tsdb/delete_series?match[]=late')).ok,
  );
  await Promise.all([a.kill(), b.kill()]);
  await c.restart();
  await writeSeries(c, 'late');
  await Promise.all([a.restart(), b.restart()]);
  await untilGap(a, 'deleted_late');
  for (const node of members)
    await node.waitFor('it is in sync', async () => (await node.get('/-/in-sync')).ok);
  await a.waitFor('every shard has two replicas in sync', async () => {
    const { shards, movements } = await a.view();
    if (movements.length === 0 && shards.every(({ inSync }) => inSync.length === 2)) return true;
    throw new Error(JSON.stringify({ shards, movements }));
  });

  await Promise.all(members.map((node) => node.kill()));
  await Promise.all([a.restart(), b.restart()]);
  await untilGap(a, 'unverified');
  const doubts = (await gapsOf(a)).filter(({ lost }) => lost);
  nodes.file(doubtsFile, JSON.stringify(doubts.map(({ id, cause }) => ({ id, cause }))));
  assert.deepEqual(await Promise.all([a.stop(), b.stop()]), [0, 0]);
}
