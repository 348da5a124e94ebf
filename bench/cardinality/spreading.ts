/**
 * What it disturbs when three nodes create the million series of one target, spread them, and answer a query across that change.
 * Twelve other targets are scraped every second, so a gap of one second is none. Last, it waits until the series have left
 * their former shard, which takes six minutes.
 *
 * TORCHRING_BENCH_SERIES gives another number of series, and `TORCHRING_BENCH_ROWS=change` leaves out the wait.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../src/lib/base/testing/until.ts';
import type { Figure } from '../figure.ts';
import { scrapeIntervalMs } from '../peers/scrape_cost.ts';
import { hasRow, SideBySide } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { type LargeTarget, serveLargeTarget } from './support/large_target.ts';

const nodes = 3;
const replicas = 2;
const shareMax = 1.25;
const deadlineMs = 600_000;

function configOf({ address }: LargeTarget): string {
  const interval = `${scrapeIntervalMs}ms`;
  const targets = [address];
  const others = Array.from({ length: 12 }, (_, i) => ({
    targets,
    labels: { instance: `i${i}`, __metrics_path__: `/${i}` },
  }));
  return JSON.stringify({
    scrape_configs: [
      {
        job_name: 'gateway',
        scrape_interval: interval,
        scrape_timeout: interval,
        static_configs: [{ targets }],
      },
      { job_name: 'others', scrape_interval: '1s', static_configs: others },
    ],
  });
}

function gapsMs(timesMs: readonly number[], fromMs: number): number[] {
  return [...timesMs.slice(1), performance.now()].flatMap((timeMs, i) =>
    timeMs > fromMs ? [timeMs - (timesMs[i] as number)] : [],
  );
}

function longestGap({ requestsMs }: LargeTarget, fromMs: number, when: string): Figure {
  const gaps = [...requestsMs].flatMap(([path, timesMs]) =>
    path === '/metrics' ? [] : gapsMs(timesMs, fromMs),
  );
  return { figure: `longest gap of other targets ${when}`, value: Math.max(...gaps) / 1000, unit: 's' };
}

const slowly = { withinMs: deadlineMs, intervalMs: 2000 };

async function* measure(url: string, target: LargeTarget, series: number): AsyncGenerator<Figure> {
  const api = async (path: string) => JSON.parse(await (await fetch(`${url}/api/v1/${path}`)).text());
  const value = async (query: string): Promise<number> => {
    const { data, error } = await api(`query?${new URLSearchParams({ query })}`);
    if (error !== undefined) throw new Error(`${query}: ${error}`);
    return Number(data.result[0]?.value[1]);
  };
  const shares = async (): Promise<number[]> =>
    (await api('status/nodes')).data.map(
      (node: { series: number }) => node.series / ((series * replicas) / nodes),
    );
  const beganMs = performance.now();
  await until(
    'the target is spread',
    async () => (await shares()).filter((share) => share > 0.85).length === nodes,
    slowly,
  );
  yield { figure: 'time until spread', value: Math.round((performance.now() - beganMs) / 1000), unit: 's' };
  await sleep(2 * scrapeIntervalMs);
  const scrapes = target.requestsMs.get('/metrics') ?? [];
  const due = 1 + Math.round(((scrapes.at(-1) ?? 0) - (scrapes[0] ?? 0)) / scrapeIntervalMs);
  yield { figure: 'missed scrapes of the large target', value: due - scrapes.length, unit: 'scrapes' };
  yield longestGap(target, beganMs, 'until then');
  const queriedMs = performance.now();
  const sum = await value('sum(requests_total)');
  if (sum !== (series * (series - 1)) / 2) throw new Error(`the sum is ${sum}`);
  yield { figure: 'a sum across the change', value: (performance.now() - queriedMs) / 1000, unit: 's' };
  await sleep(2000);
  yield longestGap(target, queriedMs, 'during it');
  yield { figure: 'largest head', value: Math.max(...(await shares())), unit: 'of a share' };
  if (!hasRow('flush')) return;
  await until('the heads are even', async () => Math.max(...(await shares())) <= shareMax, slowly);
  yield { figure: 'time until even', value: Math.round((performance.now() - beganMs) / 1000), unit: 's' };
  await sleep(30_000);
  yield { figure: 'largest head then', value: Math.max(...(await shares())), unit: 'of a share' };
  yield longestGap(target, queriedMs, 'since the query');
}

export default async function* spreading(): AsyncGenerator<Figure> {
  const series = chosenSeries(1_000_000);
  const target = await serveLargeTarget(series);
  const all = await SideBySide.open();
  try {
    const server = await all.cluster(nodes, configOf(target));
    if (server !== undefined) yield* measure(server.urls[0] as string, target, series);
  } finally {
    await all.close();
    target.close();
  }
}
