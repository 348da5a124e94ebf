/**
 * The mean CPU time of series and label lookups over 200,000 series in the head: 50,000 of one metric, and the rest under 49,999
 * other names. Each request runs 20 times to warm up, and then 100 times.
 */
import type { Figure } from '../figure.ts';
import { type TimedRequest, timeOnce } from '../peers/timed_requests.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { Comparison, Program } from './support/programs.ts';
import { counters, encodeWrites, ingest } from './support/writes.ts';

const warmUps = 20;
const runs = 100;

export default async function* lookups(): AsyncGenerator<Figure> {
  const quarter = Math.ceil(chosenSeries(200_000) / 4);
  const nameOf = (i: number): string => (i % 4 === 0 ? 'g' : `metric_${(i - (i >> 2)) % (quarter - 1)}`);
  const writes = encodeWrites(quarter * 4, 4, counters, nameOf);
  const requests: Record<string, TimedRequest> = {
    'series with a limit of 10': { path: 'series', parameters: { 'match[]': 'g', limit: 10 }, results: 10 },
    series: { path: 'series', parameters: { 'match[]': 'g' }, results: quarter },
    'metric names': { path: 'label/__name__/values', results: quarter },
  };
  const comparison = new Comparison();
  for await (const program of Program.each(['Prometheus', '1 node'])) {
    await ingest(program, writes);
    for (const [what, request] of Object.entries(requests)) {
      for (let run = 0; run < warmUps; run++) await timeOnce([program], request);
      const beforeMs = program.cpuMs();
      for (let run = 0; run < runs; run++) await timeOnce([program], request);
      yield comparison.figure(program, `${what}, CPU`, (program.cpuMs() - beforeMs) / runs, 'ms');
    }
  }
}
