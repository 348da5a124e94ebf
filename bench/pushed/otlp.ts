/**
 * 500 pods export 30 counters and 10 histograms of 15 explicit buckets by OTLP, 20 pods in a request, 120 times: 100,000 series.
 * The run fails if a node takes more than twice the CPU that the same samples take by remote write.
 */
import type { Figure } from '../figure.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { seriesPerPod } from './support/otlp_requests.ts';
import { otlpRun } from './support/otlp_runs.ts';
import { chosenSamples } from './support/writes.ts';

export default function otlp(): AsyncGenerator<Figure> {
  const pods = Math.ceil(chosenSeries(100_000) / seriesPerPod);
  const run = { pods, rounds: chosenSamples(120), podsPerRequest: 20, ratioMax: 2 };
  return otlpRun('OTLP', ['Prometheus', 'VictoriaMetrics', '1 node'], run);
}
