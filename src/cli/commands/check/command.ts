/** The subcommands and options of `torchring check`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseGoDuration } from '../../../lib/config/index.ts';
import type { Cli } from '../../command.ts';
import { addNames, httpConfigOption, type QueriedNodeValues, urlOption } from '../../options.ts';
import { withCluster } from '../history/options.ts';
import { type CheckKind, runCheck } from './check.ts';
import { checkDashboards } from './dashboards.ts';
import { checkDiscovery } from './discovery.ts';
import { previewPolicy } from './policy.ts';
import { warnOfPolicy } from './policy_warnings.ts';

const checkDescriptions: Readonly<Record<CheckKind, string>> = {
  config: 'Check prometheus.yml files, and the rule files that they name',
  rules: 'Check rule files or PrometheusRule objects',
  alertmanager: 'Check alertmanager.yml files',
  'web-config': 'Check web configuration files, with the certificates that they name',
  access: 'Check access files',
  policy: 'Check policy files',
};

const previewDescription =
  'Also show what retention and downsampling would remove from the cluster of this node. Requires --web.enable-admin-api.';

interface CheckValues extends Partial<QueriedNodeValues> {
  readonly syntaxOnly?: boolean;
  readonly compat: '3.5' | 'latest';
  readonly enableFeature: readonly string[];
}

export function register(program: Command, cli: Cli, run: typeof runCheck = runCheck): void {
  const check = program
    .command('check')
    .description('Validate configuration files; exits with 1 if one is invalid');
  for (const kind of Object.keys(checkDescriptions) as CheckKind[]) {
    const command = check
      .command(kind)
      .description(checkDescriptions[kind])
      .argument('<files...>', 'files to check')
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
        const options = {
          syntaxOnly: values.syntaxOnly === true,
          compatibility: values.compat,
          enabledFeatures: values.enableFeature,
        };
        const exitCode = await run(kind, files, options, cli);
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
    if (kind === 'policy') command.option(urlOption[0], previewDescription).option(...httpConfigOption);
  }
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
        .argParser(timeoutMs)
        .default(30_000, '30s'),
    )
    .action(async (file: string, job: string, { timeout }: { timeout: number }) => {
      cli.setExitCode(await checkDiscovery(file, job, timeout, cli));
    });
}

function timeoutMs(text: string): number {
  try {
    return parseGoDuration(text);
  } catch {
    throw new InvalidArgumentError('Expected a duration such as 30s.');
  }
}
