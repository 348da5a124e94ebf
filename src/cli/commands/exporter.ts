/** `torchring exporter node|blackbox|mysqld|kube-state`. */
import { type Command, Option } from 'commander';
import { errorText } from '../../lib/base/index.ts';
import { version } from '../../node/index.ts';
import { allFlags, exporters, type FlagSpec, runExporter } from '../../tools/exporters/index.ts';
import { type Cli, usageExitCode } from '../command.ts';

type Given = Map<string, boolean | string[]>;

function addFlag(command: Command, name: string, [initial, help]: FlagSpec, given: Given): void {
  if (typeof initial === 'boolean') {
    command
      .addOption(new Option(`--${name}`, help).hideHelp(help === ''))
      .addOption(new Option(`--no-${name}`).hideHelp())
      .on(`option:${name}`, () => given.set(name, true))
      .on(`option:no-${name}`, () => given.set(name, false));
    return;
  }
  const values: string[] = [];
  const description = initial.length === 0 ? help : `${help} Default: ${initial}`;
  command
    .addOption(new Option(`--${name} <value>`, description).hideHelp(help === ''))
    .on(`option:${name}`, (value: string) => {
      values.push(value);
      given.set(name, values);
    });
}

export function register(program: Command, cli: Cli): void {
  const parent = program
    .command('exporter')
    .description('Run a built-in exporter: node, blackbox, mysqld or kube-state')
    .helpCommand(false);
  for (const [name, { summary, load }] of Object.entries(exporters)) {
    const given: Given = new Map();
    const command = parent.command(name).description(summary);
    parent.hook('preSubcommand', async (_, chosen) => {
      if (chosen !== command) return;
      for (const [flag, spec] of Object.entries(allFlags(await load()))) addFlag(command, flag, spec, given);
    });
    command.action(async () => {
      try {
        await runExporter(await load(), given, version);
      } catch (error) {
        cli.error(`torchring: ${errorText(error)}\n`);
        cli.setExitCode(usageExitCode);
      }
    });
  }
}
