/** What the tests of `torchring import` run beside the servers. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { currentProgram } from '../../harness/node.ts';
import type { Cleanup } from '../../harness/nodes.ts';

/** Runs the command line, with the progress of imports in `stateHome`. */
export function torchring(
  stateHome: string,
  ...words: string[]
): Promise<{ code: unknown; out: string; error: string }> {
  return new Promise((resolve) => {
    const env = { ...process.env, XDG_STATE_HOME: stateHome };
    execFile(process.execPath, [currentProgram, ...words], { env }, (failure, out, error) =>
      resolve({ code: failure?.code ?? 0, out, error }),
    );
  });
}

/** Resolves with its host and port. */
export async function serve(context: Cleanup, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
