/**
 * Finds the time ranges in which no node scraped a job's targets in a shard. A target's first scrape on this node, its
 * first after a pause, or its disappearance is compared with the previous scrape. That is read like a query, from a
 * complete replica, because another node may have scraped meanwhile.
 */
import { jobsOf, type MarkerDeps, type Staleness, type TargetWriter } from '../../collect/staleness/index.ts';
import { type Clock, CodedError, errorText, type Logger } from '../../lib/base/index.ts';
import {
  hasShard,
  isStaleAt,
  type KnownGap,
  Labels,
  matchersCovering,
  missedBetween,
} from '../../lib/model/index.ts';
import type { ClusterView } from '../../storage/shards/index.ts';
import { afterDeletions } from './deleted_scrapes.ts';

/** Time for the scrapes that were in flight, and for the nodes that are starting. */
const settleMs = 10_000;
/**
 * One node scrapes all targets of a shard, so checking a few of each job is enough. More are checked only if these
 * have no previous scrape.
 */
const foundMax = 3;
const suspectsMax = 32;
/** Suspects that are further apart may follow different interruptions. */
const sameEventMs = 30_000;
/** After a shorter outage, a removed target gets a staleness marker. */
const markedMs = 300_000;
/** Per shard. They pile up only while the shard has no complete replica. */
const groupsMax = 4_096;
/** How far back to search for the previous scrape, tried in this order. */
const reachesMs = [600_000, 3 * 3_600_000, 7 * 86_400_000, Number.POSITIVE_INFINITY];

interface Deps extends Pick<MarkerDeps, 'read'> {
  readonly view: ClusterView;
  readonly staleness: Pick<Staleness, 'listedTarget'>;
  readonly shardOf: (labels: Labels) => number;
  readonly reportGap: (gap: KnownGap) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface WatchedTarget {
  readonly describe: () => TargetWriter;
  readonly intervalMs: number;
  /** No node has scraped it before. */
  readonly isNew: boolean;
  /** It is not listed in its shard. */
  readonly isLocal: boolean;
}

interface Suspect {
  readonly writer: TargetWriter;
  /** The target as it was configured at its previous scrape, if that is known. */
  readonly former: TargetWriter | undefined;
  /** When the present configuration took its place. */
  readonly configuredMs: number;
  /** The end of the possible gap. */
  readonly timestampMs: number;
}

/** Targets with the same job and interval that may have missed the same scrapes. */
interface Group {
  readonly suspects: Suspect[];
  /** The `job` labels of their series. Undefined stands for any. */
  readonly jobs: Set<string | undefined>;
  /** Some of their series are in other shards. */
  isShared: boolean;
}

type Range = Pick<KnownGap, 'fromMs' | 'toMs'>;

const heartbeatOf = ({ heartbeat }: TargetWriter): Labels => Labels.fromSortedFlat(heartbeat);

export class ScrapeGaps {
  readonly #deps: Deps;
  /** On the monotonic clock. */
  readonly #startedMs: number;
  /** Keyed by the targets' shard at the time they were recorded. */
  readonly #groups = new Map<number, Map<string, Group>>();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#startedMs = deps.clock.monotonicMs();
  }

  /** Returns a function to call with each stored scrape of the target, before the staleness module lists it. */
  watch({ describe, intervalMs, isNew, isLocal }: WatchedTarget): (timestampMs: number) => void {
    const schedule = { intervalMs, startedMs: 0 };
    const configuredMs = this.#deps.clock.nowMs();
    let lastMs: number | undefined;
    return (timestampMs) => {
      if (lastMs === undefined) {
        if (!isNew) this.#noteFirst({ writer: describe(), configuredMs, timestampMs }, isLocal);
      } else if (missedBetween(lastMs, timestampMs, schedule) !== undefined)
        this.interrupted(describe(), timestampMs);
      lastMs = timestampMs;
    };
  }

  /** The target was due until that time, and may not have been scraped. */
  interrupted(writer: TargetWriter, timestampMs: number): void {
    this.#note({ writer, former: writer, configuredMs: timestampMs, timestampMs });
  }

