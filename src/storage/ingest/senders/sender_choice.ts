/**
 * Makes one series of the samples that redundant senders scraped from the same target. Pure, and driven by sample time
 * alone, so it does not matter when or in which order requests arrive. docs/design/ingestion.md gives the rules.
 */
import { assert } from '../../../lib/base/index.ts';
import { isStartZero } from '../../../lib/model/index.ts';
import { gapIntervals, isCovered, silenceMsMax, skewMsMax } from './coverage.ts';
import { copySample, levelOf, newSample, type Sample } from './sample.ts';

/**
 * `next` follows the newest stored sample. A `late` one must be compared with the stored ones, by `judgeLate`. A `copy` is
 * covered by the samples chosen so far.
 */
export type Store = (kind: 'next' | 'late' | 'copy', sample: Sample, sender: string) => void;

/** Shared by the series of a target that have the same senders, so that they follow the same one. */
export interface TargetChoice {
  sender: string;
}

/** Prometheus holds samples back for up to 5 s, so a smaller lead says nothing about the other sender. */
const leadMsMin = 7_000;
/** Assumed until a sender has sent two samples. It is PromQL's default lookback. */
const unknownIntervalMs = 5 * 60_000;
/** Assumed instead for the wait of a staleness marker, which is of little use after the lookback. */
const usualIntervalMs = 60_000;
const intervalMsMax = 24 * 3_600_000;
const idleMsMin = 10 * 60_000;
/**
 * The interval is the shortest step between samples in the last two rounds of this many steps, so that an
 * outage is not mistaken for a long interval.
 */
const stepsPerRound = 3;
const pendingMax = 64;
const sendersMax = 8;
const forgetSenderMs = 3_600_000;

