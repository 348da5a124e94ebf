/** An instant query over every series of 10,000 targets of 40 series, with five minutes of samples at 15 s in the head. */
import type { Figure } from '../figure.ts';
import { LoadedServers } from '../peers/loaded.ts';
import { figuresOf, timeWarm } from '../peers/timed_requests.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { SmallTargets } from '../workload/small_targets.ts';

const intervalMs = 15_000;
const seriesPerTarget = 40;
const targets = Math.ceil(chosenSeries(400_000) / seriesPerTarget);

export default async function* countByName(): AsyncGenerator<Figure> {
  const loaded = await LoadedServers.open({
    name: 'count_by_name',
    rounds: 20,
    intervalMs,
    source: (startMs) => new SmallTargets({ targets, seriesPerTarget, startMs, intervalMs }),
  });
  try {
    const { servers, endMs } = loaded;
    const parameters = { query: 'count by (__name__) ({__name__=~".+"})', time: endMs / 1000 };
    const runs = await timeWarm(servers, { path: 'query', parameters, results: 8 });
    yield* figuresOf('count by (__name__) of all series', servers, runs);
  } finally {
    await loaded.close();
  }
}
