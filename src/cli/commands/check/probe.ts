/** `torchring check healthy` and `check ready`. As in promtool, the verdict goes to standard error. */
import { errorText } from '../../../lib/base/index.ts';
import { ApiClient, type QueriedNode } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';

const deadlineMs = 5_000;

/** Resolves with the exit code. */
export async function checkProbe(path: string, node: QueriedNode, output: CliOutput): Promise<number> {
  try {
    const client = await ApiClient.open(node);
    const { status, line } = await client
      .request({ method: 'GET', path, deadlineMs })
      .finally(() => client.close());
    if (status !== 200) throw new Error(`${path} returned HTTP status ${status}: ${line}`);
    output.error(`  SUCCESS: ${line}\n`);
    return 0;
  } catch (error) {
    output.error(`  FAILED: ${errorText(error)}\n`);
    return 1;
  }
}
