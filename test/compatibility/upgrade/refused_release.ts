/** Runs this checkout with the release before the last, whose nodes it must refuse. */
import { test } from 'node:test';
import { currentProgram } from '../../harness/node.ts';
import { installRelease, refusedRelease } from './release.ts';
import { names, UpgradingCluster, untilProblem } from './upgrading_cluster.ts';

const refusedProgram = installRelease(refusedRelease);

test(`running ${refusedRelease.version} nodes are refused, and upgrade all at once`, async (context) => {
  const cluster = new UpgradingCluster(context);
  await cluster.start(refusedProgram);
  await cluster.stop('a');
  await untilProblem(
    cluster.launch('a', currentProgram),
    /runs an older release.* to 0\.10\.0 first, or stop all nodes/,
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
