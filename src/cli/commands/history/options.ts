/** What `torchring import` and `torchring export` share: the options that select samples, and the session with the cluster. */
import { type Command, InvalidArgumentError } from 'commander';
import { Progress } from '../../../bulk/migrate/index.ts';
import { errorText, systemClock } from '../../../lib/base/index.ts';
import { parseDuration, parseTimestamp } from '../../../lib/model/index.ts';
import { parseSelector } from '../../../lib/promql/index.ts';
import type { TransferClient } from '../../../storage/transfer/index.ts';
import { secretFileOption } from '../../client/signing_keys.ts';
import { openTransfer } from '../../client/transfer_client.ts';
import type { Cli } from '../../command.ts';
import { httpConfigOption, type QueriedNodeValues, queriedNode, urlOption } from '../../options.ts';

/** 3000-01-01. A later time is almost certainly in milliseconds. */
const timeMaxMs = 32_503_680_000_000;

export interface SelectionValues extends QueriedNodeValues {
  readonly match?: readonly string[];
  readonly start?: number;
  readonly end?: number;
}

export function addSelectionOptions(command: Command): Command {
  const [flags, , url] = urlOption;
  return command
    .option(flags, 'HTTP address of any node, or several separated by commas.', url)
    .option(...httpConfigOption)
    .option(...secretFileOption)
    .option('--match <selector>', 'Only series that match this selector; repeatable.', addSelector)
    .option(
      '--start <time>',
      'Only samples from this time on: RFC 3339, a date, Unix seconds, or an age such as 30d.',
      parseTime,
    )
    .option('--end <time>', 'Only samples up to this time, inclusive.', parseTime)
    .hook('preAction', (parsed) => {
      const { minMs, maxMs } = selectionOf(parsed.opts<SelectionValues>()).range;
      if (minMs > maxMs) parsed.error('--start is after --end');
    });
}

export function selectionOf({ match = [], start = -Infinity, end = Infinity }: SelectionValues): {
  readonly selectors: readonly string[];
  readonly range: { readonly minMs: number; readonly maxMs: number };
} {
  return { selectors: match, range: { minMs: start, maxMs: end } };
}

/** Sets the exit code to 1 if `work` rejects or resolves with false. */
export async function withCluster(
  values: QueriedNodeValues,
  cli: Cli,
  work: (client: TransferClient, progress: Progress) => Promise<boolean>,
): Promise<void> {
  const progress = new Progress(cli.error, systemClock, process.stderr.isTTY === true);
  let client: TransferClient | undefined;
  try {
    client = await openTransfer(queriedNode(values), (reason) => progress.say(`Retrying: ${reason}`));
    if (!(await work(client, progress))) cli.setExitCode(1);
  } catch (error) {
    progress.say(`torchring: ${errorText(error)}`);
    cli.setExitCode(1);
  } finally {
    await client?.close();
  }
}

function addSelector(text: string, before: readonly string[] = []): readonly string[] {
  try {
    parseSelector(text);
  } catch (error) {
    throw new InvalidArgumentError(errorText(error));
  }
  return [...before, text];
}

export function parseTime(given: string): number {
  if (given === 'now') return Math.floor(systemClock.nowMs());
  const text = given.replace(/^now(?=-\d+[a-df-z])/, '');
  let timeMs: number;
  try {
    timeMs =
      /^-?\d+[a-z]/.test(text) && !/^\d+e\d/.test(text)
        ? systemClock.nowMs() - parseDuration(text.replace(/^-/, ''))
        : parseTimestamp(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00Z` : text);
  } catch {
    throw new InvalidArgumentError(
      'It must be like 2026-01-31T12:00:00Z, 2026-01-31, 1769860800, now, now-5m or 30d.',
    );
  }
  if (timeMs > timeMaxMs) throw new InvalidArgumentError('Unix time must be in seconds, not milliseconds.');
  return timeMs;
}
