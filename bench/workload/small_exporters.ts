/**
 * Any number of small exporters behind one port, each at its own loopback address, so that a scraper needs a connection for each.
 * A target has 40 series: 10 gauges, 2 counters of 10 series each and a histogram. Larger targets have more such counters.
 * Responses are prepared, and take turns.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';

const seriesPerTarget = 40;
const variants = 32;

export interface SmallExporters {
  readonly addresses: readonly string[];
  /** A `scrape_configs` section for all of them. */
  readonly scrapeConfigs: string;
  close(): void;
}

function render(round: number, series: number): string {
  const family = (name: string, type: string, lines: readonly string[]): string =>
    `# HELP ${name} What it measures.\n# TYPE ${name} ${type}\n${lines.map((line) => `${name}${line}\n`).join('')}`;
  const ten = Array.from({ length: 10 }, (_, i) => i);
  const moreCounters = Array.from(
    { length: (series - seriesPerTarget) / 10 },
    (_, i) => `app_events_${i}_total`,
  );
  const bounds = ['0.01', '0.05', '0.1', '0.5', '1', '2.5', '5', '+Inf'];
  return [
    ...ten.map((i) => family(`app_gauge_${i}`, 'gauge', [` ${(round * 37 + i * 11) % 100}`])),
    ...['app_requests_total', 'app_errors_total', ...moreCounters].map((name) =>
      family(
        name,
        'counter',
        ten.map((i) => `{handler="/v1/items/${i}",method="GET"} ${round * i * 7}`),
      ),
    ),
    family('app_latency_seconds', 'histogram', [
      ...bounds.map((le, i) => `_bucket{le="${le}"} ${round * (i + 1)}`),
      `_sum ${round * 1.37}`,
      `_count ${round * bounds.length}`,
    ]),
  ].join('');
}

export async function serveSmallExporters(
  count: number,
  series: number = seriesPerTarget,
): Promise<SmallExporters> {
  const bodies = Array.from({ length: variants }, (_, round) => gzipSync(render(round, series)));
  const rounds = new WeakMap<object, number>();
  const server = createServer({ keepAliveTimeout: 120_000 }, ({ socket }, response) => {
    const round = rounds.get(socket) ?? 0;
    rounds.set(socket, round + 1);
    const body = bodies[round % variants] as Buffer;
    const type = 'text/plain; version=0.0.4; charset=utf-8';
    response.writeHead(200, {
      'content-type': type,
      'content-encoding': 'gzip',
      'content-length': body.length,
    });
    response.end(body);
  });
  await once(server.listen({ port: 0, host: '0.0.0.0', backlog: 4096 }), 'listening');
  const { port } = server.address() as AddressInfo;
  const addresses = Array.from(
    { length: count },
    (_, i) => `127.1.${Math.floor(i / 250)}.${(i % 250) + 1}:${port}`,
  );
  return {
    addresses,
    scrapeConfigs: `scrape_configs:\n  - job_name: app\n    static_configs: [{ targets: ${JSON.stringify(addresses)} }]\n`,
    close: () => void server.close().closeAllConnections(),
  };
}
