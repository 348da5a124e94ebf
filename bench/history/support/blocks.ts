/** Months of counters as Prometheus blocks, each as long as Prometheus' own compaction would make it. */

import { BlockWriter } from '../../../src/formats/prometheus_files/index.ts';
import { seededRandom } from '../../../src/lib/base/index.ts';
import { Labels } from '../../../src/lib/model/index.ts';

export const dayMs = 86_400_000;
export const seriesPerInstance = 5;
/** The mean rate of each counter, per second. */
export const meanRate = 0.1;
const intervalMs = 300_000;
/** The longest of Prometheus' block ranges, 2 h times a power of three, that is within 31 days. */
const blockMs = 486 * 3_600_000;

export interface History {
  readonly instances: number;
  readonly startMs: number;
  /** Exclusive. Both are at midnight. */
  readonly endMs: number;
}

/** `requests_total` has the same instances throughout. Those of `pod_requests_total` live one day. */
export function writeBlocks(directory: string, { instances, startMs, endMs }: History, hasPods = true): void {
  const random = seededRandom(1);
  const count = instances * seriesPerInstance;
  const [hosts, pods] = [new Float64Array(count), new Float64Array(count)];
  for (let fromMs = startMs; fromMs < endMs; fromMs = nextBorder(fromMs, blockMs)) {
    const toMs = Math.min(endMs, nextBorder(fromMs, blockMs));
    const block = new BlockWriter(directory, Date.now());
    const add = (name: string, job: string, totals: Float64Array, prefix: string, range: number[]): void => {
      const [firstMs = 0, lastMs = 0] = range;
      const length = (lastMs - firstMs) / intervalMs;
      const timestamps = Float64Array.from({ length }, (_, at) => firstMs + at * intervalMs);
      for (let i = 0; i < count; i++) {
        const instance = `${prefix}-${Math.floor(i / seriesPerInstance)}`;
        const values = timestamps.map(() => {
          totals[i] = (totals[i] as number) + Math.round((random.next() * 2 * meanRate * intervalMs) / 1000);
          return totals[i] as number;
        });
        const labels = Labels.fromRecord({
          __name__: name,
          job,
          instance,
          path: `/${i % seriesPerInstance}`,
        });
        block.add({ labels, timestamps, values });
      }
    };
    add('requests_total', 'hosts', hosts, 'host', [fromMs, toMs]);
    for (let atMs = fromMs; hasPods && atMs < toMs; atMs = nextBorder(atMs, dayMs)) {
      if (atMs % dayMs === 0) pods.fill(0);
      const range = [atMs, Math.min(toMs, nextBorder(atMs, dayMs))];
      add('pod_requests_total', 'pods', pods, `pod-${Math.floor(atMs / dayMs)}`, range);
    }
    block.finish();
  }
}

function nextBorder(timeMs: number, lengthMs: number): number {
  return (Math.floor(timeMs / lengthMs) + 1) * lengthMs;
}
