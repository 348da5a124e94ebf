/** The load of `pushed/otlp` with 1,000 pods and 60 exports, changed in one respect at a time. */
import type { Figure } from '../figure.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { seriesPerPod } from './support/otlp_requests.ts';
import { type OtlpRun, otlpRun } from './support/otlp_runs.ts';
import { chosenSamples } from './support/writes.ts';

const variants: Record<string, Partial<OtlpRun>> = {
  gzip: { isGzip: true },
  'exponential histograms': { isExponential: true },
  deltas: { isDelta: true },
  'one pod in a request': { podsPerRequest: 1 },
};

export default async function* otlpVariants(): AsyncGenerator<Figure> {
  const pods = Math.ceil(chosenSeries(200_000) / seriesPerPod);
  const usual = { pods, rounds: chosenSamples(60), podsPerRequest: 20 };
  for (const [what, change] of Object.entries(variants))
    yield* otlpRun(what, ['1 node'], { ...usual, ...change });
}
