/**
 * A hundred targets with 100,000 series together are scraped 30 times, every 5 s: native histograms of 40 buckets in protobuf,
 * classic ones under `convert_classic_histograms_to_nhcb`, and counters with exemplars. CPU is divided by the stored samples,
 * because a scrape may time out. TORCHRING_BENCH_ROWS chooses among the keys of `loads`.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { until } from '../../src/lib/base/testing/until.ts';
import type { Figure } from '../figure.ts';
import { hasRow } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import {
  classicHistograms,
  countersWithExemplars,
  type Exposition,
  nativeHistograms,
} from './support/expositions.ts';
import { Comparison, deadlineMs, Program } from './support/programs.ts';
import { assertExemplars, numberAt } from './support/queries.ts';
import { chosenSamples } from './support/writes.ts';

interface Load {
  readonly exposition: Exposition;
  readonly contentType: string;
  readonly settings?: object;
  readonly hasExemplars?: boolean;
}

const targets = 100;
const loads: Record<string, Load> = {
  'native histograms': {
    exposition: nativeHistograms,
    contentType:
      'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
  },
  'converted classic histograms': {
    exposition: classicHistograms,
    contentType: 'text/plain; version=0.0.4',
    settings: { convert_classic_histograms_to_nhcb: true },
  },
  exemplars: {
    exposition: countersWithExemplars,
    contentType: 'application/openmetrics-text; version=1.0.0',
    hasExemplars: true,
  },
};

export default async function* scrapes(): AsyncGenerator<Figure> {
  for (const [what, load] of Object.entries(loads)) if (hasRow(what)) yield* measure(what, load);
}

async function* measure(
  what: string,
  { exposition, contentType, settings, hasExemplars }: Load,
): AsyncGenerator<Figure> {
  const bodies = Array.from({ length: chosenSamples(30) }, exposition(chosenSeries(100_000) / targets));
  // The targets are empty before and after the measurement.
  let pending: Uint8Array[][] = [];
  const server = createServer(({ url = '' }, response) => {
    const body = pending[Number(url.slice(1))]?.shift();
    response.writeHead(200, { 'content-type': body ? contentType : 'text/plain' }).end(body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const static_configs = Array.from({ length: targets }, (_, i) => ({
    targets: [`127.0.0.1:${(server.address() as AddressInfo).port}`],
    labels: { instance: `pod-${i}`, __metrics_path__: `/${i}` },
  }));
  const config = {
    scrape_configs: [{ job_name: 'pods', scrape_interval: '5s', static_configs, ...settings }],
  };
  const flags = [`--enable-feature=${hasExemplars ? 'exemplar-storage' : 'native-histograms'}`];
  const comparison = new Comparison();
  try {
    for await (const program of Program.each(['Prometheus', '1 node'], () => flags, config)) {
      const seconds = await program.cpuSecondsOf(async () => {
        pending = static_configs.map(() => [...bodies]);
        const isDone = async () => pending.every(({ length }) => length === 0) || undefined;
        await until('all scrapes are done', isDone, { withinMs: deadlineMs, intervalMs: 250 });
      });
      yield comparison.figure(program, `${what}, memory`, program.megabytes('residentBytes'), 'MB');
      const samples = await numberAt(
        program,
        'sum(count_over_time({__name__=~"x|x_total"}[1h]))',
        Date.now(),
      );
      yield comparison.figure(program, `${what}, stored`, samples, 'samples');
      yield comparison.figure(program, `${what}, CPU`, (seconds * 1e6) / samples, 'µs/sample');
      if (hasExemplars) await assertExemplars(program);
    }
  } finally {
    server.close().closeAllConnections();
  }
}
