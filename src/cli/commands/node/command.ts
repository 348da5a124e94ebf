/** `torchring node`: its options come from the flag table. */

import { accessSync, constants, statSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { type Command, Option } from 'commander';
import {
  type EarlyWorkers,
  type FlagSpec,
  flagTable,
  flagText,
  type GivenFlags,
  ignoredFlags,
  type NodeFlags,
  resolveNodeFlags,
  workerCount,
} from '../../../node/index.ts';
import type { Cli } from '../../command.ts';
import { addVersionOption } from '../version.ts';

export function register(program: Command, cli: Cli, run: typeof start = start): void {
  const node = program
    .command('node')
    .description('Run a node, alone or as part of a cluster')
    .addHelpText('before', examples)
    .addHelpText('after', nodeNotes);
  for (const [key, spec] of Object.entries(flagTable) as [keyof NodeFlags, FlagSpec<unknown>][]) {
    const initial = spec.value === undefined ? '' : flagText(key, spec.initial as NodeFlags[typeof key]);
    const shown = initial === '' || initial === '0' ? spec.help : `${spec.help} Default: ${initial}.`;
    addFlag(node, spec.name, spec.value, shown, `${spec.group}:`, spec.repeatable === true);
  }
  for (const [name, isSwitch] of Object.entries(ignoredFlags)) {
    addFlag(node, name, isSwitch ? undefined : 'value', '', '', false, true);
  }
  addVersionOption(node, cli);
  node.action(async (_options: unknown, command: Command) =>
    cli.setExitCode(await run(givenFlags(command), cli.workers)),
  );
}

async function start(given: GivenFlags, workers: EarlyWorkers): Promise<number> {
  const flags = resolveNodeFlags(given, process.env, isReadable);
  workers.start(workerCount(flags.workers, flags.clusterRole));
  // A witness computes little, so it is tuned for size.
  if (flags.clusterRole === 'witness') setFlagsFromString('--optimize-for-size');
  const { runNode } = await import('./node.ts');
  return await runNode(flags, workers);
}

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

const examples = `One machine:
  torchring node --config.file=prometheus.yml --alertmanager.config.file=alertmanager.yml

Three machines, each with the same files and this command:
  torchring node --config.file=prometheus.yml --alertmanager.config.file=alertmanager.yml \\
    --cluster.expect=3 --cluster.join=host-a --cluster.join=host-b --cluster.join=host-c \\
    --cluster.secret-file=secret

The flags that most clusters need:
  --config.file               What to scrape, and the rule files
  --alertmanager.config.file  Who is notified
  --storage.tsdb.path         The data directory
  --web.external-url          The address that notifications link to
  --cluster.expect            The number of nodes that the first start waits for
  --cluster.join              The other nodes; a node may list itself too
  --cluster.secret-file       A shared secret: openssl rand -hex 32 > secret

"torchring local --scrape=HOST:PORT --notify=URL" writes both files for you.
`;

const nodeNotes =
  '\nEvery flag has an environment variable, such as TORCHRING_CLUSTER_JOIN for --cluster.join; separate values with\ncommas. The command line takes precedence. Other Prometheus flags are accepted and have no effect.\n';

function addFlag(
  command: Command,
  name: string,
  value: string | undefined,
  help: string,
  group: string,
  repeatable: boolean,
  hidden = false,
): void {
  const option = new Option(value === undefined ? `--${name}` : `--${name} <${value}>`, help);
  if (value !== undefined) {
    // Texts are kept as they are; the table turns them into values, whether from here or the environment.
    option.argParser((text: string, before: readonly string[] | undefined) =>
      repeatable ? [...(before ?? []), text] : [text],
    );
  }
  if (group !== '') option.helpGroup(group);
  command.addOption(hidden ? option.hideHelp() : option);
  if (value === undefined) command.addOption(new Option(`--no-${name}`, help).hideHelp());
}

function givenFlags(command: Command): GivenFlags {
  const values = command.opts<Record<string, unknown>>();
  const given = new Map<string, readonly string[]>();
  for (const option of command.options) {
    if (option.negate) continue;
    const value = values[option.attributeName()];
    if (command.getOptionValueSource(option.attributeName()) !== 'cli') continue;
    const texts = Array.isArray(value) ? value.map(String) : [String(value)];
    given.set((option.long ?? '').slice(2), texts);
  }
  return given;
}
