/** The subcommands and options of `torchring rules`. */
import { type Command, Option } from 'commander';
import { diskFiles } from '../../../node/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import { secretFileOption } from '../../client/signing_keys.ts';
import { withNode } from '../../client/with_node.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues, wholeNumber } from '../../options.ts';
import { parseTime, withCluster } from '../history/options.ts';
import { backfillRules } from './backfill.ts';
import { loadRules } from './load.ts';
import { type PreviewOptions, previewRules } from './preview.ts';
import type { ReplayedFile, RuleFile } from './requests.ts';
import { deleteRules, getRules, listRules } from './stored.ts';

type Values = QueriedNodeValues & Omit<ReplayedFile, 'path' | 'text'> & PreviewOptions;

const timeFormats = 'an age such as 7d, a date, RFC 3339 or Unix seconds';

export function register(program: Command, cli: Cli): void {
  const parent = program
    .command('rules')
    .description('Preview, load, list, delete and backfill rules on a running cluster');
  const subcommand = (name: string, description: string): Command =>
    addSubcommand(parent, name, description)
      .argument(
        '<file>',
        'a rule file, a Sloth file with SLOs, or PrometheusRule or PrometheusServiceLevel objects',
      )
      .option(
        '--namespace <name>',
        "The groups' namespace; default: the file's namespace field, or its name.",
      )
      .hook('preAction', (parsed) => {
        const { since, until } = parsed.opts<Values>();
        if (since > until) parsed.error('--since is after --until');
      });
  const time = (flags: string, help: string, initial: string): Option =>
    new Option(flags, help).argParser(parseTime).default(parseTime(initial), initial);

  subcommand('preview', 'Show when the alerts of a file would have fired, and who would have been notified')
    .addOption(time('--since <time>', `The start: ${timeFormats}.`, '7d'))
    .addOption(time('--until <time>', 'The end.', '0s'))
    .option(
      '--max-notifications <n>',
      'Exit with 3 if there are more notifications of firing alerts.',
      wholeNumber(0, 1e9),
    )
    .option('--json', 'Print the whole result as JSON.')
    .action((path: string, values: Values) =>
      withFile(path, values, cli, (client, file) => previewRules(client, { ...values, ...file }, cli)),
    );
  subcommand('load', 'Create or replace the groups of a file. Requires --web.enable-rules-api').action(
    (path: string, values: Values) =>
      withFile(path, values, cli, (client, file) => loadRules(client, file, cli)),
  );
  registerStored(parent, cli);
  subcommand('backfill', "Fill in the history of a file's recording rules")
    .option(...secretFileOption)
    .requiredOption('--since <time>', `The start: ${timeFormats}.`, parseTime)
    .addOption(
      new Option('--until <time>', 'The end. The inputs must have arrived by then.')
        .argParser(parseTime)
        .default(Infinity, 'the present'),
    )
    .action((path: string, values: Values) =>
      withCluster(values, cli, async (client, progress) =>
        backfillRules(
          { ...values, path, text: await diskFiles.readText(path) },
          { client, progress, out: cli.out },
        ),
      ),
    );
}

function addSubcommand(parent: Command, name: string, description: string): Command {
  return addNodeCommand(parent, name, description)
    .option('--tenant <name>', 'The tenant that the groups belong to.')
    .option('--team <name>', 'The team of the access file; default: your own.');
}

function registerStored(parent: Command, cli: Cli): void {
  type Name = string | undefined;
  type StoredValues = QueriedNodeValues & { tenant?: string; json?: boolean; position?: number };
  addSubcommand(parent, 'list', 'List the rules that were loaded through the rules API')
    .argument('[namespace]', 'default: all')
    .option('--json', 'Print the whole groups as JSON.')
    .action((namespace: Name, values: StoredValues) =>
      withNode(values, cli, (client) => listRules(client, { ...values, namespace }, cli)),
    );
  addSubcommand(parent, 'get', 'Print loaded groups as a rule file')
    .argument('<namespace>', 'as "rules list" shows it')
    .argument('[group]', 'default: all of the namespace')
    .action((namespace: string, group: Name, values: StoredValues) =>
      withNode(values, cli, (client) => getRules(client, { ...values, namespace, group }, cli)),
    );
  addSubcommand(parent, 'delete', 'Delete a loaded group, or one of its rules')
    .argument('<namespace>', 'as "rules list" shows it')
    .argument('<group>', 'the name of the group')
    .argument('[rule]', 'the name of an alert or a recorded metric; default: the whole group')
    .option(
      '--position <n>',
      'Which of several rules with that name, as "rules list" shows.',
      wholeNumber(1, 1e6),
    )
    .hook('preAction', (parsed) => {
      if (parsed.opts<StoredValues>().position !== undefined && parsed.args.length < 3)
        parsed.error("--position needs the rule's name");
    })
    .action((namespace: string, group: string, rule: Name, values: StoredValues) =>
      withNode(values, cli, (client) => deleteRules(client, { ...values, namespace, group, rule }, cli)),
    );
}

/** `work` resolves with the exit code. */
function withFile(
  path: string,
  values: Values,
  cli: Cli,
  work: (client: ApiClient, file: RuleFile) => Promise<number>,
): Promise<void> {
  return withNode(values, cli, async (client) =>
    cli.setExitCode(await work(client, { ...values, path, text: await diskFiles.readText(path) })),
  );
}
