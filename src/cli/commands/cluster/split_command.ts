/** The options of `torchring cluster split`. */
import { type Command, InvalidArgumentError } from 'commander';
import { systemClock } from '../../../lib/base/index.ts';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../../options.ts';
import type { SplitArguments } from './split.ts';

function shardCount(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('It must be a positive whole number.');
  return Number(text);
}

export function registerSplit(cluster: Command, cli: Cli): void {
  addNodeCommand(cluster, 'split', 'Double the number of shards; without --yes, only show the plan')
    .option('--yes', 'Carry out the plan, and wait until the split is complete.')
    .option(
      '--to <shards>',
      'The number of shards afterwards, so that the command is safe to repeat.',
      shardCount,
    )
    .option('--json', 'Print the API response as JSON.')
    .action(async (values: QueriedNodeValues & SplitArguments) => {
      const { runSplit } = await import('./split.ts');
      await withNode(values, cli, async (client) =>
        cli.setExitCode(await runSplit(values, { ...cli, client, clock: systemClock })),
      );
    });
}
