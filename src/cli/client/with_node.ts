/** Runs a command's requests to a node, and turns a failure into a message and exit code 1. */
import { errorText } from '../../lib/base/index.ts';
import type { Cli } from '../command.ts';
import { type QueriedNodeValues, queriedNode } from '../options.ts';
import { ApiClient } from './api_client.ts';

export async function withNode(
  values: QueriedNodeValues,
  cli: Cli,
  work: (client: ApiClient) => Promise<void>,
): Promise<void> {
  let client: ApiClient | undefined;
  try {
    client = await ApiClient.open(queriedNode(values));
    await work(client);
  } catch (error) {
    cli.error(`torchring: ${errorText(error)}\n`);
    cli.setExitCode(1);
  } finally {
    await client?.close();
  }
}