class Feed {
  readonly sender: string;
  newestMs = Number.NEGATIVE_INFINITY;
  /** The level of the newest sample that is not a staleness marker. */
  level = Number.NaN;
  /** Its newest sample is a staleness marker, or an `up` of 0. */
  isFailing = false;
  /** When its level last fell. */
  fellMs = Number.NEGATIVE_INFINITY;
  /** The time of this sender's last sample that was stored in a gap. */
  filledMs = Number.NEGATIVE_INFINITY;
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
    copySample(sample, this.pending[this.pendingCount++]);
  }

  /** As `hold`, for a sample that may be held already, or be older than one that is. */
  insert(sample: Sample): void {
    if (this.heldAt(sample.timeMs) !== undefined) return;
    this.hold(sample);
    this.pending = this.held.sort((a, b) => a.timeMs - b.timeMs);
  }

  heldAt(timeMs: number): Sample | undefined {
    for (let at = 0; at < this.pendingCount; at++)
      if (this.pending[at]?.timeMs === timeMs) return this.pending[at];
    return undefined;
  }

  get held(): Sample[] {
    return this.pending.slice(0, this.pendingCount);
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

export class SenderChoice {
  readonly #isUp: boolean;
  readonly #targetOf: (senders: readonly string[]) => TargetChoice;
  #target: TargetChoice | undefined;
  #feeds: Feed[] = [];
  #active: Feed | undefined;
  /** The time of the first stored sample of the active sender. */
  #activeSinceMs = Number.POSITIVE_INFINITY;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** The sample at `#lastMs` is deleted, so the next one of any sender is stored. */
  #isLastDeleted = false;
  /** NaN after a staleness marker. */
  #lastLevel = Number.NaN;
  /**
   * One bit for each of the last eight stored samples, set if its level fell other than in an isolated reset.
   * Zero means that the series may be a counter.
   */
  #decreases = 0;
  /**
   * The time of the last stored sample that was below half of its predecessor, and the level of that
   * predecessor.
   */
  #resetMs = Number.NEGATIVE_INFINITY;
  #levelBeforeReset = 0;
  #shortestStepMs = Number.POSITIVE_INFINITY;
  #shortestOfRoundMs = Number.POSITIVE_INFINITY;
  #steps = 0;
  /**
   * From this time to `#lastMs`, this owner has stored samples at most `#runStepMs` apart. Duplicates in that
   * range can be dropped without a read.
   */
  #runFromMs = Number.POSITIVE_INFINITY;
  #runStepMs = 0;
  /** The newest good sample of a former owner. Its sender may be one that this owner has not heard from yet. */
  #resumedMs = Number.NEGATIVE_INFINITY;
  /** All senders are silent, so a held sample is stored when it is offered again. */
  #isOverdue = false;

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

  /** `judgeLate` needs only the stored samples within this distance of an out-of-order one. */
  get reachMs(): number {
    return Math.ceil(silenceMsMax(this.#intervalMs));
  }

  /** The series may be forgotten after this long without a sample. A slow one must stay until its next scrape. */
  get idleMs(): number {
    const hasEnded = !this.#isUp && this.#feeds.every(({ isFailing }) => isFailing);
    if (hasEnded) return idleMsMin;
    return Math.max(idleMsMin, this.#hasInterval ? 3 * this.#intervalMs : intervalMsMax + idleMsMin);
  }

  get #hasInterval(): boolean {
    return this.#shortestStepMs < Number.POSITIVE_INFINITY;
  }

  get #intervalMs(): number {
    return this.#hasInterval ? Math.min(this.#shortestStepMs, intervalMsMax) : unknownIntervalMs;
  }

  /** The sender's sample of that time, if it is neither stored nor dropped yet. */
  heldAt(sender: string, timeMs: number): Sample | undefined {
    for (const feed of this.#feeds) if (feed.sender === sender) return feed.heldAt(timeMs);
    return undefined;
  }

  /** Whether the newest stored sample makes a held one unnecessary, whatever arrives later. */
  covers(held: Sample): boolean {
    if (this.#isLastDeleted || Number.isNaN(this.#lastLevel) || this.#isFailure(held)) return false;
    return this.#hasInterval && held.timeMs - this.#lastMs <= this.#intervalMs / 2;
  }

  /** Ends the wait for the other sender if no sender has been heard for too long. The caller then offers `held` again. */
  expire(held: Sample, silentMs: number): boolean {
    const intervalMs = held.isStale && !this.#hasInterval ? usualIntervalMs : this.#intervalMs;
    if (silentMs <= silenceMsMax(intervalMs)) return false;
    this.#isOverdue = true;
    return true;
  }

  /** Continues after the samples that a former owner of the shard stored, in ascending order. */
  resume(stored: readonly Sample[]): void {
    const steps = stored.slice(1).map(({ timeMs }, at) => timeMs - (stored[at] as Sample).timeMs);
    this.#shortestStepMs = steps.sort((a, b) => a - b)[(steps.length - 1) >> 1] ?? this.#shortestStepMs;
    for (const sample of stored) this.#noteStored(sample);
    // The replicas may lack these samples, so a retry must reach the store.
    this.#runFromMs = Number.POSITIVE_INFINITY;
    const newest = stored.at(-1);
    if (newest !== undefined && !this.#isFailure(newest)) this.assumeLiveAt(newest.timeMs);
  }

  /** Another sender may have had a good sample at that time, so one sender's failure soon after it is held. */
  assumeLiveAt(timeMs: number): void {
    this.#resumedMs = Math.max(this.#resumedMs, timeMs);
  }

  /** Held samples were acknowledged before the deletion, and deleted samples cover nothing. */
  noteDeletion(fromMs: number, toMs: number): void {
    for (const feed of this.#feeds) {
      feed.pending = feed.held.filter(({ timeMs }) => timeMs < fromMs || timeMs > toMs);
      feed.pendingCount = feed.pending.length;
    }
    this.#runFromMs = Number.POSITIVE_INFINITY;
    if (this.#lastMs >= fromMs && this.#lastMs <= toMs) this.#isLastDeleted = true;
  }

  offer(sender: string, sample: Sample, store: Store): void {
    const feed = this.#feedOf(sender, sample.timeMs);
    const isNewest = sample.timeMs > feed.newestMs;
    if (isNewest) this.#noteNewest(feed, sample);
    if (sample.timeMs <= this.#lastMs) {
      this.#offerLate(feed, sample, store);
      return;
    }
    let chosen: Feed | undefined;
    if (isNewest) {
      feed.hold(sample);
      chosen = this.#choose(feed, sample.timeMs);
    } else {
      feed.insert(sample);
      if (this.#isOverdue) chosen = feed;
    }
    if (chosen === undefined) return;
    if (chosen !== this.#active) this.#switchTo(chosen);
    if (chosen.pendingCount > 0) this.#flush(chosen, store);
  }

  /**
   * `stored` has the series' samples around the out-of-order one, in ascending order. A `fill` is inserted
   * into `stored`. A `repeat` is stored already, but perhaps not replicated.
   */
  judgeLate(sender: string, sample: Sample, stored: Sample[]): 'fill' | 'repeat' | 'copy' {
    const feed = this.#feedOf(sender, sample.timeMs);
    const at = stored.findLastIndex(({ timeMs }) => timeMs < sample.timeMs) + 1;
    const [before, after] = [stored[at - 1], stored[at]];
    if (after?.timeMs === sample.timeMs)
      return Object.is(levelOf(after), levelOf(sample)) ? 'repeat' : 'copy';
    const around = {
      before,
      after,
      intervalMs: this.#hasInterval ? this.#intervalMs : 0,
      mayBeCounter: this.#mayBeCounter,
      followsOwn: before?.timeMs === feed.filledMs,
    };
    if (!this.#wasInUse(feed, sample) && isCovered(sample, around)) return 'copy';
    feed.filledMs = sample.timeMs;
    stored.splice(at, 0, sample);
    return 'fill';
  }

  get #mayBeCounter(): boolean {
    return this.#decreases === 0 && !this.#isUp;
  }

  #wasInUse(feed: Feed, { timeMs }: Sample): boolean {
    return feed === this.#active && timeMs >= this.#activeSinceMs;
  }

  #offerLate(feed: Feed, sample: Sample, store: Store): void {
    if (isStartZero(sample.timeMs, sample.startMs)) return;
    const isInRun = sample.timeMs >= this.#runFromMs && this.#runStepMs <= gapIntervals * this.#intervalMs;
    store(!isInRun || this.#wasInUse(feed, sample) ? 'late' : 'copy', sample, feed.sender);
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
    if (stepMs < Number.POSITIVE_INFINITY && !sample.isStale && (this.#isUp || !feed.isFailing))
      this.#noteStep(stepMs);
    this.#isOverdue = false;
    feed.newestMs = sample.timeMs;
    feed.isFailing = this.#isFailure(sample);
    if (sample.isStale) return;
    const level = levelOf(sample);
    if (level < feed.level) feed.fellMs = sample.timeMs;
    feed.level = level;
  }

  #noteStep(stepMs: number): void {
    this.#shortestStepMs = Math.min(this.#shortestStepMs, stepMs);
    this.#shortestOfRoundMs = Math.min(this.#shortestOfRoundMs, stepMs);
    this.#steps = (this.#steps + 1) % stepsPerRound;
    if (this.#steps > 0) return;
    this.#shortestStepMs = this.#shortestOfRoundMs;
    this.#shortestOfRoundMs = Number.POSITIVE_INFINITY;
  }

  #isFailure({ isStale, value }: Sample): boolean {
    return isStale || (this.#isUp && value === 0);
  }

  /** `feed` has just sent a sample that is newer than all stored ones. Undefined: wait for the other sender. */
  #choose(feed: Feed, timeMs: number): Feed | undefined {
    const active = this.#active;
    if (feed.isFailing) {
      const windowMs = silenceMsMax(this.#intervalMs);
      for (const one of this.#feeds) if (!one.isFailing && timeMs - one.newestMs <= windowMs) return one;
      if (timeMs - this.#resumedMs <= windowMs && !this.#hasOtherFailed(feed)) return undefined;
      if (active?.isFailing !== true) return feed;
    } else if (this.#isLastDeleted || active?.isFailing !== false || feed.sender === this.#target?.sender)
      return feed;
    const leadMs = timeMs - this.#lastMs;
    const isAhead =
      leadMs > leadMsMin && (feed.pendingCount >= 2 || leadMs > gapIntervals * this.#intervalMs);
    return isAhead || feed.pendingCount === pendingMax ? feed : active;
  }

  /** Whether another sender has failed since the former owner's last sample. */
  #hasOtherFailed(feed: Feed): boolean {
    return this.#feeds.some((one) => one !== feed && one.isFailing && one.newestMs > this.#resumedMs);
  }

  #switchTo(feed: Feed): void {
    if (this.#target !== undefined && this.#active !== undefined) this.#target.sender = feed.sender;
    this.#active = feed;
    this.#activeSinceMs = Number.POSITIVE_INFINITY;
  }

  #flush(feed: Feed, store: Store): void {
    for (let at = 0; at < feed.pendingCount; at++) {
      const sample = feed.pending[at] as Sample;
      const isChecked = sample.timeMs < this.#activeSinceMs || sample.isStale;
      if (isChecked && !this.#mayFollow(feed, at)) {
        // A failed scrape is kept unless the other sender covers its time.
        if (this.#isUp && sample.value === 0) store('late', sample, feed.sender);
        continue;
      }
      assert(
        sample.timeMs > this.#lastMs,
        'ingest invariant violated: held samples are newer than the stored ones',
      );
      this.#activeSinceMs = Math.min(this.#activeSinceMs, sample.timeMs);
      this.#noteStored(sample);
      store('next', sample, feed.sender);
    }
    feed.pendingCount = 0;
    for (const other of this.#feeds) {
      let count = 0;
      for (; count < other.pendingCount; count++) {
        const sample = other.pending[count] as Sample;
        if (sample.timeMs > this.#lastMs) break;
        if (!sample.isStale) this.#offerLate(other, sample, store);
      }
      other.dropPending(count);
    }
  }

  /** Whether a sender's first sample after a switch continues the series without a false reset or a false end. */
  #mayFollow(feed: Feed, at: number): boolean {
    const sample = feed.pending[at] as Sample;
    const stepMs = sample.timeMs - this.#lastMs;
    // Skip a failure if its sender has recovered since, because the other sender was in use meanwhile.
    if (this.#isFailure(sample)) return feed.isFailing && at === feed.pendingCount - 1;
    if (this.#isLastDeleted) return true;
    // A staleness marker does not stand for a sample, however close.
    if (stepMs < this.#intervalMs / 10 && stepMs < 1_000 && !Number.isNaN(this.#lastLevel)) return false;
    const level = levelOf(sample);
    const skewMs = Math.max(this.#intervalMs, skewMsMax);
    const hasFallen = feed.fellMs <= sample.timeMs && feed.fellMs > this.#lastMs - 2 * skewMs;
    if (level < this.#lastLevel) {
      const isOwnReset = hasFallen && feed.fellMs > this.#resetMs + 2 * skewMs;
      return !this.#mayBeCounter || isOwnReset || stepMs > Math.max(2 * this.#intervalMs, skewMsMax);
    }
    // If the sender's clock is ahead, a value from before the stored reset can have a timestamp after it.
    const isNearReset = sample.timeMs - this.#resetMs <= skewMs && !this.#isUp;
    return !isNearReset || hasFallen || level <= this.#levelBeforeReset / 2;
  }

  #noteStored(sample: Sample): void {
    const { timeMs } = sample;
    const level = levelOf(sample);
    this.#runStepMs = Math.max(this.#runStepMs, timeMs - this.#lastMs);
    if (this.#runStepMs > gapIntervals * this.#intervalMs || this.#runFromMs > timeMs) {
      this.#runFromMs = timeMs;
      this.#runStepMs = 0;
    }
    if (sample.isStale) this.#runFromMs = Number.POSITIVE_INFINITY;
    const isReset = level >= 0 && level < this.#lastLevel / 2;
    const isLoneReset = isReset && timeMs - this.#resetMs > 8 * this.#intervalMs;
    this.#decreases = ((this.#decreases << 1) | Number(level < this.#lastLevel && !isLoneReset)) & 0xff;
    if (isReset) {
      this.#resetMs = timeMs;
      this.#levelBeforeReset = this.#lastLevel;
    }
    this.#lastMs = timeMs;
    this.#isLastDeleted = false;
    this.#lastLevel = level;
  }
}
