/**
 * CPU and memory of Prometheus and of one node that scrape 1,000 targets of 1,000 series every 15 s, at the same time. Responses
 * are compressed. TORCHRING_BENCH_SERIES gives another number of series.
 */
import type { Figure } from '../figure.ts';
import { configurationFor, startTargets } from '../node/support/served_targets.ts';
import { prometheus } from '../peers/peer.ts';
import { scrapeCost, scrapeIntervalMs } from '../peers/scrape_cost.ts';
import { SideBySide } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';

const seriesPerTarget = 1000;

export default async function* manySeries(): AsyncGenerator<Figure> {
  const count = Math.max(1, Math.round(chosenSeries(1_000_000) / seriesPerTarget));
  const targets = await startTargets(count, seriesPerTarget);
  const all = await SideBySide.open();
  try {
    const config = configurationFor(count, targets.port, `${scrapeIntervalMs}ms`);
    const started = [await all.peer(prometheus, config), await all.cluster(1, config)];
    const servers = started.filter((one) => one !== undefined);
    const costs = await scrapeCost(servers, count, seriesPerTarget);
    for (const [i, server] of servers.entries()) {
      const figure = `${(count * seriesPerTarget).toLocaleString('en')} series: ${server.name}`;
      yield { figure, value: costs[i] as number, unit: 'CPU s/minute' };
      yield { figure: `${figure}, resident`, value: server.residentBytes() / 2 ** 20, unit: 'MiB' };
    }
  } finally {
    targets.child.kill();
    await all.close();
  }
}
