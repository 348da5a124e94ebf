/** A loopback API server that lists fixed objects, and a kubeconfig file for it. */
import { writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';

export interface FakeApi {
  readonly kubeconfig: string;
  /** Plurals for which the server returns 403. */
  readonly forbidden: Set<string>;
  /** Sends an event to the open watches of a resource. Returns whether there is one. */
  emit(plural: string, type: string, object: object): boolean;
  endWatches(): void;
}

export async function serveFakeApi(
  context: Cleanup,
  objects: Readonly<Record<string, readonly object[]>>,
): Promise<FakeApi> {
  const forbidden = new Set<string>();
  const watches = new Map<ServerResponse, string>();
  const server = await serveProvider(context, ({ path, query }, response) => {
    const plural = path.slice(path.lastIndexOf('/') + 1);
    if (forbidden.has(plural)) return void response.writeHead(403).end('forbidden');
    if (query.has('watch')) {
      response.writeHead(200, { 'content-type': 'application/json' }).flushHeaders();
      return void watches.set(
        response.on('close', () => watches.delete(response)),
        plural,
      );
    }
    const all = objects[plural] ?? [];
    const from = Number(query.get('continue'));
    const to = from + Number(query.get('limit'));
    const metadata = { resourceVersion: '1', continue: to < all.length ? String(to) : '' };
    return { metadata, items: all.slice(from, to) };
  });
  const kubeconfig = join(testDirectory(context), 'kubeconfig');
  const config = {
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'test', user: {} }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  return {
    kubeconfig,
    forbidden,
    emit(plural, type, object) {
      const open = [...watches.keys()].filter((watch) => watches.get(watch) === plural);
      for (const watch of open) watch.write(`${JSON.stringify({ type, object })}\n`);
      return open.length > 0;
    },
    endWatches() {
      for (const watch of watches.keys()) watch.end();
    },
  };
}