  #noteFirst(suspect: Omit<Suspect, 'former'>, isLocal: boolean): void {
    const { view, staleness, shardOf } = this.#deps;
    const heartbeat = heartbeatOf(suspect.writer);
    const shard = shardOf(heartbeat);
    const former = staleness.listedTarget(shard, suspect.writer.id);
    const mayBeListedElsewhere =
      !this.#isSettled(shard) ||
      view.table.shards[shard]?.inSync.includes(view.self) !== true ||
      view.table.placement?.jobs.some(({ job }) => job === heartbeat.get('job')) === true;
    // A target that is not listed was not due, whatever samples it has from earlier times.
    if (former !== undefined || isLocal || mayBeListedElsewhere) this.#note({ ...suspect, former });
  }

  #note(suspect: Suspect): void {
    const { writer, former = writer, timestampMs } = suspect;
    const shard = this.#deps.shardOf(heartbeatOf(writer));
    const groups = this.#groups.get(shard) ?? new Map<string, Group>();
    if (!this.#groups.has(shard)) this.#checkLater(shard);
    this.#groups.set(shard, groups);
    const key = `${Math.floor(timestampMs / sameEventMs)} ${writer.intervalMs} ${writer.job}`;
    const group: Group = groups.get(key) ?? { suspects: [], jobs: new Set(), isShared: false };
    if (groups.size < groupsMax) groups.set(key, group);
    if (group.suspects.length < suspectsMax) group.suspects.push(suspect);
    for (const one of [writer, former]) {
      for (const job of jobsOf(one) ?? [undefined]) group.jobs.add(job);
      group.isShared ||= one.isShared;
    }
  }

  #checkLater(shard: number): void {
    this.#deps.clock.after(settleMs, () => void this.#checkShard(shard));
  }

  /** Never rejects. */
  async #checkShard(shard: number): Promise<void> {
    const groups = this.#groups.get(shard) ?? new Map<string, Group>();
    for (const [key, group] of [...groups]) {
      try {
        if (await this.#check(group)) groups.delete(key);
      } catch (error) {
        this.#deps.log.debug(
          { shard, err: errorText(error) },
          'Failed to look for a gap in the scrapes; retrying',
        );
      }
    }
    if (groups.size > 0) this.#checkLater(shard);
    else this.#groups.delete(shard);
  }

  /** Resolves with false if the group must be checked again. */
  async #check(group: Group): Promise<boolean> {
    const { view, shardOf, clock, reportGap } = this.#deps;
    const found = new Map<number, number>();
    for (const suspect of group.suspects) {
      const [shard, of] = [shardOf(heartbeatOf(suspect.writer)), view.table.shards.length];
      // A timestamp in the future comes from a wrong clock.
      if (found.get(shard) === foundMax || suspect.timestampMs > clock.nowMs()) continue;
      if (!this.#isSettled(shard)) return false;
      const lastMs = await this.#previousMs(suspect.writer, suspect.timestampMs);
      if (lastMs === undefined) continue;
      const knownMs = afterDeletions(lastMs, suspect.writer, this.#deps.view.deletions.after(0));
      // A deleted target says nothing about the others.
      if (knownMs === lastMs) found.set(shard, (found.get(shard) ?? 0) + 1);
      const range = await this.#missedSince(lastMs, knownMs, suspect);
      if (range === undefined) continue;
      const jobs = [...group.jobs];
      reportGap({
        cause: 'not_scraped',
        ...range,
        ...(!group.isShared && { shards: { numbers: [shard], of } }),
        ...(jobs.every((job) => job !== undefined) && { series: jobs.map((job) => ({ job })) }),
      });
    }
    return true;
  }

  async #missedSince(lastMs: number, knownMs: number, suspect: Suspect): Promise<Range | undefined> {
    const { writer, former, configuredMs, timestampMs } = suspect;
    const { clock } = this.#deps;
    const startedMs = clock.nowMs() - clock.monotonicMs() + this.#startedMs;
    const missed = (untilMs: number, intervalMs: number): Range | undefined =>
      missedBetween(knownMs, untilMs, { intervalMs, startedMs });
    if (former === undefined) {
      if (this.#hasVanishedAfter(lastMs, writer)) return undefined;
      const range = missed(timestampMs, writer.intervalMs);
      // The interval may have been longer.
      const earlierMs = range && (await this.#previousMs(writer, lastMs));
      return earlierMs === undefined || missed(timestampMs, lastMs - earlierMs) ? range : undefined;
    }
    // After a change to a longer interval, the wait for the first scrape is no gap by itself.
    const isMissed =
      missed(Math.min(configuredMs, timestampMs), former.intervalMs) ??
      missed(timestampMs, writer.intervalMs);
    return isMissed && missed(timestampMs, former.intervalMs);
  }

  /** A target that was removed during a long outage has no staleness marker, but the gap after its last scrape is known. */
  #hasVanishedAfter(lastMs: number, writer: TargetWriter): boolean {
    const { view, shardOf } = this.#deps;
    const heartbeat = heartbeatOf(writer);
    const follows = (gap: KnownGap): boolean =>
      gap.cause === 'not_scraped' &&
      gap.fromMs <= lastMs + writer.intervalMs + sameEventMs &&
      gap.toMs >= lastMs + markedMs &&
      hasShard(gap, shardOf(heartbeat)) &&
      gap.series?.some((labels) => labels['job'] === heartbeat.get('job')) === true;
    return view.state.gaps?.some(follows) === true;
  }

  /** Whether the shard's in-sync replicas have all of its samples. */
  #isSettled(shard: number): boolean {
    const { hasQuorum, isSplitting, state, table } = this.#deps.view;
    if (!hasQuorum || isSplitting || (state.unlisted?.length ?? 0) > 0) return false;
    return table.shards[shard]?.holders.length === 0;
  }

  /** The time of the previous scrape, unless the target has ended since. Rejects if no complete replica responds. */
  async #previousMs(writer: TargetWriter, beforeMs: number): Promise<number | undefined> {
    const heartbeat = heartbeatOf(writer);
    const matchers = matchersCovering([heartbeat]);
    const toMs = Math.ceil(beforeMs) - 1;
    for (const reachMs of reachesMs) {
      const request = { matchers, fromMs: Math.max(0, toMs - reachMs), toMs, isNewestOnly: true };
      const { series, isIncomplete } = await this.#deps.read(request, new AbortController().signal);
      if (isIncomplete) throw new CodedError('unavailable', 'the shard cannot be read in full');
      // Another target may have all of these labels and more.
      const own = series.find(({ labels }) => labels.equals(heartbeat));
      const at = own?.timestamps.findLastIndex((timeMs) => timeMs <= toMs) ?? -1;
      if (own !== undefined && at >= 0) return isStaleAt(own, at) ? undefined : own.timestamps[at];
    }
    return undefined;
  }
}
