/** The team cluster in the fixtures, and its backup. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { currentProgram } from '../../harness/node.ts';
import { writtenAtMs } from './cluster_fixture.ts';
import { archivesSince, backupOf, runCommand, unpack } from './fixture.ts';
import { assertDocuments, assertUnordered, demotedMembers, prepareTeams, teamNames } from './team_fixture.ts';

const nowMs = writtenAtMs + 10 * 60_000;

for (const archive of archivesSince('0.6.0')) {
  test(`the teams in ${archive} keep their documents, and the demoted node returns`, async (context) => {
    const nodes = unpack(context, archive);
    const { spec, teams } = await prepareTeams(context, nodes, nowMs);
    const members = await nodes.addCluster(3, (i) => ({ ...spec, name: teamNames[i] as string }));
    await Promise.all(members.map((node) => node.restart()));
    for (const node of members) {
      await assertUnordered(node);
      await assertDocuments(node, teams, nowMs);
      await node.waitFor(
        'all are in sync, and none is demoted',
        async () => (await node.view()).shards[0]?.inSync.length === 3 && (await demotedMembers(node)) === '',
      );
      // A head snapshot that cannot be read only shows here, because the WAL replaces it.
      assert.doesNotMatch(node.logLines().join('\n'), /damaged|corrupt/i);
    }
  });

  test(`the backup of the teams in ${archive} restores each document to its owner`, async (context) => {
    const nodes = unpack(context, archive);
    const { spec, teams } = await prepareTeams(context, nodes, nowMs);
    const node = await nodes.start({ ...spec, name: 'restored' });
    await node.ready();
    await runCommand(currentProgram, node, 'restore', join(nodes.directory, backupOf(teamNames[0])));
    await assertUnordered(node);
    await assertDocuments(node, teams, nowMs);
  });
}
