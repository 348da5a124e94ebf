/** The subcommands and options of `torchring check`. */
import { buffer } from 'node:stream/consumers';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseGoDuration } from '../../../lib/config/index.ts';
import { secretFileOption } from '../../client/signing_keys.ts';
import type { Cli } from '../../command.ts';
import {
  addNames,
  addNodeCommand,
  httpConfigOption,
  type QueriedNodeValues,
  queriedNode,
  urlOption,
} from '../../options.ts';
import { withCluster } from '../history/options.ts';
import { type CheckKind, type CheckOptions, runCheck, standardInput } from './check.ts';
import { checkDashboards } from './dashboards.ts';
import { checkDiscovery } from './discovery.ts';
import { lintNames } from './lint.ts';
import { checkMetrics, type MetricsOptions } from './metrics.ts';
import { previewPolicy } from './policy.ts';
import { warnOfPolicy } from './policy_warnings.ts';
import { checkProbe } from './probe.ts';

const checkDescriptions: Readonly<Record<CheckKind, string>> = {
  config: 'Check prometheus.yml files, and the rule files that they name',
  rules: 'Check rule files or PrometheusRule objects, by default from standard input',
  alertmanager: 'Check alertmanager.yml files',
  'web-config': 'Check web configuration files, with the certificates that they name',
  access: 'Check access files',
  policy: 'Check policy files',
};

const previewDescription =
  'Also show what retention and downsampling would remove from the cluster of this node.';

const lookbackOption = [
  '--query.lookback-delta <duration>',
  'The limit for --lint=too-long-scrape-interval; default: 5m.',
  durationMs,
] as const;

interface CheckValues
  extends Partial<QueriedNodeValues>,
    Pick<CheckOptions, 'lint' | 'lintFatal' | 'agent' | 'ignoreUnknownFields'> {
  readonly 'query.lookbackDelta'?: number;
  readonly syntaxOnly?: boolean;
  readonly compat: '3.5' | 'latest';
  readonly enableFeature: readonly string[];
}

export function register(program: Command, cli: Cli, run: typeof runCheck = runCheck): void {
  const check = program
    .command('check')
    .description('Validate configuration files; exits with 1 if one is invalid')
    .option(...lookbackOption);
  for (const kind of Object.keys(checkDescriptions) as CheckKind[]) {
    const command = check
      .command(kind)
      .description(checkDescriptions[kind])
      .argument(kind === 'rules' ? '[files...]' : '<files...>', 'files to check')
      .option('--syntax-only', 'Do not check files that the configuration refers to.')
      .addOption(
        new Option(
          '--compat <version>',
          'Accept only the fields of Prometheus 3.5, or all that a node accepts.',
        )
          .choices(['3.5', 'latest'])
          .default('latest'),
      )
      .addOption(
        new Option('--enable-feature <names>', 'Comma-separated feature flags that rules may use.')
          .argParser(addNames)
          .default([], 'none'),
      )
      .action(async (files: readonly string[], values: CheckValues) => {
        for (const name of values.lint ?? [])
          if (!['all', 'none', '', ...lintNames].includes(name))
            cli.out(`WARNING: unknown lint option: "${name}"\n`);
        const options = optionsOf({ ...check.opts(), ...values });
        const exitCode = await run(kind, files.length > 0 ? files : [standardInput], options, cli);
        cli.setExitCode(exitCode);
        if (kind === 'policy' && exitCode === 0)
          for (const file of files) await warnOfPolicy(file, values, cli);
        const { url } = values;
        if (exitCode !== 0 || url === undefined) return;
        await withCluster({ ...values, url }, cli, async (client, progress) => {
          for (const file of files) await previewPolicy(file, client, progress, cli);
          return true;
        });
      });
    if (kind === 'policy')
      command
        .option(urlOption[0], previewDescription)
        .option(...httpConfigOption)
        .option(...secretFileOption);
    if (kind === 'config')
      command.option('--agent', 'Check the configuration for agent mode.').option(...lookbackOption);
    if (kind === 'config' || kind === 'rules') addLintOptions(command);
  }
  addOtherChecks(check, cli);
}

function optionsOf(values: CheckValues): CheckOptions {
  return {
    syntaxOnly: values.syntaxOnly === true,
    compatibility: values.compat,
    enabledFeatures: values.enableFeature,
    agent: values.agent,
    ignoreUnknownFields: values.ignoreUnknownFields,
    lint: values.lint,
    lintFatal: values.lintFatal,
    lookbackDeltaMs: values['query.lookbackDelta'],
  };
}

function addLintOptions(command: Command): void {
  command
    .option(
      '--lint <checks>',
      `Comma-separated lint checks: all, none, ${lintNames.join(', ')}; default: duplicate-rules.`,
      (text) => text.split(','),
    )
    .option('--lint-fatal', 'Exit with 3 if a lint check fails.')
    .addOption(new Option('--no-lint-fatal').hideHelp())
    .option('--ignore-unknown-fields', 'Allow unknown fields in rule files.');
}

function addOtherChecks(check: Command, cli: Cli): void {
  check
    .command('metrics')
    .description('Lint the metrics on standard input; exits with 3 if one breaks a convention')
    .option('--extended', 'Also print the number of series of each metric.')
    .addOption(new Option('--lint <checks>', 'Lint checks to apply.').choices(['all', 'none']).default('all'))
    .action(async (options: MetricsOptions) =>
      cli.setExitCode(checkMetrics(await buffer(process.stdin), options, cli)),
    );
  for (const state of ['healthy', 'ready'])
    addNodeCommand(check, state, `Check that a node is ${state}`).action(async (values: QueriedNodeValues) =>
      cli.setExitCode(await checkProbe(`/-/${state}`, queriedNode(values), cli)),
    );
  check
    .command('dashboards')
    .description('List the features of Grafana dashboards that the UI does not show')
    .argument('<files...>', 'dashboard JSON files')
    .action(async (files: readonly string[]) => cli.setExitCode(await checkDashboards(files, cli)));
  check
    .command('service-discovery')
    .description("Run a job's service discovery, and print its targets before and after relabeling")
    .argument('<file>', 'prometheus.yml')
    .argument('<job>', 'name of the scrape job')
    .addOption(
      new Option('--timeout <duration>', 'Maximum time to wait for results.')
        .argParser(durationMs)
        .default(30_000, '30s'),
    )
    .action(async (file: string, job: string, { timeout }: { timeout: number }) => {
      cli.setExitCode(await checkDiscovery(file, job, timeout, cli));
    });
}

function durationMs(text: string): number {
  try {
    return parseGoDuration(text);
  } catch {
    throw new InvalidArgumentError('Expected a duration such as 30s.');
  }
}
