/** How often the requests to this node have named each metric. The counts are saved in the data directory. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import { type ControlCall, controlCall } from '../../lib/calls/index.ts';
import { replaceFile, unlessMissing } from '../../lib/disk/index.ts';
import { type MetricKey, namedMetrics } from './named_metrics.ts';

const formatVersion = 1;
const saveIntervalMs = 60_000;
/** Beyond these, the key that has been unused for the longest time is forgotten. */
const namesMax = 50_000;
const patternsMax = 200;
const keyLengthMax = 1_000;

export type UseCount = readonly [key: MetricKey, requests: number, lastMs: number];

export interface UseReport {
  readonly sinceMs: number;
  readonly counts: readonly UseCount[];
}

export class UseCounts {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #log: Logger;
  /** Least recently used first. */
  readonly #names = new Map<MetricKey, UseCount>();
  readonly #patterns = new Map<MetricKey, UseCount>();
  #sinceMs: number;
  #timer: Timer | undefined;
  #saving: Promise<void> = Promise.resolve();

  constructor(directory: string, { clock, log }: { clock: Clock; log: Logger }) {
    this.#path = join(directory, 'metric-use.json');
    this.#clock = clock;
    this.#log = log;
    this.#sinceMs = clock.nowMs();
  }

  /** A damaged file is reported, and counting starts over. */
  async load(): Promise<void> {
    try {
      const text = await unlessMissing(readFile(this.#path, 'utf8'));
      if (text === undefined) return;
      const { version, sinceMs, counts } = JSON.parse(text) as UseReport & { version: number };
      if (version !== formatVersion) throw new Error(`unsupported version ${version}`);
      for (const count of counts) this.#add(count);
      this.#sinceMs = sinceMs;
    } catch (error) {
      this.#log.warn(
        { path: this.#path, err: errorText(error) },
        'Failed to read the counts of metric use; starting over',
      );
    }
  }

  /** The query or the selectors of one request. */
  note(texts: readonly string[]): void {
    const nowMs = this.#clock.nowMs();
    for (const key of new Set(texts.flatMap((text) => [...namedMetrics(text)]))) {
      if (key.length <= keyLengthMax) this.#add([key, 1, nowMs]);
    }
    this.#timer ??= this.#clock.after(saveIntervalMs, () => void this.save());
  }

  report(): UseReport {
    return { sinceMs: this.#sinceMs, counts: [...this.#names.values(), ...this.#patterns.values()] };
  }

  /** Does nothing without new counts, and never rejects. */
  save(): Promise<void> {
    if (this.#timer === undefined) return this.#saving;
    this.#timer.cancel();
    this.#timer = undefined;
    this.#saving = this.#saving
      .then(() => replaceFile(this.#path, JSON.stringify({ version: formatVersion, ...this.report() })))
      .catch((error: unknown) => {
        this.#log.warn(
          { path: this.#path, err: errorText(error) },
          'Failed to save the counts of metric use',
        );
      });
    return this.#saving;
  }

  #add([key, requests, lastMs]: UseCount): void {
    const [counts, max] = key.startsWith('~') ? [this.#patterns, patternsMax] : [this.#names, namesMax];
    // A new key is copied, because a slice would keep the whole of a long query in memory.
    const [kept, before] = counts.get(key) ?? [Buffer.from(key).toString(), 0];
    counts.delete(kept);
    counts.set(kept, [kept, before + requests, lastMs]);
    if (counts.size > max) counts.delete(counts.keys().next().value as MetricKey);
  }
}

export const metricUseCall: ControlCall<void, UseReport> = controlCall('metricUse');
