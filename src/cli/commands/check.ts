/** The subcommands and options of `torchring check`. */
import { type Command, Option } from 'commander';
import { type CheckKind, runCheck } from '../check.ts';
import type { Cli } from '../command.ts';
import { addNames } from '../options.ts';

const checkDescriptions: Readonly<Record<CheckKind, string>> = {
  config: 'Check prometheus.yml files, and the rule files that they name',
  rules: 'Check rule files',
  alertmanager: 'Check alertmanager.yml files',
  'web-config': 'Check web configuration files, with the certificates that they name',
};

interface CheckValues {
  readonly syntaxOnly?: boolean;
  readonly compat: '3.5' | 'latest';
  readonly enableFeature: readonly string[];
}

export function register(program: Command, cli: Cli, run: typeof runCheck = runCheck): void {
  const check = program
    .command('check')
    .description('Check configuration files; exit code 1 when one is bad');
  for (const kind of Object.keys(checkDescriptions) as CheckKind[]) {
    check
      .command(kind)
      .description(checkDescriptions[kind])
      .argument('<files...>', 'files to check')
      .option('--syntax-only', 'Do not look at files that the configuration names.')
      .addOption(
        new Option(
          '--compat <version>',
          "Fields of which Prometheus are known: its 3.5 line's, or all of 3.x.",
        )
          .choices(['3.5', 'latest'])
          .default('3.5'),
      )
      .addOption(
        new Option('--enable-feature <names>', 'Features of Prometheus that rules may use, comma separated.')
          .argParser(addNames)
          .default([], 'none'),
      )
      .action(async (files: readonly string[], values: CheckValues) => {
        const options = {
          syntaxOnly: values.syntaxOnly === true,
          compatibility: values.compat,
          enabledFeatures: values.enableFeature,
        };
        cli.setExitCode(await run(kind, files, options, cli));
      });
  }
}
