/** Series that were scraped every 30 s, as one Prometheus block. */
import { BlockWriter } from '../../../src/formats/prometheus_files/index.ts';
import { seededRandom } from '../../../src/lib/base/index.ts';
import { Labels } from '../../../src/lib/model/index.ts';

const intervalMs = 30_000;
/** Each instance has the series `app_metric_0` to `app_metric_199`. */
export const metrics = 200;

/** A third each of counters, constants and gauges. Returns the number of samples. */
export function writeScrapes(directory: string, series: number, startMs: number, lengthMs: number): number {
  const random = seededRandom(1);
  const block = new BlockWriter(directory, Date.now());
  for (let i = 0; i < series; i++) {
    const [metric, instance] = [i % metrics, Math.floor(i / metrics)];
    const offsetMs = (instance * 7919) % intervalMs;
    const timestamps = Float64Array.from(
      { length: lengthMs / intervalMs },
      (_, at) => startMs + offsetMs + at * intervalMs,
    );
    let total = 0;
    const values = timestamps.map(() => {
      total += random.below(20);
      return metric % 3 === 0 ? total : metric % 3 === 1 ? 1 : random.below(1000) / 10;
    });
    const labels = Labels.fromRecord({
      __name__: `app_metric_${metric}`,
      job: 'app',
      instance: `host-${instance}:9100`,
    });
    block.add({ labels, timestamps, values });
  }
  block.finish();
  return series * (lengthMs / intervalMs);
}
