/** `torchring access`. */
import { type Command, Option } from 'commander';
import { newToken, sha256 } from '../../server/access/index.ts';
import { roles } from '../../server/api/index.ts';
import type { Cli } from '../command.ts';

export function register(program: Command, cli: Cli): void {
  program
    .command('access')
    .description('Manage the users of --web.access.file')
    .command('token')
    .description('Print a new token, and its entry for the access file')
    .argument('<name>', 'name of the user')
    .addOption(new Option('--role <role>', 'Role in the entry.').choices(roles).default('viewer'))
    .action((name: string, { role }: { role: string }) => {
      const token = newToken();
      const shownName = /^[a-zA-Z][\w.@-]*$/.test(name) && name !== 'null' ? name : JSON.stringify(name);
      cli.out(`Token (shown only once): ${token}\n\n`);
      cli.out('Add this entry under "users:" in the access file, and reload the nodes:\n\n');
      cli.out(`  - {name: ${shownName}, token_sha256: "${sha256(token)}", role: ${role}}\n`);
    });
}
