/**
 * Finds from when on the servers scraped by themselves. Imported samples are equal on both, so a range of them would
 * say nothing about the new server's scrapes. Two scrapes never take exactly the same time, so equal values of
 * `scrape_duration_seconds` mark what was imported.
 */
import type { Result } from './results.ts';
import { both, type Pair, type Server, timeParameter } from './server.ts';
import type { Period } from './setting.ts';

/** Sums in another order differ in their last digits. */
const rounding = 1e-12;

async function seriesOf(
  server: Server,
  query: string,
  { startMs, endMs, stepMs }: Period,
): Promise<Result['result']> {
  const range = { start: timeParameter(startMs), end: timeParameter(endMs), step: timeParameter(stepMs) };
  return (await server.get<Result>('query_range', { query, ...range })).result;
}

/** The first step at which the server has a scrape from `afterMs` or later. */
export async function firstScrapeMs(
  server: Server,
  period: Period,
  afterMs = 0,
): Promise<number | undefined> {
  const [series] = await seriesOf(server, `max(timestamp(up)) >= ${timeParameter(afterMs)}`, period);
  const time = series?.values?.[0]?.[0];
  return time === undefined ? undefined : time * 1000;
}

/**
 * The jobs whose equal samples mark the end of an import. A job that only one server scrapes does not, because a takeover imports
 * it for longer. A job that neither scrapes may be federated or pushed.
 */
function markingJobs([a, b]: Pair<ReadonlySet<string>>): string[] {
  const common = [...a].filter((job) => b.has(job));
  return common.length > 0 ? common : [...a, ...b];
}

/** The last step at which both servers have the same scrapes. */
export async function lastSharedMs(
  servers: Pair<Server>,
  period: Period,
  scrapedJobs: Pair<ReadonlySet<string>>,
): Promise<number | undefined> {
  const [a, b] = await both(servers, async (server) => {
    const all = await seriesOf(server, 'sum by (job) (scrape_duration_seconds)', period);
    return new Map(all.map(({ metric, values }) => [metric['job'] ?? '', new Map(values)]));
  });
  const times = markingJobs(scrapedJobs).flatMap((job) =>
    [...(a.get(job) ?? [])]
      .filter(([time, value]) => Math.abs(Number(b.get(job)?.get(time)) / Number(value) - 1) < rounding)
      .map(([time]) => time * 1000)
      .slice(-1),
  );
  return times.length === 0 ? undefined : Math.max(...times);
}
