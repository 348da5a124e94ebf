/**
 * Seven days of 2,000 series (100 targets, four metrics of 500 series, one sample a minute), mostly in blocks. Range queries
 * cover the week at a ten-minute step. "First time" is a metric's first query after a restart, the median of three restarts.
 */
import type { Figure } from '../figure.ts';
import { LoadedServers } from '../peers/loaded.ts';
import { figuresOf, type TimedRequest, type Timing, timeOnce, timeWarm } from '../peers/timed_requests.ts';
import { SmallTargets } from '../workload/small_targets.ts';

const weekMs = 7 * 86_400_000;
const intervalMs = 60_000;
const restarts = 3;

export default async function* longRanges(): AsyncGenerator<Figure> {
  const loaded = await LoadedServers.open({
    name: 'long_ranges',
    rounds: weekMs / intervalMs,
    intervalMs,
    source: (startMs) => new SmallTargets({ targets: 100, seriesPerTarget: 20, startMs, intervalMs }),
  });
  try {
    const week = { start: (loaded.endMs - weekMs) / 1000, end: loaded.endMs / 1000 };
    const overWeek = (query: string, results: number): TimedRequest => ({
      path: 'query_range',
      parameters: { query, ...week, step: 600 },
      results,
    });
    const sumOfRates = overWeek('sum by (job) (rate(requests_total[10m]))', 10);
    const weekMean: TimedRequest = {
      path: 'query',
      parameters: { query: 'avg(avg_over_time(memory_bytes[7d]))', time: week.end },
      results: 1,
    };
    const requests: Record<string, TimedRequest> = {
      'label values with a matcher': {
        path: 'label/instance/values',
        parameters: { 'match[]': 'requests_total', ...week },
        results: 100,
      },
      'rate of one target': overWeek('rate(requests_total{instance="host-7:8080"}[10m])', 5),
      'sum by (job) (rate), warm': sumOfRates,
      'avg(avg_over_time(x[7d]))': weekMean,
    };
    for (const [what, request] of Object.entries(requests))
      yield* figuresOf(what, loaded.servers, await timeWarm(loaded.servers, request));
    const firstTimes: Timing[][] = [];
    const firstMeans: Timing[][] = [];
    for (let run = 0; run < restarts; run++) {
      await loaded.restart();
      firstTimes.push(await timeOnce(loaded.servers, sumOfRates));
      firstMeans.push(await timeOnce(loaded.servers, weekMean));
    }
    yield* figuresOf('sum by (job) (rate), first time', loaded.servers, firstTimes);
    yield* figuresOf('avg(avg_over_time(x[7d])), first time', loaded.servers, firstMeans);
  } finally {
    await loaded.close();
  }
}
