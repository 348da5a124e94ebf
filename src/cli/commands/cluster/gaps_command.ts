/** `torchring cluster gaps`: lists what the cluster knows it lacks, and accepts it. */
import { type Command, Option } from 'commander';
import { gapTime, type KnownGap, Labels } from '../../../lib/model/index.ts';
import { formatShards } from '../../../query/distributed/index.ts';
import type { GapView } from '../../../server/api/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../../options.ts';
import { refusal } from './cluster.ts';

const requestDeadlineMs = 15_000;
const seriesShownMax = 5;

interface Values extends QueriedNodeValues {
  readonly json?: boolean;
  readonly accept?: string[];
}

export function registerGaps(cluster: Command, cli: Cli): void {
  addNodeCommand(
    cluster,
    'gaps',
    'List the times for which samples are known to be missing; exits with 3 if any were lost',
  )
    .option('--json', 'Print the API response as JSON.')
    .addOption(
      new Option('--accept <id...>', 'Remove these gaps, so that results no longer warn of them.').conflicts(
        'json',
      ),
    )
    .action((values: Values) =>
      withNode(values, cli, async (client) => cli.setExitCode(await run(client, values, cli))),
    );
}

async function run(client: ApiClient, { json, accept }: Values, cli: Cli): Promise<number> {
  const ids = new URLSearchParams(accept?.map((id): [string, string] => ['id', id]));
  const response = await (accept === undefined
    ? client.ask('GET', 'cluster/gaps', requestDeadlineMs)
    : client.ask('POST', 'cluster/gaps/accept', requestDeadlineMs, ids));
  if (response.status >= 300) throw refusal(response);
  if (accept !== undefined) {
    cli.out(`Accepted ${accept.join(', ')}: results no longer warn of these samples\n`);
    return 0;
  }
  const gaps = (response.json as { data: readonly GapView[] }).data;
  if (json === true) cli.out(`${JSON.stringify(response.json, undefined, 2)}\n`);
  else cli.out(gaps.length === 0 ? 'No gaps\n' : gaps.map(textOf).join('\n'));
  return gaps.some(({ lost }) => lost) ? 3 : 0;
}

function textOf({ id, cause, description, minTime, maxTime, shards, series }: GapView): string {
  const shown = series?.slice(0, seriesShownMax).map((labels) => String(Labels.fromRecord(labels))) ?? [];
  if (series !== null && series.length > shown.length) shown.push(`and ${series.length - shown.length} more`);
  const lines = [
    `${id}  ${description} [${cause}]`,
    `  Time:    ${gapTime({ fromMs: minTime, toMs: maxTime } as KnownGap)}`,
    ...(shards === null ? [] : [`  Shards:  ${formatShards(shards)}`]),
    ...(series === null ? [] : [`  Series:  ${shown.join(', ')}`]),
  ];
  return `${lines.join('\n')}\n`;
}
