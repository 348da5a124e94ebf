/** Checks a local cluster's ports before it starts. Otherwise another cluster's responses would be taken for its own. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { errorText } from '../../../lib/base/index.ts';
import type { LocalNode } from './layout.ts';

/** Describes the first port that cannot be bound; undefined if all are free. */
export function portProblem(nodes: readonly LocalNode[]): Promise<string | undefined> {
  return bindProblem(nodes.flatMap((node) => [node.httpPort, node.alertmanagerPort, node.grpcPort]));
}

export async function bindProblem(ports: readonly number[]): Promise<string | undefined> {
  for (const port of ports) {
    try {
      const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
      await once(server, 'listening');
      await once(server.close(), 'close');
    } catch (error) {
      const isInUse = (error as NodeJS.ErrnoException).code === 'EADDRINUSE';
      const reason = isInUse ? 'is already in use' : `cannot be used (${errorText(error)})`;
      return `port ${port} ${reason}; choose other ports with --base-port`;
    }
  }
  return undefined;
}
