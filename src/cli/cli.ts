/** Parses the command line and runs one command. Only that command's code is loaded. */
import { CommanderError } from 'commander';
import { errorText } from '../lib/base/index.ts';
import { EarlyWorkers, FlagError, normalizeArguments } from '../node/index.ts';
import { type CliOutput, type CommandModule, usageExitCode } from './command.ts';
import { withAlertmanagerAdvice } from './commands/node/alertmanager_flags.ts';
import { addVersionOption } from './commands/version.ts';
import { SuggestingCommand } from './suggesting_command.ts';

export type Commands = Readonly<Record<string, () => Promise<CommandModule>>>;

/** In the order of the help text. */
const allCommands: Commands = {
  node: () => import('./commands/node/command.ts'),
  local: () => import('./commands/local/command.ts'),
  status: () => import('./commands/status.ts'),
  check: () => import('./commands/check/command.ts'),
  test: () => import('./commands/test_rules.ts'),
  rules: () => import('./commands/rules/command.ts'),
  slos: () => import('./commands/slos.ts'),
  alertmanager: () => import('./commands/alertmanager.ts'),
  dashboards: () => import('./commands/dashboards.ts'),
  query: () => import('./commands/query/command.ts'),
  cluster: () => import('./commands/cluster/command.ts'),
  access: () => import('./commands/access.ts'),
  compare: () => import('./commands/compare.ts'),
  stack: () => import('./commands/stack/command.ts'),
  import: () => import('./commands/history/import_command.ts'),
  export: () => import('./commands/history/export_command.ts'),
  backup: () => import('./commands/backup/command.ts'),
  restore: () => import('./commands/backup/restore_command.ts'),
  exporter: () => import('./commands/exporter.ts'),
  version: () => import('./commands/version.ts'),
};

interface CliOptions extends CliOutput {
  readonly workers?: EarlyWorkers;
  readonly commands?: Commands;
}

/** Runs the command in `words` (without the program name) and resolves with the exit code. */
export async function runCli(words: readonly string[], options: CliOptions): Promise<number> {
  const { workers = new EarlyWorkers(), commands = allCommands, ...output } = options;
  let exitCode = 0;
  const setExitCode = (code: number): void => {
    exitCode = code;
  };
  let usage = '';
  const program = new SuggestingCommand('torchring')
    .description('Prometheus as a cluster: scrape, store, query and page from N equal nodes')
    .exitOverride()
    .configureOutput({
      writeOut: output.out,
      writeErr: (text) => {
        usage += text;
      },
      outputError: () => {},
    });
  addVersionOption(program, output);
  // Help, and the suggestion for a misspelled command, need all commands.
  const isKnown = Object.hasOwn(commands, words[0] ?? '');
  for (const [name, load] of Object.entries(commands)) {
    if (!isKnown || name === words[0]) (await load()).register(program, { ...output, workers, setExitCode });
  }
  try {
    await program.parseAsync(normalizeArguments(words), { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return explain(error, usage, output);
    if (!(error instanceof FlagError)) throw error;
    output.error(`torchring: ${errorText(error)}\n`);
    return usageExitCode;
  }
}

function explain(error: CommanderError, usage: string, output: CliOutput): number {
  if (error.exitCode === 0) return 0;
  if (error.code === 'commander.help') {
    output.error(usage);
    return usageExitCode;
  }
  const line = error.message.replaceAll(/\s*\n\s*/g, ' ').replace(/^error: /, '');
  output.error(`torchring: ${withAlertmanagerAdvice(line)}\n`);
  return usageExitCode;
}
