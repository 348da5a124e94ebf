/**
 * CPU of Prometheus and of one node that scrape 10,000 targets of 40 series every 15 s, at the same time. Responses are
 * compressed, and every target has its own connection. TORCHRING_BENCH_SERIES gives another number of series.
 */
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { scrapeCost, scrapeIntervalMs } from '../peers/scrape_cost.ts';
import { SideBySide } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { forkSmallExporters, seriesPerTarget } from '../workload/small_exporters.ts';

export default async function* manyTargets(): AsyncGenerator<Figure> {
  const count = Math.round(chosenSeries(10_000 * seriesPerTarget) / seriesPerTarget);
  const [theirs, ours] = await Promise.all([forkSmallExporters(count), forkSmallExporters(count)]);
  const all = await SideBySide.open();
  try {
    const global = `global: { scrape_interval: ${scrapeIntervalMs}ms }\n`;
    const servers = [
      await all.peer(prometheus, global + theirs.scrapeConfigs),
      await all.cluster(1, global + ours.scrapeConfigs),
    ].filter((one) => one !== undefined);
    for (const [i, value] of (await scrapeCost(servers, count, seriesPerTarget)).entries()) {
      const figure = `${count.toLocaleString('en')} targets: ${servers[i]?.name}`;
      yield { figure, value, unit: 'CPU s/minute' };
    }
  } finally {
    theirs.close();
    ours.close();
    await all.close();
  }
}
