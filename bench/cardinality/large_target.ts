/**
 * One target of a million series, scraped every 15 s by Prometheus, by one node and by three, one after the other. The three
 * nodes spread it by themselves. TORCHRING_BENCH_SERIES gives another number of series.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { scrapeIntervalMs } from '../peers/scrape_cost.ts';
import { type Server, SideBySide } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { serveLargeTarget } from './support/large_target.ts';

/** The first scrape, the spreading, and a scrape that creates the series in their new shards. Either can overrun its interval. */
const warmUpMs = 6 * scrapeIntervalMs;
const measuredScrapes = 2;

async function storedSamples({ urls }: Server, seconds: number): Promise<number> {
  const query = new URLSearchParams({
    query: `sum(count_over_time(requests_total[${seconds}s] offset 15s))`,
  });
  const { data } = JSON.parse(await (await fetch(`${urls[0]}/api/v1/query?${query}`)).text());
  return Number(data.result[0]?.value[1]);
}

async function* measure(server: Server, series: number): AsyncGenerator<Figure> {
  const seconds = (measuredScrapes * scrapeIntervalMs) / 1000;
  await sleep(warmUpMs);
  const before = server.processes.map((one) => one.usage().cpuSeconds);
  await sleep(seconds * 1000);
  const usages = server.processes.map((one) => one.usage());
  const cpu = usages.map(({ cpuSeconds }, i) => ((cpuSeconds - (before[i] as number)) * 60) / seconds);
  const stored = await storedSamples(server, seconds);
  if (stored < series * measuredScrapes) throw new Error(`${server.name} stored only ${stored} samples`);
  const { name } = server;
  yield { figure: `${name}: CPU`, value: cpu.reduce((a, b) => a + b), unit: 's/minute' };
  if (cpu.length > 1)
    yield { figure: `${name}: CPU of the busiest`, value: Math.max(...cpu), unit: 's/minute' };
  const resident = Math.max(...usages.map(({ residentBytes }) => residentBytes));
  yield { figure: `${name}: highest resident memory`, value: resident / 1e6, unit: 'MB' };
  if (cpu.length === 1) return;
  const { data } = JSON.parse(await (await fetch(`${server.urls[0]}/api/v1/status/nodes`)).text());
  for (const node of data)
    yield { figure: `${name}: head of ${node.node}`, value: node.series, unit: 'series' };
}

export default async function* largeTarget(): AsyncGenerator<Figure> {
  const series = chosenSeries(1_000_000);
  const target = await serveLargeTarget(series);
  const interval = `${scrapeIntervalMs}ms`;
  const config = JSON.stringify({
    global: { scrape_interval: interval, scrape_timeout: interval },
    scrape_configs: [
      {
        job_name: 'gateway',
        static_configs: [{ targets: [target.address] }],
      },
    ],
  });
  try {
    for (const nodes of [0, 1, 3]) {
      const all = await SideBySide.open();
      try {
        const server = await (nodes === 0 ? all.peer(prometheus, config) : all.cluster(nodes, config));
        if (server !== undefined) yield* measure(server, series);
      } finally {
        await all.close();
      }
    }
  } finally {
    target.close();
  }
}
