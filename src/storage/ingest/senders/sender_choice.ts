/**
 * Makes one series of the samples that redundant senders scraped from the same target. Pure, and driven by sample time
 * alone, so it does not matter when or in which order requests arrive. docs/design/senders.md gives the rules.
 */
import type { FloatHistogram } from '../../../lib/model/index.ts';

/** The caller may reuse the object for the next sample. */
export interface Sample {
  timeMs: number;
  value: number;
  isStale: boolean;
  histogram: FloatHistogram | null;
  startMs: number;
}

export const newSample = (): Sample => ({ timeMs: 0, value: 0, isStale: false, histogram: null, startMs: 0 });

/** `next` follows the newest stored sample, `fill` goes into an earlier gap, and `repeat` may be stored already. */
export type Store = (kind: 'next' | 'fill' | 'repeat', sample: Sample) => void;

/** Shared by the series of a target that have the same senders, so that they follow the same one. */
export interface TargetChoice {
  sender: string;
}

/** Prometheus holds samples back for up to 5 s, so a smaller lead says nothing about the other sender. */
const leadMsMin = 7_000;
/** How long after its last sample a sender still counts as scraping the series, beyond two intervals. */
const silenceMsMax = 10_000;
/** The largest difference between the senders' clocks that is hidden, unless two intervals are longer. */
const skewMsMax = 5_000;
const intervalMsDefault = 60_000;
const pendingMax = 64;
const gapsMax = 4;
const sendersMax = 8;
const forgetSenderMs = 3_600_000;

class Feed {
  readonly sender: string;
  newestMs = Number.NEGATIVE_INFINITY;
  /** Of the newest sample that is no staleness marker. */
  level = Number.NaN;
  /** Its newest sample is a staleness marker, or an `up` of 0. */
  isFailing = false;
  /** Its counter has been reset since it was last in use, so a lower value is real. */
  hasReset = false;
  /** The first `pendingCount` are newer than the newest stored sample. The objects are reused. */
  pending: Sample[] = [];
  pendingCount = 0;

  constructor(sender: string) {
    this.sender = sender;
  }

  hold(sample: Sample): void {
    if (this.pendingCount === pendingMax) this.dropPending(1);
    // Unlike `push`, this reserves no spare room, which most of the many series never need.
    if (this.pendingCount === this.pending.length) this.pending = this.pending.concat(newSample());
    const held = this.pending[this.pendingCount++] as Sample;
    held.timeMs = sample.timeMs;
    held.value = sample.value;
    held.isStale = sample.isStale;
    held.histogram = sample.histogram;
    held.startMs = sample.startMs;
  }

  dropPending(count: number): void {
    const { pending } = this;
    this.pendingCount -= count;
    for (let at = 0; at < this.pendingCount; at++) {
      const dropped = pending[at] as Sample;
      pending[at] = pending[at + count] as Sample;
      pending[at + count] = dropped;
    }
  }
}

interface Gap {
  /** The stored samples on both sides. */
  afterMs: number;
  lowest: number;
  readonly beforeMs: number;
  readonly highest: number;
}

const levelOf = ({ histogram, value }: Sample): number => histogram?.count ?? value;

export class SenderChoice {
  readonly #isUp: boolean;
  readonly #targetOf: (senders: readonly string[]) => TargetChoice;
  #target: TargetChoice | undefined;
  #feeds: Feed[] = [];
  #active: Feed | undefined;
  /** The time of the first stored sample of the active sender. */
  #activeSinceMs = Number.POSITIVE_INFINITY;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** NaN after a staleness marker. */
  #lastLevel = Number.NaN;
  /** One bit for each of the last eight stored samples that was lower than the one before. None: it may be a counter. */
  #decreases = 0;
  #intervalMs = intervalMsDefault;
  #gaps: Gap[] | undefined;
  /** The newest good sample of a former owner. Its sender may be one that this owner has not heard from yet. */
  #resumedMs = Number.NEGATIVE_INFINITY;

  constructor(isUp: boolean, targetOf: (senders: readonly string[]) => TargetChoice) {
    this.#isUp = isUp;
    this.#targetOf = targetOf;
  }

  /** The senders of this series, with the time of their newest sample. */
  get feeds(): readonly {
    readonly sender: string;
    readonly newestMs: number;
    readonly isFailing: boolean;
  }[] {
    return this.#feeds;
  }

  get activeSender(): string | undefined {
    return this.#active?.sender;
  }

  get target(): TargetChoice | undefined {
    return this.#target;
  }

