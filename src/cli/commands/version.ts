/** `torchring version` and `--version`. */
import { type Command, CommanderError, Option } from 'commander';
import { version } from '../../node/index.ts';
import type { Cli, CliOutput } from '../command.ts';

const versionText = `torchring ${version} (node ${process.version})\n`;

export function register(program: Command, cli: Cli): void {
  program
    .command('version')
    .description('Print the version')
    .action(() => cli.out(versionText));
}

export function addVersionOption(command: Command, output: CliOutput): void {
  command.addOption(new Option('--version', 'print the version').hideHelp());
  command.on('option:version', () => {
    output.out(versionText);
    throw new CommanderError(0, 'commander.version', '');
  });
}
