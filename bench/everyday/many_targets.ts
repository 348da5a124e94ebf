/**
 * CPU of Prometheus and of one node that scrape 10,000 targets of 40 series every 15 s, at the same time. Responses are
 * compressed, and every target has its own connection. TORCHRING_BENCH_SERIES gives another number of series.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { ownMetric, type Server, SideBySide } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { forkSmallExporters, seriesPerTarget } from '../workload/small_exporters.ts';

const intervalMs = 15_000;
const warmUpScrapes = 3;
const warmUpDeadlineMs = 300_000;
const measuredMs = 45_000;
/** `up` and the four `scrape_` series. */
const samplesPerScrape = seriesPerTarget + 5;

export default async function* manyTargets(): AsyncGenerator<Figure> {
  const count = Math.round(chosenSeries(10_000 * seriesPerTarget) / seriesPerTarget);
  const [theirs, ours] = await Promise.all([forkSmallExporters(count), forkSmallExporters(count)]);
  const all = await SideBySide.open();
  const rounds = async (server: Server): Promise<number> =>
    (await ownMetric(server, 'prometheus_tsdb_head_samples_appended_total')) / (count * samplesPerScrape);
  try {
    const global = `global: { scrape_interval: ${intervalMs}ms }\n`;
    const servers = [
      await all.peer(prometheus, global + theirs.scrapeConfigs),
      await all.cluster(1, global + ours.scrapeConfigs),
    ].filter((one) => one !== undefined);
    const endMs = performance.now() + warmUpDeadlineMs;
    while (Math.min(...(await Promise.all(servers.map(rounds)))) < warmUpScrapes) {
      if (performance.now() > endMs) throw new Error('the targets are not scraped');
      await sleep(3_000);
    }
    const roundsBefore = await Promise.all(servers.map(rounds));
    const before = servers.map((server) => server.cpuSeconds());
    await sleep(measuredMs);
    const used = servers.map((server, i) => server.cpuSeconds() - (before[i] as number));
    for (const [i, server] of servers.entries()) {
      // A scrape that fails or is skipped would be cheap.
      const share = ((await rounds(server)) - (roundsBefore[i] as number)) / (measuredMs / intervalMs);
      if (share < 0.95)
        throw new Error(`${server.name} stored only ${Math.round(share * 100)}% of the samples`);
      const value = ((used[i] as number) * 60_000) / measuredMs;
      yield { figure: `${count.toLocaleString('en')} targets: ${server.name}`, value, unit: 'CPU s/minute' };
    }
  } finally {
    theirs.close();
    ours.close();
    await all.close();
  }
}
