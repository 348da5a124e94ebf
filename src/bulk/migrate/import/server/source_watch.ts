/**
 * A source that has lost its history, or cannot reach it, returns no samples and counts none, so the two agree.
 * This compares the source with what it had when the import began, and with what it says about its own parts.
 */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { shownTime } from '../../progress.ts';
import type { HistoryStart } from '../source.ts';
import { LabelApi, precisionMs } from './label_api.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';

export class LostHistoryError extends Error {}

interface Store {
  readonly name?: string;
  readonly lastError?: string | null;
  readonly minTime?: number;
  readonly maxTime?: number;
}

export class SourceWatch {
  readonly #server: SourceServer;
  #listsStores = true;

  constructor(server: SourceServer) {
    this.#server = server;
  }

  /** Rejects with LostHistoryError if the history begins later than the source's retention can explain. */
  async checkStart({ oldestMs, atMs }: HistoryStart, signal: AbortSignal): Promise<void> {
    const ageMs = atMs - oldestMs;
    // Prometheus deletes a tenth of its retention at once. The limit excludes the samples of a server that has begun anew.
    const expiredMs = Math.min(ageMs / 2, ageMs / 10 + Math.max(0, this.#server.clock.nowMs() - atMs));
    const range = { minMs: oldestMs, maxMs: Math.ceil(oldestMs + precisionMs + Math.max(0, expiredMs)) };
    if (await new LabelApi(this.#server, signal).listsAny(range)) return;
    throw new LostHistoryError(
      `${this.#server.url} has lost history: at ${shownTime(atMs)} it had samples from about ${shownTime(oldestMs)} on, and now it lists none until ${shownTime(range.maxMs)}`,
    );
  }

  /** Rejects if the source queries stores, as Thanos does, and one that has a part of `range` is down. */
  async checkStores(range: TimeRange, signal: AbortSignal): Promise<void> {
    if (!this.#listsStores) return;
    let stores: (Store | null)[] = [];
    try {
      stores = Object.values((await this.#server.data('/api/v1/stores', {}, signal)) ?? {}).flat();
    } catch (error) {
      if (!(error instanceof SourceError) || error.kind !== 'fatal') throw error;
      this.#listsStores = false;
    }
    for (const store of stores) {
      const { name, lastError, minTime = -Infinity, maxTime = Infinity } = store ?? {};
      if (lastError && minTime <= range.maxMs && maxTime >= range.minMs)
        throw new Error(
          `${this.#server.url} leaves out the samples of its store ${name}, which is down: ${lastError}`,
        );
    }
  }
}
