/** The options of `torchring cluster wait` and `torchring cluster maintenance`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { systemClock } from '../../../lib/base/index.ts';
import { formatDuration, parseDuration } from '../../../lib/model/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../../options.ts';
import { refusal } from './cluster.ts';
import { runWait } from './wait.ts';

const requestDeadlineMs = 10_000;

function duration(text: string): number {
  try {
    const ms = parseDuration(text);
    if (ms > 0) return ms;
  } catch {
    // Reported below.
  }
  throw new InvalidArgumentError('It must be a duration above 0, such as 30m or 2h.');
}

export function registerPlannedWork(cluster: Command, cli: Cli): void {
  const run = (values: QueriedNodeValues, use: (client: ApiClient) => Promise<number>): Promise<void> =>
    withNode(values, cli, async (client) => cli.setExitCode(await use(client)));
  addNodeCommand(cluster, 'wait', 'Wait until the next node may be stopped; exits with 3 at the timeout')
    .addOption(
      new Option('--timeout <duration>', 'How long to wait.').argParser(duration).default(3_600_000, '1h'),
    )
    .action((values: QueriedNodeValues & { timeout: number }) =>
      run(values, (client) => runWait(values.timeout, { ...cli, client, clock: systemClock })),
    );
  addNodeCommand(cluster, 'maintenance', 'Keep the replicas of a node from being replaced while it is down')
    .argument('<id>', "the node's id")
    .option('--for <duration>', 'How long from now the maintenance lasts, such as 2h.', duration)
    .addOption(new Option('--end', 'End the maintenance now.').conflicts('for'))
    .action((id: string, values: QueriedNodeValues & { for?: number; end?: boolean }, command: Command) => {
      if (values.for === undefined && values.end !== true) command.error('error: give either --for or --end');
      const time = formatDuration(values.for ?? 0);
      return run(values, async (client) => {
        const path = `cluster/maintenance?${new URLSearchParams({ id, for: time })}`;
        const response = await client.ask('POST', path, requestDeadlineMs);
        if (response.status !== 204) throw refusal(response);
        cli.out(
          values.end === true
            ? `${id} is not under maintenance\n`
            : `${id} is under maintenance for ${time}: it keeps its replicas while it is down\n`,
        );
        return 0;
      });
    });
}
