/** Discovered targets as lines of text, from Torchring and from promtool, so that the two can be compared. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import type { TestContext } from 'node:test';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { realTool } from '../../compatibility/peers/programs.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { firstTargets, type ProviderHandler, runProvider, serveProvider } from './provider.ts';

/** The address, `instance` and the meta labels, without their prefix. */
export const line = (labels: Record<string, string>): string =>
  Object.entries(labels)
    .filter(([name, value]) => /^(__meta_|__address__|instance$)/.test(name) && value !== '')
    .map(([name, value]) => `${name}=${value}`.replace(/^__(meta_[a-z]+_|address__=)/, ''))
    .join(' ');

export const discover = async (
  context: TestContext,
  mechanism: string,
  settings: object,
): Promise<string[]> => (await firstTargets(runProvider(context, mechanism, settings))).map(line).sort();

export async function promtoolLines(context: TestContext, sections: object): Promise<string[]> {
  const file = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(file, JSON.stringify({ scrape_configs: [{ job_name: 'a', ...sections }] }));
  const { output } = await realTool('promtool', ['check', 'service-discovery', '--timeout=5s', file, 'a']);
  assert.ok(output.startsWith('['), output);
  const real: { discoveredLabels: Record<string, string> }[] = JSON.parse(output);
  return real.map(({ discoveredLabels }) => line(discoveredLabels)).sort();
}

/** For a provider whose endpoint is fixed. With `settings`, a proxy leads every connection to the stand-in. */
export async function serveBehindProxy(
  context: TestContext,
  api: ProviderHandler,
): Promise<{ settings: object; hosts: Set<string | undefined> }> {
  const { port } = new URL(await serveProvider(context, api, { tls: firstIdentity }));
  const hosts = new Set<string | undefined>();
  const proxy = createServer().on('connect', (request, socket) => {
    hosts.add(request.url);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(port), '127.0.0.1'), socket, () => undefined);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  context.after(() => void proxy.close());
  const proxy_url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  return {
    settings: { proxy_url, tls_config: { ca: firstIdentity.cert, server_name: 'target.test' } },
    hosts,
  };
}
