/** Loopback servers that stand in for providers, and mechanisms that run against them in real time. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { type DiscoveryConfig, discoverySections } from '../../../src/collect/discovery/config/sections.ts';
import { createDiscoveryMetrics } from '../../../src/collect/discovery/metrics.ts';
import { createDiscovery } from '../../../src/collect/discovery/registry.ts';
import { groupTargets } from '../../../src/collect/discovery/testing/running.ts';
import { Registry, seededRandom, silentLogger, systemClock } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { type Decoded, decode, decodeYaml } from '../../../src/lib/config/index.ts';

export interface ProviderRequest {
  readonly method: string;
  /** The path and the query, as they were sent. */
  readonly target: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

/** Returns the body, as text or as JSON, or undefined when it handles the response itself. */
export type ProviderHandler = (request: ProviderRequest, response: ServerResponse) => unknown;

export async function serveProvider(
  context: Pick<TestContext, 'after'>,
  handle: ProviderHandler,
  { tls, socket }: { tls?: ServerOptions; socket?: string } = {},
): Promise<string> {
  const listener = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method = '', url: target = '', headers } = request;
    const { pathname: path, searchParams: query } = new URL(target, 'http://localhost');
    const body = await text(request).catch(() => '');
    const result = handle({ method, target, path, query, body, headers }, response);
    if (typeof result === 'string') response.end(result);
    else if (result !== undefined)
      response.setHeader('content-type', 'application/json').end(JSON.stringify(result));
  };
  const server = tls ? createTlsServer(tls, listener) : createServer(listener);
  await once(server.listen(socket ? { path: socket } : { port: 0, host: '127.0.0.1' }), 'listening');
  context.after(() => server.close().closeAllConnections());
  return socket
    ? `unix://${socket}`
    : `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export interface RunningProvider {
  targets: Record<string, string>[];
  problems(): string;
  metrics(): Promise<string>;
  until(condition: () => boolean): Promise<void>;
}

const job = decode.object<{ sections: readonly DiscoveryConfig[] }>({
  sections: decode.inline(discoverySections),
});

export const decodeSections = (sections: object): Decoded<{ sections: readonly DiscoveryConfig[] }> =>
  decodeYaml(JSON.stringify(sections), job, { file: 'test.yml' });

export function runProvider(context: TestContext, mechanism: string, settings: object): RunningProvider {
  const [section] = decodeSections({ [`${mechanism}_sd_configs`]: [settings] }).value.sections;
  assert.ok(section);
  const registry = new Registry();
  const metrics = createDiscoveryMetrics(registry);
  const provider: RunningProvider = {
    targets: [],
    metrics: () => registry.metrics(),
    problems: () =>
      metrics.problems
        .list()
        .map(({ code, message }) => `${code}: ${message}`)
        .join('\n'),
    async until(condition) {
      await until(String(condition), condition).catch((error) =>
        assert.fail(`${error} ${provider.problems()}`),
      );
    },
  };
  const stop = new AbortController();
  const deps = { clock: systemClock, log: silentLogger, random: seededRandom(1), version: '0', metrics };
  const stopped = createDiscovery(section, deps)?.start((groups) => {
    provider.targets = groups.flatMap(groupTargets).map((labels) => labels.toRecord());
  }, stop.signal);
  context.after(async () => {
    stop.abort();
    await stopped;
  });
  return provider;
}

export async function firstTargets(provider: RunningProvider): Promise<Record<string, string>[]> {
  await provider.until(() => provider.targets.length > 0 || provider.problems() !== '');
  assert.equal(provider.problems(), '');
  return provider.targets;
}