  /** Continues after the samples that a former owner of the shard stored, in ascending order. */
  resume(stored: readonly Sample[]): void {
    const steps = stored.slice(1).map(({ timeMs }, at) => timeMs - (stored[at] as Sample).timeMs);
    this.#intervalMs = steps.sort((a, b) => a - b)[(steps.length - 1) >> 1] ?? this.#intervalMs;
    for (const sample of stored) this.#noteStored(sample);
    const newest = stored.at(-1);
    if (newest !== undefined && !this.#isFailure(newest)) this.#resumedMs = newest.timeMs;
  }

  offer(sender: string, sample: Sample, store: Store): void {
    const feed = this.#feedOf(sender, sample.timeMs);
    const isNewest = sample.timeMs > feed.newestMs;
    if (isNewest) this.#noteNewest(feed, sample);
    if (sample.timeMs <= this.#lastMs) {
      if (feed === this.#active && sample.timeMs >= this.#activeSinceMs) store('repeat', sample);
      else this.#fill(sample, store);
      return;
    }
    if (!isNewest) return;
    feed.hold(sample);
    const chosen = this.#choose(feed, sample.timeMs);
    if (chosen === undefined) return;
    if (chosen !== this.#active) this.#switchTo(chosen);
    if (chosen.pendingCount > 0) this.#flush(chosen, store);
  }

  #feedOf(sender: string, timeMs: number): Feed {
    for (const feed of this.#feeds) if (feed.sender === sender) return feed;
    const feed = new Feed(sender);
    const recent = this.#feeds.filter(
      (one) => one === this.#active || timeMs - one.newestMs < forgetSenderMs,
    );
    this.#feeds = [...recent.sort((a, b) => b.newestMs - a.newestMs).slice(0, sendersMax - 1), feed];
    this.#target = this.#targetOf(this.#feeds.map((one) => one.sender).sort());
    if (this.#target.sender === '') this.#target.sender = this.#active?.sender ?? sender;
    return feed;
  }

  #noteNewest(feed: Feed, sample: Sample): void {
    const stepMs = sample.timeMs - feed.newestMs;
    // One missed scrape must not pass for a longer interval.
    if (stepMs < Number.POSITIVE_INFINITY && !sample.isStale && !feed.isFailing)
      this.#intervalMs = Math.min(stepMs, this.#intervalMs * 1.1);
    feed.newestMs = sample.timeMs;
    feed.isFailing = this.#isFailure(sample);
    if (sample.isStale) return;
    const level = levelOf(sample);
    if (level < feed.level) feed.hasReset = true;
    else if (level >= this.#lastLevel) feed.hasReset = false;
    feed.level = level;
  }

  #isFailure({ isStale, value }: Sample): boolean {
    return isStale || (this.#isUp && value === 0);
  }

  /** `feed` has just sent a sample that is newer than all stored ones. Undefined: wait for the other sender. */
  #choose(feed: Feed, timeMs: number): Feed | undefined {
    const active = this.#active;
    if (feed.isFailing) {
      const windowMs = 2 * this.#intervalMs + silenceMsMax;
      for (const one of this.#feeds) if (!one.isFailing && timeMs - one.newestMs <= windowMs) return one;
      if (this.#feeds.length === 1 && timeMs - this.#resumedMs <= windowMs) return undefined;
      if (active?.isFailing !== true) return feed;
    } else if (active === undefined || active.isFailing || feed.sender === this.#target?.sender) return feed;
    const isAhead = feed.pendingCount >= 2 && timeMs - this.#lastMs > leadMsMin;
    return isAhead || feed.pendingCount === pendingMax ? feed : active;
  }

  #switchTo(feed: Feed): void {
    if (this.#target !== undefined && this.#active !== undefined) this.#target.sender = feed.sender;
    this.#active = feed;
    this.#activeSinceMs = Number.POSITIVE_INFINITY;
  }

  #flush(feed: Feed, store: Store): void {
    for (let at = 0; at < feed.pendingCount; at++) {
      const sample = feed.pending[at] as Sample;
      if (sample.timeMs < this.#activeSinceMs && !this.#mayFollow(feed, at)) continue;
      this.#activeSinceMs = Math.min(this.#activeSinceMs, sample.timeMs);
      this.#noteStored(sample);
      store('next', sample);
    }
    feed.pendingCount = 0;
    for (const other of this.#feeds) {
      let count = 0;
      for (; count < other.pendingCount; count++) {
        const sample = other.pending[count] as Sample;
        if (sample.timeMs > this.#lastMs) break;
        this.#fill(sample, store);
      }
      other.dropPending(count);
    }
  }

  /** Whether a sender's first sample after a switch continues the series without a false reset or a false end. */
  #mayFollow(feed: Feed, at: number): boolean {
    const sample = feed.pending[at] as Sample;
    const stepMs = sample.timeMs - this.#lastMs;
    // The sender has recovered since, and the other one was in use meanwhile.
    if (this.#isFailure(sample)) return feed.isFailing && at === feed.pendingCount - 1;
    if (stepMs < this.#intervalMs / 10 && stepMs < 1_000) return false;
    const looksReset = levelOf(sample) < this.#lastLevel && this.#decreases === 0 && !feed.hasReset;
    return !looksReset || stepMs > Math.max(2 * this.#intervalMs, skewMsMax);
  }

  #noteStored(sample: Sample): void {
    const level = sample.isStale ? Number.NaN : levelOf(sample);
    if (sample.timeMs - this.#lastMs > 1.5 * this.#intervalMs && this.#lastMs > Number.NEGATIVE_INFINITY) {
      const gap = { afterMs: this.#lastMs, lowest: this.#lastLevel, beforeMs: sample.timeMs, highest: level };
      this.#gaps = [...(this.#gaps ?? []).slice(1 - gapsMax), gap];
    }
    this.#decreases = ((this.#decreases << 1) | Number(level < this.#lastLevel)) & 0xff;
    this.#lastMs = sample.timeMs;
    this.#lastLevel = level;
  }

  #fill(sample: Sample, store: Store): void {
    if (this.#gaps === undefined || sample.isStale) return;
    const { timeMs } = sample;
    const level = levelOf(sample);
    const marginMs = this.#intervalMs / 10;
    for (const gap of this.#gaps) {
      if (timeMs <= gap.afterMs + marginMs || timeMs >= gap.beforeMs - marginMs) continue;
      // Between two rising values of what may be a counter, any other value would look like a reset.
      const isRising = this.#decreases === 0 && gap.lowest <= gap.highest;
      const isNearEdge =
        Math.min(timeMs - gap.afterMs, gap.beforeMs - timeMs) <= Math.max(this.#intervalMs, skewMsMax);
      if (isRising && isNearEdge && (level < gap.lowest || level > gap.highest)) return;
      gap.afterMs = timeMs;
      gap.lowest = level;
      store('fill', sample);
      return;
    }
  }
}
