/** The subcommands and options of `torchring cluster`. */
import type { Command } from 'commander';
import { runCluster } from '../cluster_command.ts';
import type { Cli } from '../command.ts';
import { type AskedNodeValues, askedNode, httpConfigOption, urlOption } from '../options.ts';

const clusterViews = {
  status: 'Show what is wrong, the nodes, and what moves; exit code 3 when something is wrong',
  members: 'List the nodes',
  shards: 'List the shards with their owners',
} as const;

const clusterChanges = {
  drain: 'Have a node give its shards and their data to the others, before it is taken away',
  undrain: 'Let a drained node take shards again',
  transfer: 'Have a node lead that votes in the control group',
  forget: 'Wait no longer for a node that is gone, nor for its data',
} as const;

export function register(program: Command, cli: Cli): void {
  const cluster = program
    .command('cluster')
    .description('Look after a running cluster, by way of any of its nodes');
  for (const [action, description] of Object.entries(clusterViews)) {
    cluster
      .command(action)
      .description(description)
      .option(...urlOption)
      .option(...httpConfigOption)
      .option('--json', 'Print JSON, as the API has it.')
      .action(async (values: AskedNodeValues & { json?: boolean }) => {
        const { json = false } = values;
        cli.setExitCode(
          await runCluster(
            {
              ...askedNode(values),
              action: action as keyof typeof clusterViews,
              json,
            },
            cli,
          ),
        );
      });
  }
  for (const [name, description] of Object.entries(clusterChanges)) {
    const action = name as keyof typeof clusterChanges;
    const command = cluster
      .command(action)
      .description(description)
      .argument('<id>', "the node's id")
      .option(...urlOption)
      .option(...httpConfigOption);
    if (action === 'drain') command.option('--wait', 'Wait until it has nothing left.');
    command.action(async (nodeId: string, values: AskedNodeValues & { wait?: boolean }) => {
      cli.setExitCode(
        await runCluster({ ...askedNode(values), action, nodeId, wait: values.wait === true }, cli),
      );
    });
  }
}
