/** `torchring cluster recover`: forms a new Raft group after the quorum is lost for good. */
import type { Command } from 'commander';
import type { RecoveryPlan } from '../../../cluster/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { ApiClient, type QueriedNode } from '../../client/api_client.ts';
import type { Cli } from '../../command.ts';
import { addNames, addNodeCommand, type QueriedNodeValues, queriedNode } from '../../options.ts';
import { refusal } from './cluster.ts';

/** Longer than a node waits for its peers. */
const deadlineMs = 30_000;

export async function requestRecovery(
  node: QueriedNode,
  gone: readonly string[],
  isConfirmed: boolean,
): Promise<RecoveryPlan> {
  const client = await ApiClient.open(node);
  try {
    const params = new URLSearchParams([
      ['confirm', String(isConfirmed)],
      ...gone.map((id): [string, string] => ['gone', id]),
    ]);
    const response = await client.ask('POST', `cluster/recover?${params}`, deadlineMs);
    const { data } = (response.json ?? {}) as { data?: RecoveryPlan };
    if (data?.lostShards !== undefined) return data;
    throw refusal(response);
  } finally {
    await client.close();
  }
}

function recoveryText(plan: RecoveryPlan, isDone: boolean): string {
  const { source, emptied, gone, down, shardCount, lostShards } = plan;
  const listed = (ids: readonly string[], text: string): string[] =>
    ids.length === 0 ? [] : [`${text}: ${ids.join(', ')}`];
  return [
    `${isDone ? 'Formed' : 'Would form'} a new Raft group from the log of ${source}, with its silences, alert state and pushed groups.`,
    ...listed(emptied, 'Rejoining with a new data directory'),
    ...listed(gone, 'Removed from the cluster, until they return'),
    ...listed(down, 'Down, and still members; their logs were not compared'),
    ...(lostShards.length === 0
      ? ['No shard lost history.']
      : [
          `${lostShards.length} of ${shardCount} shards lost history, because no surviving node has a complete replica: ${lostShards.join(', ')}`,
          'The missing samples become a gap, which queries warn of. "torchring restore" brings back those that are in a backup.',
        ]),
    'A deletion of series that no running node has heard of is lost until a node that knows it returns. Repeat any recent one.',
    isDone
      ? '"torchring cluster status" shows the replicas being rebuilt.'
      : 'Nothing was changed. Run again with --yes to recover.',
  ].join('\n');
}

export function registerRecover(cluster: Command, cli: Cli): void {
  addNodeCommand(
    cluster,
    'recover',
    'Form a new Raft group after most voters are lost for good; without --yes, only show the plan',
  )
    .option(
      '--gone <id>',
      'A member that is down and will not return. Repeatable, or comma-separated.',
      addNames,
      [],
    )
    .option('--yes', 'Carry out the plan.')
    .option('--json', 'Print the API response as JSON.')
    .action(
      async (values: QueriedNodeValues & { gone: readonly string[]; yes?: boolean; json?: boolean }) => {
        const isConfirmed = values.yes === true;
        try {
          const plan = await requestRecovery(queriedNode(values), values.gone, isConfirmed);
          cli.out(
            `${values.json === true ? JSON.stringify(plan, null, 2) : recoveryText(plan, isConfirmed)}\n`,
          );
          cli.setExitCode(0);
        } catch (error) {
          cli.error(`Failed to recover the cluster: ${errorText(error)}\n`);
          cli.setExitCode(1);
        }
      },
    );
}
