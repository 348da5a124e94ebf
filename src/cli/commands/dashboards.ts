/** `torchring dashboards`: loads, lists, exports and deletes the dashboards of a running cluster. */
import { readFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { errorText } from '../../lib/base/index.ts';
import type { CatalogEntry } from '../../server/web/index.ts';
import { jsonBytesMax, type OwnerView, type SavedDashboard } from '../../services/dashboards/index.ts';
import type { ApiClient, NodeRequest } from '../client/api_client.ts';
import { withNode } from '../client/with_node.ts';
import type { Cli } from '../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../options.ts';
import { table } from './cluster/report.ts';
import { type Owner, ownerHeaders } from './rules/requests.ts';

type Values = QueriedNodeValues & Owner & { folder?: string; json?: boolean };
/** Resolves with the response's `data`. The path is below `/api/v1/dashboards`. */
type Send = <Data>(request: Pick<NodeRequest, 'method' | 'path' | 'body'>) => Promise<Data>;

const deadlineMs = 40_000;

function sender(client: ApiClient, owner: Owner, cli: Cli): Send {
  return async (request) => {
    const headers = { ...(request.body && { 'content-type': 'application/json' }), ...ownerHeaders(owner) };
    const path = `/api/v1/dashboards${request.path}`;
    const { status, json, line } = await client.request({ ...request, path, headers, deadlineMs });
    const {
      data,
      error = line,
      warnings = [],
    } = (json ?? {}) as { data?: unknown; error?: string; warnings?: string[] };
    if (status !== 200 || data === undefined) throw new Error(`${error} (HTTP ${status})`);
    for (const warning of warnings) cli.error(`Warning: ${warning}\n`);
    return data as never;
  };
}

function pathOf(uid: string): string {
  if (!/^[\w-]+$/.test(uid)) throw new Error(`"${uid}" is not a UID; see "torchring dashboards list"`);
  return `/${uid}`;
}

/** A file that fails does not stop the others. */
async function load(
  send: Send,
  files: readonly string[],
  { folder, tenant }: Values,
  cli: Cli,
): Promise<void> {
  const path = folder === undefined ? '' : `?${new URLSearchParams({ folder })}`;
  const fileByUid = new Map<string, string>();
  for (const file of files) {
    try {
      const body = await readFile(file);
      // The node would close the connection while the file is still being sent.
      if (body.length > jsonBytesMax) throw new Error(`it is larger than ${jsonBytesMax >> 20} MiB`);
      const { uid, title, owner, replaced } = await send<SavedDashboard>({ method: 'POST', path, body });
      cli.out(
        `${replaced ? 'Replaced' : 'Saved'} dashboard "${title}"${owner && ` of ${owner}`} at /d/${uid}\n`,
      );
      if (tenant && !owner.endsWith(`tenant ${tenant}`))
        cli.error('Warning: --tenant was ignored, because the policy file has no tenants section\n');
      if (fileByUid.has(uid))
        cli.error(`Warning: ${file} has the same UID as ${fileByUid.get(uid)}, and replaced it\n`);
      fileByUid.set(uid, file);
    } catch (error) {
      cli.error(`torchring: Failed to save ${file}: ${errorText(error)}\n`);
      cli.setExitCode(1);
    }
  }
}

async function list(send: Send, { json }: Values, cli: Cli): Promise<void> {
  type Catalog = { dashboards: (CatalogEntry & { stored?: OwnerView })[]; problems: string[] };
  const { dashboards, problems } = await send<Catalog>({ method: 'GET', path: '' });
  const rows = dashboards.map(({ uid, title, folder, builtIn, stored }) => {
    const source = builtIn ? 'built-in' : 'file';
    return [uid, title, folder || '-', stored ? 'saved' : source, stored?.owner || '-'];
  });
  cli.out(
    `${json ? JSON.stringify(dashboards, undefined, 2) : table(['UID', 'TITLE', 'FOLDER', 'SOURCE', 'OWNER'], rows)}\n`,
  );
  for (const problem of problems) cli.error(`Warning: ${problem}\n`);
}

export function register(program: Command, cli: Cli): void {
  const parent = program
    .command('dashboards')
    .description('Load, list, export and delete Grafana dashboards on a running cluster');
  const subcommand = (name: string, description: string): Command =>
    addNodeCommand(parent, name, description)
      .option('--tenant <name>', 'The tenant that the dashboards belong to.')
      .option('--team <name>', 'The team of the access file; default: your own.');
  const run = (values: Values, work: (send: Send) => Promise<void>): Promise<void> =>
    withNode(values, cli, (client) => work(sender(client, values, cli)));

  subcommand('load', 'Create or replace dashboards. Requires --web.enable-dashboards-api')
    .argument('<files...>', "Grafana's JSON")
    .option('--folder <name>', 'The folder in the list; default: none, or that of the replaced dashboard.')
    .action((files: string[], values: Values) => run(values, (send) => load(send, files, values, cli)));
  subcommand('list', 'List the dashboards that you may see')
    .option('--json', 'Print the list as JSON.')
    .action((values: Values) => run(values, (send) => list(send, values, cli)));
  subcommand('get', "Print a dashboard as Grafana's JSON")
    .argument('<uid>', 'as "dashboards list" shows it')
    .action((uid: string, values: Values) =>
      run(values, async (send) => {
        cli.out(`${JSON.stringify(await send({ method: 'GET', path: pathOf(uid) }), undefined, 2)}\n`);
      }),
    );
  subcommand('delete', 'Delete a saved dashboard')
    .argument('<uid>', 'as "dashboards list" shows it')
    .action((uid: string, values: Values) =>
      run(values, async (send) => {
        const { title } = await send<{ title: string }>({ method: 'DELETE', path: pathOf(uid) });
        cli.out(`Deleted dashboard "${title}"\n`);
      }),
    );
}
