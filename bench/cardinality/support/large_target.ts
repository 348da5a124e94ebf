/** Serves one large target at /metrics, and targets of one series at all other paths. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';

const codes = 5;

export interface LargeTarget {
  readonly address: string;
  /** By path: when each request came, on the clock of `performance.now`. */
  readonly requestsMs: ReadonlyMap<string, readonly number[]>;
  close(): void;
}

export async function serveLargeTarget(series: number): Promise<LargeTarget> {
  const lines = Array.from(
    { length: series },
    (_, i) => `requests_total{code="${i % codes}",path="/${Math.floor(i / codes)}"} ${i}\n`,
  );
  const [large, small] = [gzipSync(lines.join('')), gzipSync('small 1\n')];
  const requestsMs = new Map<string, number[]>();
  const server = createServer(({ url = '' }, response) => {
    requestsMs.set(url, [...(requestsMs.get(url) ?? []), performance.now()]);
    response.writeHead(200, { 'content-type': 'text/plain', 'content-encoding': 'gzip' });
    response.end(url === '/metrics' ? large : small);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, requestsMs, close: () => server.close().closeAllConnections() };
}
