/** `torchring compare`: its options, output and exit codes. */
import { type Command, InvalidArgumentError } from 'commander';
import { errorText, systemClock } from '../../lib/base/index.ts';
import type { Matcher } from '../../lib/model/index.ts';
import { parseSelector } from '../../lib/promql/index.ts';
import {
  type CompareOptions,
  compareServers,
  hasDifferences,
  hasEvidence,
  type Inputs,
  readInputs,
  reportText,
} from '../../tools/compare/index.ts';
import { ApiClient } from '../client/api_client.ts';
import type { Cli } from '../command.ts';
import { httpConfigOption } from '../options.ts';
import { parseTime } from './history/options.ts';

interface CompareValues {
  readonly 'http.config.file'?: readonly string[];
  readonly start?: number;
  readonly end?: number;
  readonly exact?: boolean;
  readonly tolerance?: number;
  readonly series: boolean;
  readonly ignore?: readonly (readonly Matcher[])[];
  readonly var?: ReadonlyMap<string, readonly string[]>;
  readonly all?: boolean;
  readonly json?: boolean;
}

const exitFailed = 1;
const exitDifferent = 3;
const toleranceDefault = 0.05;

function percentage(text: string): number {
  const value = /^\d+(\.\d+)?%$/.test(text) ? Number.parseFloat(text) : Number.NaN;
  if (value < 100) return value / 100;
  throw new InvalidArgumentError('It must be a percentage below 100, such as 5%.');
}

function addSelector(text: string, before: CompareOptions['ignored'] = []): CompareOptions['ignored'] {
  try {
    return [...before, parseSelector(text)];
  } catch (error) {
    throw new InvalidArgumentError(
      `It must be a series selector, such as {job="prometheus"}: ${errorText(error)}`,
    );
  }
}

function addVariable(
  text: string,
  before: CompareOptions['variables'] = new Map(),
): CompareOptions['variables'] {
  const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError('It must be NAME=VALUE.');
  return new Map(before).set(name, [...(before.get(name) ?? []), value]);
}

async function run(
  urls: readonly string[],
  inputs: Inputs,
  values: CompareValues,
  cli: Cli,
): Promise<number> {
  const clients: ApiClient[] = [];
  const files = values['http.config.file'] ?? [];
  try {
    for (const [side, url] of urls.entries())
      clients.push(await ApiClient.open({ url, httpConfigFile: files[side] ?? files[0] }));
    const comparison = await compareServers({
      clients: clients as [ApiClient, ApiClient],
      inputs,
      startMs: values.start,
      endMs: values.end,
      isExact: values.exact === true,
      tolerance: values.exact ? 0 : (values.tolerance ?? toleranceDefault),
      comparesSeries: values.series,
      ignored: values.ignore ?? [],
      variables: values.var ?? new Map(),
      clock: systemClock,
      progress: (text) => cli.error(`${text}\n`),
    });
    cli.out(
      `${values.json ? JSON.stringify(comparison, null, 2) : reportText(comparison, values.all === true)}\n`,
    );
    if (hasDifferences(comparison)) return exitDifferent;
    return hasEvidence(comparison) ? 0 : exitFailed;
  } catch (error) {
    cli.error(`torchring: ${errorText(error)}\n`);
    return exitFailed;
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

function checkedInputs(paths: readonly string[], values: CompareValues, command: Command): Inputs {
  if (values.exact && values.end === undefined)
    command.error('--exact needs --end: a time up to which both servers hold the same samples');
  if (values.exact && values.tolerance !== undefined) command.error('--tolerance has no effect with --exact');
  if ((values['http.config.file']?.length ?? 0) > 2)
    command.error('--http.config.file can be given at most twice');
  try {
    return readInputs(paths);
  } catch (error) {
    return command.error(errorText(error));
  }
}

export function register(program: Command, cli: Cli): void {
  program
    .command('compare')
    .description(
      'Compare the targets, rules, alerts, series and query results of two servers; exits with 3 if they differ',
    )
    .argument('<url-a>', 'the server in use, such as Prometheus')
    .argument('<url-b>', 'the server that is to replace it')
    .argument(
      '[paths...]',
      'Grafana dashboards, rule files and directories; default: the rules that A has loaded',
    )
    .option(
      '--start <time>',
      'Start of the range, or an age such as 2h; default: 30m before the end.',
      parseTime,
    )
    .option('--end <time>', 'End of the range, or an age such as 2h; default: just before now.', parseTime)
    .option('--exact', 'Require equal samples and results, as for imported history. Needs --end.')
    .option(
      '--tolerance <percent>',
      'Allowed difference beyond what scrape offsets explain; default: 5%.',
      percentage,
    )
    .option(
      '--ignore <selector>',
      'Ignore the series, targets and alerts that match. Repeatable.',
      addSelector,
    )
    .option('--var <name=value>', 'Value of a dashboard variable. Repeatable.', addVariable)
    .option('--no-series', 'Skip the comparison of all series, which queries every metric.')
    .option(
      httpConfigOption[0],
      `${httpConfigOption[1]} Once for both servers, or twice for A and B.`,
      (file: string, before: readonly string[] = []) => [...before, file],
    )
    .option('--all', 'List every difference in full, and the values of dashboard variables.')
    .option('--json', 'Print the result as JSON.')
    .action(
      async (a: string, b: string, paths: readonly string[], values: CompareValues, command: Command) => {
        cli.setExitCode(await run([a, b], checkedInputs(paths, values, command), values, cli));
      },
    );
}
