/**
 * Remembers for up to a minute which metric metadata this worker has stored, so that it is not stored again. Every OTLP
 * request repeats its metadata. Metadata is sharded by metric name, so each part would otherwise cause a message to
 * every worker.
 */
import type { Clock } from '../../../lib/base/index.ts';
import type { BatchMetadata, WriteBatch } from '../../../lib/model/index.ts';

const keptMs = 60_000;
const bytesMax = 4 << 20;
const entryBytes = 150;

export class RecentMetadata {
  readonly #clock: Clock;
  readonly #byMetric = new Map<string, BatchMetadata>();
  #bytes = 0;
  #sinceMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  withoutStored({ metadata = [], ...batch }: WriteBatch): WriteBatch {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sinceMs >= keptMs) {
      this.#byMetric.clear();
      this.#bytes = 0;
      this.#sinceMs = nowMs;
    }
    const changed = metadata.filter(({ metric, type, unit, help }) => {
      const stored = this.#byMetric.get(metric);
      return stored?.type !== type || stored.unit !== unit || stored.help !== help;
    });
    return changed.length === 0 ? batch : { ...batch, metadata: changed };
  }

  noteStored({ metadata = [] }: WriteBatch): void {
    for (const one of metadata) {
      this.#bytes += entryBytes + one.metric.length + one.unit.length + one.help.length;
      if (this.#bytes <= bytesMax) this.#byMetric.set(one.metric, one);
      else this.#byMetric.delete(one.metric);
    }
  }
}
