/**
 * A join of 1,000 series with an info metric over two hours, as it is and summed, at steps of one minute. No result cache is used.
 * The median latency and the mean CPU time of Prometheus, VictoriaMetrics, one node and three nodes, which take turns.
 */
import type { Figure } from '../figure.ts';
import { send } from '../peers/measure.ts';
import { prometheus, victoriaMetrics } from '../peers/peer.ts';
import { bodies } from '../peers/requests.ts';
import { SideBySide } from '../peers/side_by_side.ts';
import { ask } from '../promql/support/http_runs.ts';
import { leadMs, rangeMs } from '../promql/support/queries.ts';
import { repeatInTurn } from '../promql/support/repeat.ts';
import { intervalMs, QuerySet } from '../workload/query_set.ts';

const joined = 'queue_length * on (instance) group_left (version) target_info';
const queries = [
  { name: 'join', text: joined, stepMs: 60_000 },
  { name: 'sum of the join', text: `sum by (version) (${joined})`, stepMs: 60_000 },
];
const warmUps = 10;

export default async function* join(): AsyncGenerator<Figure> {
  const all = await SideBySide.open();
  try {
    const victoria = await all.peer(victoriaMetrics);
    const started = [await all.peer(prometheus), victoria, await all.cluster(1), await all.cluster(3)];
    const servers = started.filter((server) => server !== undefined);
    const endMs = Math.floor(Date.now() / 60_000) * 60_000 - 60_000;
    const set = new QuerySet({ targets: 10, startMs: endMs - rangeMs - leadMs });
    for (const { bytes } of bodies(set, (rangeMs + leadMs) / intervalMs))
      await Promise.all(
        servers.map(({ urls, writePath }) => send(`${urls[0]}${writePath}`, Uint8Array.from(bytes))),
      );
    if (victoria !== undefined) await victoriaMetrics.settle(victoria.urls[0] ?? '', all.directory, 1);
    for (const query of queries) {
      const runners = servers.map(({ urls: [url = ''], cpuSeconds }) => ({
        cpuSeconds,
        run: () => ask({ url, cpuSeconds }, query, endMs),
      }));
      for (let i = 0; i < warmUps; i++) for (const { run } of runners) await run();
      const timed = await repeatInTurn(query, runners);
      const bytesMax = Math.max(...timed.map(({ bytes }) => bytes));
      for (const [i, { medianMs, cpuMs, bytes }] of timed.entries()) {
        const figure = `${query.name}: ${servers[i]?.name}`;
        if (bytes < bytesMax * 0.8)
          throw new Error(`${figure}: ${bytes} bytes, where another has ${bytesMax}`);
        yield { figure, value: medianMs, unit: 'ms' };
        yield { figure: `${figure}, CPU`, value: cpuMs, unit: 'ms' };
      }
    }
  } finally {
    await all.close();
  }
}
