/** `torchring alertmanager load`, `get` and `delete`: a team's Alertmanager configuration on a running cluster. */
import { mkdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Command } from 'commander';
import { diskFiles } from '../../node/index.ts';
import type { ApiClient, NodeRequest } from '../client/api_client.ts';
import { withNode } from '../client/with_node.ts';
import type { Cli } from '../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../options.ts';
import { ownerHeaders } from './rules/requests.ts';

interface Values extends QueriedNodeValues {
  readonly tenant?: string;
  readonly team?: string;
  readonly outputDir?: string;
}

interface Files {
  readonly alertmanager_config: string;
  readonly template_files: Readonly<Record<string, string>>;
}

interface Changed {
  readonly data: { readonly team: string };
}

export function registerTeamCommands(parent: Command, cli: Cli): void {
  const subcommand = (name: string, description: string): Command =>
    addNodeCommand(parent, name, description)
      .option('--tenant <name>', 'The tenant, sent as X-Scope-OrgID.')
      .option(
        '--team <id>',
        'The name of a team, or an ID such as user:shop or cluster:all; default: your own.',
      );
  subcommand('load', "Replace a team's receivers and routes. Requires --alertmanager.teams.enable")
    .argument('<file>', 'an alertmanager.yml')
    .argument('[templates...]', 'its template files')
    .action((path: string, templates: string[], values: Values) =>
      withNode(values, cli, async (client) => {
        const team = await load(client, values, path, templates);
        cli.out(`Loaded ${path} as the Alertmanager configuration of ${team}\n`);
      }),
    );
  subcommand('get', "Print a team's configuration, with placeholders for its secrets")
    .option('--output-dir <path>', 'Write its template files to this directory.')
    .action((values: Values) => withNode(values, cli, (client) => get(client, values, cli)));
  subcommand('delete', "Delete a team's receivers and routes").action((values: Values) =>
    withNode(values, cli, async (client) => {
      const { data } = await request<Changed>(client, values, 'DELETE');
      cli.out(`${data.team} now has no Alertmanager configuration\n`);
    }),
  );
}

async function request<T>(
  client: ApiClient,
  { tenant, team }: Values,
  method: NodeRequest['method'],
  files?: Files,
): Promise<T> {
  const { status, body } = await client.exchange({
    method,
    path: `/mimir/api/v1/alerts?${new URLSearchParams(team === undefined ? {} : { team })}`,
    deadlineMs: 30_000,
    headers: { ...ownerHeaders({ tenant }), accept: 'application/json' },
    ...(files && { body: JSON.stringify(files) }),
  });
  const text = String(body).trim();
  if (status < 300) return JSON.parse(text);
  if (status === 404 && text.includes('storage object'))
    throw new Error('the team has no Alertmanager configuration');
  throw new Error(status === 400 ? text : `HTTP ${status}: ${text}`);
}

async function load(
  client: ApiClient,
  values: Values,
  path: string,
  templatePaths: readonly string[],
): Promise<string> {
  const templates = new Map<string, string>();
  for (const one of templatePaths) {
    if (templates.has(basename(one))) throw new Error(`two template files are named ${basename(one)}`);
    templates.set(basename(one), await diskFiles.readText(one));
  }
  const files = {
    alertmanager_config: await diskFiles.readText(path),
    template_files: Object.fromEntries(templates),
  };
  const { data } = await request<Changed>(client, values, 'POST', files).catch((cause: Error) => {
    throw new Error(
      cause.message.replace(/^alertmanager_config(?=:)/gm, () => path),
      { cause },
    );
  });
  return data.team;
}

async function get(client: ApiClient, values: Values, cli: Cli): Promise<void> {
  const files = await request<Files>(client, values, 'GET');
  cli.out(files.alertmanager_config);
  const { outputDir } = values;
  if (outputDir !== undefined) await mkdir(outputDir, { recursive: true });
  for (const [name, text] of Object.entries(files.template_files)) {
    if (outputDir === undefined)
      cli.error(`The team also has the template file ${name}; --output-dir writes it\n`);
    else await writeFile(join(outputDir, basename(name)), text);
  }
}
