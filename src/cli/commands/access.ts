/** `torchring access`. */
import { type Command, Option } from 'commander';
import { newToken, sha256 } from '../../server/access/index.ts';
import { roles } from '../../server/api/index.ts';
import type { OwnerSummary } from '../../storage/documents/index.ts';
import type { ApiClient } from '../client/api_client.ts';
import { withNode } from '../client/with_node.ts';
import type { Cli } from '../command.ts';
import { addNodeCommand, type QueriedNodeValues } from '../options.ts';

const deadlineMs = 120_000;

async function request<Data>(client: ApiClient, path: string, form?: Record<string, string>): Promise<Data> {
  const { status, json, line } = await client.ask(
    form ? 'POST' : 'GET',
    path,
    deadlineMs,
    form && new URLSearchParams(form),
  );
  const { data, error = line } = (json ?? {}) as { data?: Data; error?: string };
  if (status !== 200 || data === undefined) throw new Error(`${error} (HTTP ${status})`);
  return data;
}

function registerOwnerCommands(parent: Command, cli: Cli): void {
  const change = (
    values: QueriedNodeValues,
    path: string,
    form: Record<string, string>,
    done: string,
  ): Promise<void> =>
    withNode(values, cli, async (client) => {
      for (const name of await request<string[]>(client, path, form)) cli.out(`${done} ${name}\n`);
    });
  addNodeCommand(parent, 'owners', 'List the rule groups, receivers and dashboards of each owner').action(
    (values: QueriedNodeValues) =>
      withNode(values, cli, async (client) => {
        const owners = await request<OwnerSummary[]>(client, 'owners');
        if (owners.length === 0) cli.error('No team, tenant or restricted editor has stored anything.\n');
        for (const { id, selectors, isOrphaned, documents } of owners)
          cli.out(`${id}  ${selectors}${isOrphaned ? '  (no editor)' : ''}\n  ${documents.join('\n  ')}\n`);
      }),
  );
  addNodeCommand(
    parent,
    'transfer',
    'Hand all that an owner has stored to a team, whose selectors then apply',
  )
    .argument('<owner>', 'as "access owners" shows it')
    .argument('<team>', "a team's name, or an editor as user:NAME or group:NAME")
    .action((owner: string, to: string, values: QueriedNodeValues) =>
      change(values, 'owners/transfer', { owner, to }, `Transferred to ${to}:`),
    );
  addNodeCommand(parent, 'delete', 'Delete all that an owner without an editor has stored')
    .argument('<owner>', 'as "access owners" shows it')
    .action((owner: string, values: QueriedNodeValues) =>
      change(values, 'owners/delete', { owner }, 'Deleted'),
    );
}

export function register(program: Command, cli: Cli): void {
  const parent = program
    .command('access')
    .description('Manage the users of --web.access.file, and what they have stored');
  parent
    .command('token')
    .description('Print a new token, and its entry for the access file')
    .argument('<name>', 'name of the user')
    .addOption(new Option('--role <role>', 'Role in the entry.').choices(roles).default('viewer'))
    .option('--team <name>', 'Team in the entry. Repeatable.', (one, all: string[] = []) => [...all, one])
    .action((name: string, { role, team }: { role: string; team?: string[] }) => {
      const token = newToken();
      const shownName = /^[a-zA-Z][\w.@-]*$/.test(name) && name !== 'null' ? name : JSON.stringify(name);
      cli.out(`Token (shown only once): ${token}\n\n`);
      cli.out('Add this entry under "users:" in the access file, and reload the nodes:\n\n');
      cli.out(
        `  - {name: ${shownName}, token_sha256: "${sha256(token)}", role: ${role}${team ? `, teams: ${JSON.stringify(team)}` : ''}}\n`,
      );
    });
  registerOwnerCommands(parent, cli);
}
