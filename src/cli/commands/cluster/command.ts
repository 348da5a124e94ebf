/** The subcommands and options of `torchring cluster`. */

import type { Command } from 'commander';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../../options.ts';
import { registerBucket } from './bucket_command.ts';
import { registerCapacity } from './capacity_command.ts';
import { runCluster } from './cluster.ts';
import { registerDrill } from './drill_command.ts';
import { registerGaps } from './gaps_command.ts';
import { registerPlannedWork } from './planned_commands.ts';
import { registerRecover } from './recover_command.ts';
import { registerReload } from './reload_command.ts';
import { registerSplit } from './split_command.ts';
import { registerTakeOver } from './take_over_command.ts';
import { runVerify } from './verify.ts';

const clusterViews = {
  status: 'Show problems, nodes and shard transfers; exits with 3 if the cluster has an error',
  members: 'List the nodes',
  shards: 'List the shards with their owners',
} as const;

const clusterChanges = {
  drain: 'Move all shards off a node so that it can be removed',
  undrain: 'Let a drained node take shards again',
  transfer: 'Transfer the Raft leadership to another voter',
  forget: 'Permanently remove a node that is drained or down',
} as const;

export function registerView(parent: Command, action: keyof typeof clusterViews, cli: Cli): void {
  addNodeCommand(parent, action, clusterViews[action])
    .option('--json', 'Print the API response as JSON.')
    .action(async (values: QueriedNodeValues & { json?: boolean }) => {
      const asked = { action, json: values.json === true };
      await withNode(values, cli, async (client) => cli.setExitCode(await runCluster(client, asked, cli)));
    });
}

export function register(program: Command, cli: Cli): void {
  const cluster = program
    .command('cluster')
    .description('Inspect and manage a running cluster through any node');
  for (const action of ['status', 'members', 'shards'] as const) registerView(cluster, action, cli);
  registerCapacity(cluster, cli);
  registerPlannedWork(cluster, cli);
  registerGaps(cluster, cli);
  registerSplit(cluster, cli);
  registerReload(cluster, cli);
  registerTakeOver(cluster, cli);
  registerRecover(cluster, cli);
  registerBucket(cluster, cli);
  registerDrill(cluster, cli);
  addNodeCommand(
    cluster,
    'verify',
    'Verify all checksums, compare all replicas and repair them; exits with 3 if there are findings',
  )
    .option('--json', 'Print the result as JSON.')
    .action(async (values: QueriedNodeValues & { json?: boolean }) => {
      await withNode(values, cli, async (client) =>
        cli.setExitCode(await runVerify(client, values.json === true, cli)),
      );
    });
  for (const [name, description] of Object.entries(clusterChanges)) {
    const action = name as keyof typeof clusterChanges;
    const command = addNodeCommand(cluster, action, description).argument('<id>', "the node's id");
    if (action === 'drain') command.option('--wait', 'Wait until the node is drained.');
    if (action === 'forget') command.option('--yes', 'Also give up samples that no other node has.');
    command.action(async (nodeId: string, values: QueriedNodeValues & { wait?: boolean; yes?: boolean }) => {
      const asked = { action, nodeId, wait: values.wait === true, yes: values.yes === true };
      await withNode(values, cli, async (client) => cli.setExitCode(await runCluster(client, asked, cli)));
    });
  }
}
