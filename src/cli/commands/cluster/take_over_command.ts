/** `torchring cluster take-over`: ends the wait of a takeover. */
import type { Command } from 'commander';
import type { TakeoverView } from '../../../server/api/index.ts';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../../options.ts';

const deadlineMs = 30_000;

export function registerTakeOver(cluster: Command, cli: Cli): void {
  addNodeCommand(
    cluster,
    'take-over',
    'Take over from Prometheus now, although history, jobs or rules are missing',
  ).action((values: QueriedNodeValues) =>
    withNode(values, cli, async (client) => {
      const { status, json, line } = await client.ask('POST', 'cluster/take-over', deadlineMs);
      const { data, error } = (json ?? {}) as { data?: TakeoverView; error?: string };
      if (data === undefined) throw new Error(`${error ?? line} (HTTP ${status})`);
      cli.out(`${data.summary}.\n`);
    }),
  );
}
