/** The subcommands and options of `torchring cluster bucket`. */
import type { Command } from 'commander';
import { systemClock } from '../../../lib/base/index.ts';
import { secretFileOption } from '../../client/signing_keys.ts';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../../options.ts';
import type { BucketCommand } from './bucket.ts';

interface BucketValues extends QueriedNodeValues {
  readonly json?: boolean;
  readonly yes?: boolean;
  readonly wait?: boolean;
}

export function registerBucket(cluster: Command, cli: Cli): void {
  const parent = cluster.command('bucket').description('Inspect and manage the bucket that holds old blocks');
  const add = (name: string, description: string): Command =>
    addNodeCommand(parent, name, description)
      .option(...secretFileOption)
      .option('--json', 'Print the API response as JSON.');
  const run = async (values: BucketValues, work: (bucket: BucketCommand) => Promise<void>): Promise<void> => {
    const { BucketCommand } = await import('./bucket.ts');
    await withNode(values, cli, (client) =>
      work(new BucketCommand(client, cli, systemClock, values.json === true)),
    );
  };
  add(
    'status',
    'Show the sizes, the cache hit rate and the requests; exits with 3 if the bucket has a problem',
  ).action((values: BucketValues) =>
    run(values, async (bucket) => cli.setExitCode((await bucket.status()) ? 0 : 3)),
  );
  add('adopt', 'Take over the blocks of a cluster that is lost; without --yes, only show them')
    .option('--yes', 'Adopt the blocks.')
    .action((values: BucketValues) => run(values, (bucket) => bucket.adopt(values.yes === true)));
  add('recall', 'Move all blocks back to local disks, and stop uploading')
    .option('--no-wait', 'Return once the recall has started.')
    .action((values: BucketValues) => run(values, (bucket) => bucket.recall(values.wait === true)));
  add('resume', 'Move old blocks to the bucket again, during or after a recall').action(
    (values: BucketValues) => run(values, (bucket) => bucket.resume()),
  );
  add('discard', 'Give up the samples of a block whose object is missing or damaged')
    .argument('<object>', 'the object that "torchring cluster verify" names')
    .option('--yes', 'Confirm that the samples will be lost.')
    .action((object: string, values: BucketValues, command: Command) => {
      if (values.yes !== true) command.error("discarding deletes the block's samples; confirm with --yes");
      return run(values, (bucket) => bucket.discard(object));
    });
}
