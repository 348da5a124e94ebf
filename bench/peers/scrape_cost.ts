/** The CPU time of servers that scrape equal targets at the same time, once every target has been scraped a few times. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ownMetric, type Server } from './side_by_side.ts';

export const scrapeIntervalMs = 15_000;
const warmUpScrapes = 3;
const warmUpDeadlineMs = 300_000;
const measuredMs = 45_000;
/** `up` and the four `scrape_` series. */
const reportSeries = 5;

/** CPU seconds a minute, for each server. Throws if one of them does not store its scrapes, which would be cheap. */
export async function scrapeCost(
  servers: readonly Server[],
  targets: number,
  seriesPerTarget: number,
): Promise<number[]> {
  const samplesPerRound = targets * (seriesPerTarget + reportSeries);
  const rounds = async (server: Server): Promise<number> =>
    (await ownMetric(server, 'prometheus_tsdb_head_samples_appended_total')) / samplesPerRound;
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
    const share = ((await rounds(server)) - (roundsBefore[i] as number)) / (measuredMs / scrapeIntervalMs);
    if (share < 0.95)
      throw new Error(`${server.name} stored only ${Math.round(share * 100)}% of the samples`);
  }
  return used.map((seconds) => (seconds * 60_000) / measuredMs);
}
