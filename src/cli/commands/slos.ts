/** `torchring slos`: loads, lists, prints and deletes the service level objectives of a running cluster. */
import type { Command } from 'commander';
import { diskFiles, type ListedSlo } from '../../node/index.ts';
import type { ApiClient, NodeRequest } from '../client/api_client.ts';
import { withNode } from '../client/with_node.ts';
import type { Cli } from '../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../options.ts';
import { table } from './cluster/report.ts';
import { loadRules } from './rules/load.ts';
import { type Owner, ownerHeaders } from './rules/requests.ts';

type Values = QueriedNodeValues & Owner & { readonly namespace?: string; readonly json?: boolean };

/** Resolves with the body. */
async function send(
  client: ApiClient,
  owner: Owner,
  method: NodeRequest['method'],
  ...names: string[]
): Promise<string> {
  const { status, body } = await client.exchange({
    method,
    path: ['/api/v1/slos', ...names.map(encodeURIComponent)].join('/'),
    headers: { accept: 'application/yaml', ...ownerHeaders(owner) },
    deadlineMs: 30_000,
  });
  const text = String(body);
  if (status === 200) return text;
  throw new Error(`${text.startsWith('{"status"') ? JSON.parse(text).error : text.trim()} (HTTP ${status})`);
}

async function list(client: ApiClient, values: Values, cli: Cli): Promise<void> {
  const { data, warnings = [] }: { data: { slos: ListedSlo[] }; warnings?: string[] } = JSON.parse(
    await send(client, values, 'GET'),
  );
  const slos = data.slos.filter(({ team }) => team === (values.team ?? team));
  const rows = slos.map(({ namespace, id, source, team = '-', labels }) => [
    namespace,
    id,
    source,
    team,
    Object.entries(labels)
      .map((pair) => pair.join('='))
      .join(' ') || '-',
  ]);
  cli.out(
    `${values.json ? JSON.stringify(slos, undefined, 2) : table(['NAMESPACE', 'SLO', 'SOURCE', 'TEAM', 'LABELS'], rows)}\n`,
  );
  for (const warning of new Set([...warnings, ...slos.flatMap((slo) => slo.warnings)]))
    cli.error(`Warning: ${warning}\n`);
}

export function register(program: Command, cli: Cli): void {
  const parent = program
    .command('slos')
    .description('Load, list, print and delete SLOs on a running cluster');
  const subcommand = (name: string, description: string): Command =>
    addNodeCommand(parent, name, description)
      .option('--tenant <name>', 'The tenant that the SLOs belong to.')
      .option('--team <name>', 'The team of the access file; default: your own.');
  const ofOne = (name: string, description: string): Command =>
    subcommand(name, description)
      .argument('<namespace>', 'as "slos list" shows it')
      .argument('<slo>', 'SERVICE-NAME');

  subcommand(
    'load',
    'Create or replace the SLOs of a file, as "rules load" does. Requires --web.enable-rules-api',
  )
    .argument('<file>', 'a Sloth file, or PrometheusServiceLevel objects')
    .option('--namespace <name>', "Default: the file's name, or the object's namespace and name.")
    .action((path: string, values: Values) =>
      withNode(values, cli, async (client) =>
        cli.setExitCode(
          await loadRules(client, { ...values, path, text: await diskFiles.readText(path) }, cli),
        ),
      ),
    );
  subcommand('list', 'List the SLOs that you may see, and warn of their mistakes')
    .option('--json', 'Print the list as JSON.')
    .action((values: Values) => withNode(values, cli, (client) => list(client, values, cli)));
  ofOne('get', 'Print a loaded SLO as a Sloth file').action((namespace: string, id: string, values: Values) =>
    withNode(values, cli, async (client) => cli.out(await send(client, values, 'GET', namespace, id))),
  );
  ofOne('delete', 'Delete a loaded SLO with all its rules').action(
    (namespace: string, id: string, values: Values) =>
      withNode(values, cli, async (client) => {
        await send(client, values, 'DELETE', namespace, id);
        cli.out(`Deleted SLO "${id}" in namespace "${namespace}"\n`);
      }),
  );
}
