/**
 * Runs this checkout with the release before the last. It must refuse that release's nodes, and still serve
 * its commands.
 */
import { test } from 'node:test';
import { currentProgram } from '../../harness/node.ts';
import { testOlderCommands } from './older_commands.ts';
import { installRelease, refusedRelease, release, releaseBeforeSplits } from './release.ts';
import { names, UpgradingCluster, untilProblem } from './upgrading_cluster.ts';

const program = installRelease();
const refusedProgram = installRelease(refusedRelease);

testOlderCommands(refusedRelease);
testOlderCommands(releaseBeforeSplits);

test(`running ${refusedRelease.version} nodes are refused, and upgrade all at once`, async (context) => {
  const cluster = new UpgradingCluster(context);
  await cluster.start(refusedProgram);
  await cluster.stop('a');
  await untilProblem(
    cluster.launch('a', currentProgram),
    /runs release 0\.8\.0 or older.* to 0\.9\.0 first, or stop all nodes/,
  );
  // The others go on without it.
  await cluster.traffic.served();

  await cluster.traffic.stop();
  await Promise.all(names.map((name) => cluster.stop(name)));
  const members = names.map((name) => cluster.launch(name, currentProgram));
  for (const node of members) await node.ready();
  for (const node of members) cluster.traffic.add(node);
  await cluster.replicated();
  await cluster.lead('a');
  await cluster.assertNothingLost();
});

test(`a ${release.version} cluster that is held at ${refusedRelease.version} is refused until its nodes restart without the flag`, async (context) => {
  const cluster = new UpgradingCluster(context);
  await cluster.start(program, ['--cluster.hold-version']);
  await cluster.stop('a');
  const a = cluster.launch('a', currentProgram, ['--cluster.hold-version']);
  await untilProblem(a, /holds the cluster at version 0\.8.* without --cluster\.hold-version first/);
  await cluster.traffic.served();

  await cluster.traffic.stop();
  for (const name of ['b', 'c'] as const) {
    await cluster.stop(name);
    await cluster.launch(name, program, ['--cluster.hold-version']).ready();
  }
  await a.ready();
  for (const name of names) cluster.traffic.add(cluster.node(name));
  await cluster.replicated();
  await cluster.lead('a');
});
