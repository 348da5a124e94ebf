/**
 * Writes the groups to storage as a scrape job would, on one node. It marks the series that end between two of its own
 * writes, and has the staleness module mark those that the previous node left behind.
 */

import type { KeyedEntry } from '../../cluster/index.ts';
import type { PushWriterChange } from '../../collect/staleness/index.ts';
import { type Clock, inSlices, type Pace } from '../../lib/base/index.ts';
import {
  type FloatHistogram,
  formatFloatG,
  Labels,
  metricNameLabel,
  setStaleNaN,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import { decodeGroup, decodeValues, exposedFamilies, exposedLabels, type Family } from './group.ts';
import { storedSamples } from './samples.ts';
import { newPace, type Steps } from './steps.ts';

interface Deps {
  readonly clock: Clock;
  readonly intervalMs: () => number;
  readonly append: (batch: WriteBatch) => Promise<void>;
  /** Called after the first complete write. */
  readonly markLeftovers: (times: Omit<PushWriterChange, 'groupIds'>) => Promise<void>;
}

const batchSamplesMax = 5_000;
/** Bounds the series that wait for a marker. The others end after the lookback delta. */
const endedMax = 200_000;

const staleMarker = new Float64Array(1);
setStaleNaN(staleMarker, 0);

/** Scrapes store `le="1"` as `le="1.0"`. */
const boundText = (bound: number): string => formatFloatG(bound + 0).replace(/^-?\d+$/, '$&.0');

function* seriesOf(
  entries: Iterable<KeyedEntry>,
): Generator<{ family: Family; labels: Labels; value: number | FloatHistogram }> {
  for (const { payload } of entries) {
    const group = decodeGroup(payload);
    for (const family of exposedFamilies(group)) {
      for (const [pushed, values] of family.metrics) {
        const common = exposedLabels(group, pushed);
        for (const { suffix, bound, value } of storedSamples(family.type, decodeValues(values))) {
          const pairs = [...common, [metricNameLabel, family.name + suffix] as const];
          if (bound !== undefined) pairs.push([bound[0], boundText(bound[1])]);
          yield { family, labels: Labels.fromPairs(pairs), value };
        }
      }
    }
  }
}

export class Sampler {
  readonly #deps: Deps;
  readonly #ended = new Map<string, Labels>();
  #seen: ReadonlySet<KeyedEntry> = new Set();
  /** The interval in which all groups were last written. */
  #writtenSlot: number | undefined;
  /** The interval of the last call of `write`. */
  #lastSlot: number | undefined;
  #writtenMs: number | undefined;
  #firstMs: number | undefined;
  #hasMarkedLeftovers = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Call when another node becomes the writer. */
  reset(): void {
    this.#writtenSlot = undefined;
    this.#lastSlot = undefined;
    this.#writtenMs = undefined;
    this.#seen = new Set();
    this.#ended.clear();
    this.#firstMs = undefined;
    this.#hasMarkedLeftovers = false;
  }

  /** The samples of another writer may have arrived, as after a network partition. */
  markLeftoversAgain(): void {
    if (this.#hasMarkedLeftovers) this.#firstMs = undefined;
    this.#hasMarkedLeftovers = false;
  }

  /**
   * Writes the changed groups, and all groups once per interval or after a failure. A stand-in may repeat pushes that the leader
   * has replaced. So both write all groups at the interval's start, where the leader's values win, and a stand-in begins only there.
   */
  async write(entries: readonly KeyedEntry[], isStandIn: boolean): Promise<void> {
    const { clock, intervalMs } = this.#deps;
    const pace = newPace(clock);
    const nowMs = Math.floor(clock.nowMs());
    const slot = Math.floor(nowMs / intervalMs());
    const beginsSlot = slot > (this.#lastSlot ?? slot);
    this.#lastSlot = slot;
    if (isStandIn && !beginsSlot && this.#writtenMs === undefined) return;
    const isAligned = beginsSlot || (isStandIn && slot !== this.#writtenSlot);
    const timeMs = isAligned ? slot * intervalMs() : nowMs;
    const changed = await inSlices(this.#compare(entries), pace);
    const due = slot === this.#writtenSlot ? changed : entries;
    this.#writtenSlot = undefined;
    if (due.length > 0) this.#writtenMs = timeMs;
    const marksLeftovers = !this.#hasMarkedLeftovers && due === entries;
    const firstMs = this.#firstMs ?? timeMs;
    if (marksLeftovers) this.#firstMs = firstMs;
    await this.#append(due, timeMs, pace);
    if (marksLeftovers) {
      await this.#deps.markLeftovers({ firstMs, completedMs: timeMs, intervalMs: intervalMs() });
      this.#hasMarkedLeftovers = true;
    }
    this.#writtenSlot = slot;
  }

  /**
   * Leaves the groups to another writer, and marks the series that are not in `continued`. The markers directly follow
   * the last samples, so they do not end a series that the other writer has stored since.
   */
  async handOver(continued: readonly KeyedEntry[]): Promise<void> {
    const writtenMs = this.#writtenMs;
    if (writtenMs !== undefined) {
      const pace = newPace(this.#deps.clock);
      await inSlices(this.#compare(continued), pace);
      await this.#append([], writtenMs + 1, pace);
    }
    this.reset();
  }

  /** Notes the series that have ended, and returns the new and changed groups. */
  *#compare(entries: readonly KeyedEntry[]): Steps<KeyedEntry[]> {
    const changed = entries.filter((entry) => !this.#seen.has(entry));
    if (changed.length === 0 && entries.length === this.#seen.size) return [];
    const current = new Set(entries);
    for (const { labels } of seriesOf([...this.#seen].filter((entry) => !current.has(entry)))) {
      if (this.#ended.size < endedMax) this.#ended.set(labels.key(), labels);
      yield;
    }
    for (const { labels } of seriesOf(this.#ended.size > 0 ? changed : [])) {
      this.#ended.delete(labels.key());
      yield;
    }
    this.#seen = current;
    return changed;
  }

  /** An unavailable shard fails the call, but does not keep the later batches from being written. */
  async #append(entries: readonly KeyedEntry[], timeMs: number, pace: Pace): Promise<void> {
    let batch = new WriteBatchBuilder();
    const errors: unknown[] = [];
    const flush = async (): Promise<void> => {
      await this.#deps.append(batch.finish()).catch((error: unknown) => errors.push(error));
      batch = new WriteBatchBuilder();
    };
    for (const { family, labels, value } of seriesOf(entries)) {
      if (typeof value === 'number') batch.add(labels, timeMs, value);
      else batch.addHistogram(labels, timeMs, value);
      const type = family.type === 'untyped' ? 'unknown' : family.type;
      batch.addMetadata({ metric: family.name, type, unit: '', help: family.help ?? '' });
      if (batch.sampleCount >= batchSamplesMax) await flush();
      if (pace.due) await pace.pause();
    }
    for (const labels of this.#ended.values()) {
      batch.addFrom(labels, timeMs, staleMarker, 0);
      if (batch.sampleCount >= batchSamplesMax) await flush();
    }
    if (batch.sampleCount > 0) await flush();
    if (errors.length > 0) throw errors[0];
    this.#ended.clear();
  }
}
