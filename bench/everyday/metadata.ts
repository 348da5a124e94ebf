/** Metric names and the TSDB status of a head with a million series (`workload/data_set.ts`, two scrapes). */
import type { Figure } from '../figure.ts';
import { LoadedServers } from '../peers/loaded.ts';
import { figuresOf, timeOnce, timeWarm } from '../peers/timed_requests.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { DataSet } from '../workload/data_set.ts';

const intervalMs = 15_000;

export default async function* metadata(): AsyncGenerator<Figure> {
  const loaded = await LoadedServers.open({
    name: 'metadata',
    rounds: 2,
    intervalMs,
    source: (startMs) => new DataSet({ series: chosenSeries(1_000_000), startMs, intervalMs }),
  });
  try {
    const { servers, endMs } = loaded;
    const parameters = { start: endMs / 1000 - 3600, end: endMs / 1000 };
    const names = await timeWarm(servers, { path: 'label/__name__/values', parameters });
    yield* figuresOf('metric names', servers, names);
    // Both Torchring and Prometheus reuse counts for 30 s.
    yield* figuresOf('status/tsdb, first time', servers, [await timeOnce(servers, { path: 'status/tsdb' })]);
    yield* figuresOf('status/tsdb', servers, await timeWarm(servers, { path: 'status/tsdb' }));
  } finally {
    await loaded.close();
  }
}
