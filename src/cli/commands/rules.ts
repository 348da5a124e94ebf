/** The subcommands and options of `torchring rules`. */
import { type Command, Option } from 'commander';
import { errorText } from '../../lib/base/index.ts';
import { diskFiles } from '../../node/index.ts';
import { ApiClient } from '../api_client.ts';
import type { Cli } from '../command.ts';
import { parseTime, withCluster } from '../history_options.ts';
import { httpConfigOption, type QueriedNodeValues, queriedNode, urlOption, wholeNumber } from '../options.ts';
import { backfillRules } from '../rules/backfill.ts';
import { loadRules } from '../rules/load.ts';
import { type PreviewOptions, previewRules } from '../rules/preview.ts';
import type { ReplayedFile, RuleFile } from '../rules/requests.ts';

type Values = QueriedNodeValues & Omit<ReplayedFile, 'path' | 'text'> & PreviewOptions;

const timeFormats = 'an age such as 7d, a date, RFC 3339 or Unix seconds';

export function register(program: Command, cli: Cli): void {
  const parent = program
    .command('rules')
    .description('Preview, load and backfill rules on a running cluster');
  const subcommand = (name: string, description: string): Command =>
    parent
      .command(name)
      .description(description)
      .argument('<file>', 'a rule file')
      .option(...urlOption)
      .option(...httpConfigOption)
      .option('--tenant <name>', 'The tenant that the groups belong to.')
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
      withNode(path, values, cli, (client, file) => previewRules(client, { ...values, ...file }, cli)),
    );
  subcommand('load', 'Create or replace the groups of a file. Requires --web.enable-rules-api').action(
    (path: string, values: Values) =>
      withNode(path, values, cli, (client, file) => loadRules(client, file, cli)),
  );
  subcommand('backfill', "Fill in the history of a file's recording rules. Requires --web.enable-admin-api")
    .requiredOption('--since <time>', `The start: ${timeFormats}.`, parseTime)
    .addOption(time('--until <time>', 'The end. The inputs must have arrived by then.', '1m'))
    .action((path: string, values: Values) =>
      withCluster(values, cli, async (client, progress) =>
        backfillRules(
          { ...values, path, text: await diskFiles.readText(path) },
          { client, progress, out: cli.out },
        ),
      ),
    );
}

/** `work` resolves with the exit code. */
async function withNode(
  path: string,
  values: Values,
  cli: Cli,
  work: (client: ApiClient, file: RuleFile) => Promise<number>,
): Promise<void> {
  let client: ApiClient | undefined;
  try {
    const text = await diskFiles.readText(path);
    client = await ApiClient.open(queriedNode(values));
    cli.setExitCode(await work(client, { ...values, path, text }));
  } catch (error) {
    cli.error(`torchring: ${errorText(error)}\n`);
    cli.setExitCode(1);
  } finally {
    await client?.close();
  }
}
