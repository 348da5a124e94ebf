/** What the tests of `torchring import` run beside the servers. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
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

/** A proxy in front of `target()`, whose `onRequest` may delay a request. Resolves with its URL. */
export async function proxyTo(
  context: Cleanup,
  target: () => string,
  onRequest: (path: string, body: Buffer) => unknown,
): Promise<string> {
  const address = await serve(context, async (incoming, response) => {
    const { method, headers, url = '' } = incoming;
    const body = Buffer.concat(await incoming.toArray());
    await onRequest(url, body);
    request(target() + url, { method, headers }, (reply) =>
      reply
        .on('error', () => response.destroy())
        .pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    )
      .on('error', () => response.destroy())
      .end(body);
  });
  return `http://${address}`;
}
