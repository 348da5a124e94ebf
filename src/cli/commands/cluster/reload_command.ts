/** `torchring cluster reload`: reloads every node's configuration and reports on each. */
import type { Command } from 'commander';
import { errorText } from '../../../lib/base/index.ts';
import type { ReloadResult } from '../../../server/api/index.ts';
import { ApiClient, type QueriedNode } from '../../client/api_client.ts';
import type { Cli } from '../../command.ts';
import { addNodeCommand, type QueriedNodeValues, queriedNode } from '../../options.ts';

/** Longer than a node waits for its peers. */
const deadlineMs = 70_000;

async function reloadAll(node: QueriedNode): Promise<readonly ReloadResult[]> {
  const client = await ApiClient.open(node);
  try {
    const { status, json, line } = await client.ask('POST', 'cluster/reload', deadlineMs);
    const body = json as { data?: { nodes?: ReloadResult[] }; error?: string } | undefined;
    if (body?.data?.nodes !== undefined) return body.data.nodes;
    throw new Error(`${body?.error ?? line} (HTTP ${status})`);
  } finally {
    await client.close();
  }
}

function report(results: readonly ReloadResult[], isJson: boolean, cli: Cli): number {
  const width = Math.max(...results.map(({ node }) => node.length));
  const lines = results.map(({ node, status, error, configHash, policyHash, inForce }) => {
    const policy = policyHash === undefined ? '' : `, policy ${policyHash}`;
    const state = inForce === false ? '; its files are not in force' : '';
    return `${node.padEnd(width)}  ${status.padEnd(8)}  ${error ?? `configuration ${configHash}${policy}${state}`}`;
  });
  cli.out(`${isJson ? JSON.stringify({ nodes: results }, null, 2) : lines.join('\n')}\n`);
  const failed = results.filter(({ status }) => status !== 'reloaded').length;
  const compared = results.filter(({ role, status }) => role !== 'witness' && status === 'reloaded');
  const hashes = new Set(compared.map(({ configHash }) => configHash));
  const policies = new Set(compared.map(({ policyHash }) => policyHash));
  if (failed > 0) cli.error(`${failed} of ${results.length} nodes did not reload.\n`);
  // The hashes do not depend on secrets.
  const isDifferent =
    hashes.size > 1 || (policies.size <= 1 && compared.some(({ inForce }) => inForce === false));
  if (isDifferent)
    cli.error(
      'The nodes have different files, and a change takes effect only when more than half of them have it. ' +
        'Give all nodes the same files, and reload again.\n',
    );
  if (policies.size > 1)
    cli.error('The nodes have different policy files; a policy takes effect when more than half have it.\n');
  return failed > 0 || isDifferent || policies.size > 1 ? 1 : 0;
}

export function registerReload(cluster: Command, cli: Cli): void {
  addNodeCommand(
    cluster,
    'reload',
    'Reload the configuration on every node; exits with 1 unless all end up with the same one',
  )
    .option('--json', 'Print the API response as JSON.')
    .action(async (values: QueriedNodeValues & { json?: boolean }) => {
      try {
        cli.setExitCode(report(await reloadAll(queriedNode(values)), values.json === true, cli));
      } catch (error) {
        cli.error(`Failed to reload the cluster: ${errorText(error)}\n`);
        cli.setExitCode(1);
      }
    });
}
