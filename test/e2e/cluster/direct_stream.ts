import assert from 'node:assert/strict';
import type { TestNode } from '../../harness/node.ts';
import { write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';

/** Worker streams open on first use, so this writes until the node has one, and once more over it. */
export async function writeOverDirectStream(node: TestNode): Promise<void> {
  const ledger = new Ledger();
  const writeOnce = async (): Promise<void> =>
    assert.equal(await write(node.url, ledger.next('sender', Date.now()).batch), 204);
  await node.waitFor('a worker stream', async () => {
    await writeOnce();
    return (await node.metric('torchring_worker_lines')) === 1;
  });
  await writeOnce();
}
