/** CPU per scrape and memory of each exporter beside its original. Needs TORCHRING_PEERS_DIR and TORCHRING_SERVICES_UP. */
import { createServer } from 'node:http';
import {
  listenOnLoopback,
  startExporter,
  startMariaDb,
  upstreamNodeFlags,
  writeFiles,
} from '../../test/compatibility/peers/exporters/harness.ts';
import type { Cleanup } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import type { PeerProcess } from '../peers/process.ts';

const warmUpScrapes = 100;
const measuredScrapes = 200;

async function measure(exporter: PeerProcess, path: string, success: string) {
  const scrape = async (count: number): Promise<number> => {
    for (let done = 0; done < count; done++) {
      const text = await (await fetch(exporter.url + path)).text();
      if (!text.includes(`\n${success}`)) throw new Error(`the response lacks ${success}`);
    }
    return exporter.usage().cpuSeconds;
  };
  const before = await scrape(warmUpScrapes);
  const cpuMs = (((await scrape(measuredScrapes)) - before) * 1000) / measuredScrapes;
  const { residentBytes, anonymousBytes } = exporter.usage();
  await exporter.stop();
  return { cpuMs, resident: residentBytes / 1e6, anonymous: anonymousBytes / 1e6 };
}

async function* compare(
  context: Cleanup,
  name: string,
  flags: string[],
  path: string,
  success: string,
): AsyncIterable<Figure> {
  const run = async (side: 'ours' | 'real', extra: readonly string[]) =>
    measure(await startExporter(context, side, name, [...flags, ...extra]), path, success);
  const [ours, real] = await Promise.all([
    run('ours', []),
    run('real', name === 'node' ? upstreamNodeFlags : []),
  ]);
  const peer = `${name}_exporter`;
  yield { figure: `${name}: CPU per scrape`, value: ours.cpuMs, unit: 'ms', peer, peerValue: real.cpuMs };
  for (const kind of ['resident', 'anonymous'] as const) {
    yield { figure: `${name}: ${kind} memory`, value: ours[kind], unit: 'MB', peer, peerValue: real[kind] };
  }
}

export default async function* scrapeCost(): AsyncIterable<Figure> {
  const cleanups: (() => unknown)[] = [];
  const context = { after: (cleanup: () => unknown) => void cleanups.push(cleanup) } as Cleanup;
  try {
    const files = writeFiles(context, { 'blackbox.yml': 'modules: { http_2xx: { prober: http } }' });
    yield* compare(context, 'node', [`--collector.textfile.directory=${files}`], '/metrics', 'node_load1');
    const target = await listenOnLoopback(
      context,
      createServer((_, response) => response.end('ok')),
    );
    yield* compare(
      context,
      'blackbox',
      [`--config.file=${files}/blackbox.yml`],
      `/probe?target=${target}`,
      'probe_success 1',
    );
    const { directory, port } = await startMariaDb(context);
    yield* compare(
      context,
      'mysqld',
      [`--config.my-cnf=${directory}/my.cnf`, `--mysqld.address=127.0.0.1:${port}`],
      '/metrics',
      'mysql_up 1',
    );
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}
