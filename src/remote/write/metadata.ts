/** Type, help and unit of metrics: for each series in remote write 2.0, and sent periodically in 1.0. */

import type { MetadataConfig } from '../../formats/remote/index.ts';
import { type Clock, type Logger, repeat, type Timer } from '../../lib/base/index.ts';
import type { BatchMetadata } from '../../lib/model/index.ts';
import type { Delivery } from './delivery.ts';
import type { QueueMetrics } from './metrics.ts';
import { isSuccess, responseError, type WriteClient } from './write_client.ts';

/** The metadata of this worker's targets and shards, by metric family. */
export type ListMetadata = () => ReadonlyMap<string, BatchMetadata>;

const maxAgeMs = 60_000;
const refreshGapMs = 1_000;
const seriesSuffix = /_(bucket|count|sum|total|created|gcount|gsum|info)$/;

/** Finds the family of a metric name. Listing the families is expensive, so only a new name or age triggers it. */
export class MetadataLookup {
  readonly #list: ListMetadata;
  readonly #clock: Clock;
  readonly #isHelpOnly: boolean;
  #families: ReadonlyMap<string, BatchMetadata> = new Map();
  readonly #byName = new Map<string, BatchMetadata | null>();
  /** Names that were missing from a list which may predate them. */
  readonly #unsure: string[] = [];
  #listedMs = Number.NEGATIVE_INFINITY;
  #clearedMs = Number.NEGATIVE_INFINITY;

  /** With `typeAndUnitLabels`, a series without these labels must not get them from another series of its name. */
  constructor(list: ListMetadata, clock: Clock, typeAndUnitLabels = false) {
    this.#isHelpOnly = typeAndUnitLabels;
    this.#list = list;
    this.#clock = clock;
  }

  /** To be called before each request, so that changed metadata is noticed and ended names are forgotten. */
  expire(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#clearedMs >= maxAgeMs) {
      this.#clearedMs = nowMs;
      this.#byName.clear();
    }
    if (this.#unsure.length > 0 && this.#refresh())
      for (const name of this.#unsure.splice(0)) this.#find(name);
  }

  readonly describe = (name: string): BatchMetadata | undefined => {
    const known = this.#byName.get(name);
    if (known !== undefined) return known ?? undefined;
    const isFresh = this.#refresh();
    const found = this.#find(name);
    if (found === undefined && !isFresh) this.#unsure.push(name);
    return found;
  };

  /** Returns whether it listed the families. */
  #refresh(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#listedMs < refreshGapMs) return false;
    this.#families = this.#list();
    this.#listedMs = nowMs;
    return true;
  }

  #find(name: string): BatchMetadata | undefined {
    const family = this.#families.get(name) ?? this.#families.get(name.replace(seriesSuffix, ''));
    const found = family && this.#isHelpOnly ? { ...family, type: '', unit: '' } : family;
    this.#byName.set(name, found ?? null);
    return found;
  }
}

interface Deps {
  readonly list: ListMetadata;
  readonly client: WriteClient;
  readonly delivery: Pick<Delivery, 'protocol' | 'encoder'>;
  readonly metrics: QueueMetrics;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Runs until the returned timer is cancelled. */
export function sendMetadataPeriodically(config: MetadataConfig, deps: Deps): Timer {
  if (!config.send) return { cancel: () => undefined };
  // It only rejects when the client is closed.
  const send = (): Promise<void> => sendMetadata(config, deps).catch(() => timer.cancel());
  const timer = repeat(deps.clock, Math.max(refreshGapMs, config.sendIntervalMs), send);
  return timer;
}

async function sendMetadata(
  config: MetadataConfig,
  { list, client, delivery, metrics, log }: Deps,
): Promise<void> {
  if (delivery.protocol === 2 || client.failure !== undefined) return;
  const all = [...list().values()];
  const size = Math.max(1, config.maxSamplesPerSend);
  for (let from = 0; from < all.length; from += size) {
    const entries = all.slice(from, from + size);
    const encoded = delivery.encoder.encodeMetadata(entries);
    // Two attempts are enough, because the next interval sends everything again.
    let response = await client.postOnce(1, encoded, 0);
    if (response === undefined) {
      metrics.countMetadata('retried', entries.length);
      response = await client.postOnce(1, encoded, 1);
    }
    metrics.countMetadata('sent', entries.length, encoded.length);
    if (response !== undefined && isSuccess(response)) continue;
    metrics.countMetadata('failed', entries.length);
    if (response !== undefined)
      log.warn({ err: responseError(response) }, 'The remote write receiver refused metadata');
    return;
  }
}
