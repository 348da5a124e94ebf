/**
 * A store's view of retention and downsampling: what results hide now, what may be removed from the disk, and how long blocks
 * may be. docs/design/storage.md has the rules.
 */
import {
  compileScope,
  type HistoryInForce,
  type HistoryRules,
  keptMs,
  longestRetentionMs,
  type PastChanges,
} from '../../../lib/model/index.ts';
import type { SeriesSet, Tombstone } from '../block/format/tombstone.ts';
import { compactedBlockRangeMs, lengthForAge } from '../block/limits.ts';
import { type Cut, Stage } from './stage.ts';

/** What the cluster has agreed on, as a worker sees it. */
export interface ClusterHistory {
  readonly rules: HistoryInForce | undefined;
  /** The longest retention time of the other nodes, which applies here too; the largest safe integer for no limit. */
  readonly othersRetentionMs?: number | undefined;
  /** The retention time on record, likewise. It stays until a shorter one is recorded with its grace period. */
  readonly agreedRetentionMs?: number | undefined;
  /** Without a quorum, the rules may have been undone elsewhere. */
  readonly hasQuorum: boolean;
  /** False until the rules are known, because they limit the length of blocks. */
  readonly allowsLongBlocks: boolean;
}

export interface NodeRetention {
  /** 0: no limit. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  readonly outOfOrderWindowMs: number;
  /** The longest retention in this node's policy file, which the cluster may not have agreed on yet. */
  readonly policyFileLongestMs?: number | undefined;
}

interface Deps {
  readonly clock: { nowMs(): number; monotonicMs(): number };
  readonly pastChanges: PastChanges;
}

/** Time for a node that has just found a quorum to catch up with the Raft log. */
const catchUpMs = 30_000;
/** Younger samples may be in the head, or still being compared. */
const removedAgeMsMin = 6 * 3_600_000;
/** Cached results show expired samples for at most this share of the shortest retention. */
const cachedExpiryShare = 0.01;

/** The series that have one retention time. */
export interface Lifetime extends SeriesSet {
  /** Infinity for the node's retention, if that has no limit. */
  readonly timeMs: number;
}

/** One for each entry, and last that of all other series. */
export function lifetimesOf({ retention = [] }: HistoryRules, nodeRetentionMs: number): Lifetime[] {
  const selectors = compileScope(retention.map(({ match }) => match));
  return [...selectors, []].map((matchers, i) => ({
    matchers,
    except: selectors.slice(0, i),
    timeMs: retention[i]?.timeMs ?? (nodeRetentionMs || Number.POSITIVE_INFINITY),
  }));
}

const noExpiries: readonly Tombstone[] = [];

export class History {
  /** How long any series is kept; 0: no limit. Older blocks are dropped whole. */
  retentionMs = 0;
  /** The same for blocks in a bucket, whose grace period a full disk does not end. */
  bucketRetentionMs = 0;
  /** The longest retention that is configured now, without the former ones; 0: no limit. */
  configuredMs = 0;
  stage: Stage = Stage.none;
  /** The longest retention of all nodes and of the rules, as last known to be current. It outlives a restart. */
  confirmedLongestMs = 0;
  /** The end of the last block that the size limit has dropped since the start. */
  droppedForSizeMs = 0;
  /** As of the last round of maintenance. */
  isOverSize = false;
  /** While blocks wait for a bucket, how much more the store may take regardless of the size limit. Negative: what it has to free. */
  spareDiskBytes: () => Promise<number> | undefined = () => undefined;
  readonly #deps: Deps;
  #node: NodeRetention;
  #cluster: ClusterHistory = { rules: undefined, hasQuorum: false, allowsLongBlocks: false };
  #quorumSinceMs = Number.POSITIVE_INFINITY;
  /** Empty without retention entries. */
  #lifetimes: readonly (Lifetime & Pick<Tombstone, 'spared'>)[] = [];
  #shortestMs = Number.POSITIVE_INFINITY;
  #lifetimesKey = '';
  #cachePeriod = 0;
  /**
   * The configured retention for which a short disk has ended the grace period. That holds when there is room again,
   * or the other replicas would send back what was deleted.
   */
  #hastenedMs: number | undefined;

  constructor(node: NodeRetention, deps: Deps) {
    this.#node = node;
    this.#deps = deps;
    this.#update();
  }

  get outOfOrderWindowMs(): number {
    return this.#node.outOfOrderWindowMs;
  }

  /** Without the policy; 0: no limit. */
  get nodeRetentionMs(): number {
    return this.#node.retentionMs;
  }

  get hasSizeLimit(): boolean {
    return this.#node.retentionBytes > 0;
  }

  get hasRules(): boolean {
    return this.#lifetimes.length > 0 || this.stage !== Stage.none;
  }

  /** The age from which results hide the series that no entry matches. Undefined: they show what is stored. */
  get hiddenAgeMs(): number | undefined {
    return this.#lifetimes.at(-1)?.timeMs;
  }

  configure(node: NodeRetention): void {
    this.#node = node;
    this.#update();
  }

  /** Makes this node's retention time outlive a restart, until the cluster has recorded it. */
  rememberOwn(): void {
    const ownMs = this.#node.retentionMs || Number.MAX_SAFE_INTEGER;
    this.confirmedLongestMs = Math.max(this.confirmedLongestMs, ownMs);
  }

  /** Gives up the samples that only a former retention keeps, because new samples need their space. */
  noteShortDisk(): void {
    // Without a table, the retention of the other nodes and of the policy is not known.
    if (!this.#cluster.allowsLongBlocks) return;
    this.#hastenedMs = this.configuredMs;
    this.#update();
  }

  follow(cluster: ClusterHistory): void {
    this.#cluster = cluster;
    this.#quorumSinceMs = cluster.hasQuorum
      ? Math.min(this.#quorumSinceMs, this.#deps.clock.monotonicMs())
      : Number.POSITIVE_INFINITY;
    this.#update();
  }

  /** Decides what may be removed at that time. To be called before each round of maintenance. */
  advance(confirmedMs: number): void {
    const { clock, pastChanges } = this.#deps;
    const { rules } = this.#cluster;
    const isCurrent = clock.monotonicMs() - this.#quorumSinceMs >= catchUpMs;
    const isInGrace = rules !== undefined && confirmedMs < rules.graceEndMs;
    const { othersRetentionMs = 0, agreedRetentionMs = 0 } = this.#cluster;
    this.confirmedLongestMs = Math.max(
      isCurrent ? 0 : this.confirmedLongestMs,
      othersRetentionMs,
      agreedRetentionMs,
      longestRetentionMs(rules ?? {}),
      isInGrace ? rules.formerLongestMs : 0,
    );
    this.#update();
    const stage =
      isCurrent && rules !== undefined && !isInGrace ? this.#stageAt(rules, confirmedMs) : Stage.none;
    if (stage.id !== this.stage.id) this.stage = stage;
    const period = Math.floor(clock.nowMs() / (this.#shortestMs * cachedExpiryShare));
    if (period !== this.#cachePeriod) pastChanges.note(0, clock.nowMs());
    this.#cachePeriod = period;
  }

  /** Downsampling changes the results that are cached from this time on. */
  noteRewritten(fromMs: number): void {
    this.#deps.pastChanges.note(fromMs, this.#deps.clock.nowMs());
  }

  /** What hides the expired samples from this time on. */
  expiries(fromMs: number): readonly Tombstone[] {
    if (this.#lifetimes.length === 0) return noExpiries;
    const nowMs = Math.floor(this.#deps.clock.nowMs());
    if (fromMs >= nowMs - this.#shortestMs) return noExpiries;
    return this.#lifetimes
      .filter(({ timeMs }) => fromMs < nowMs - timeMs)
      .map((one) => ({
        ...one,
        number: 0,
        fromMs: -Infinity,
        toMs: nowMs - one.timeMs - 1,
        fromSequence: -Infinity,
        throughSequence: Infinity,
      }));
  }

  /**
   * The maximum length of a block whose end has this age. Each retention or downsampling rule that will later
   * reach the block limits its length, because a rule is applied to a whole block at once. `heldMs` is the
   * age of the shard's oldest block, which serves as the retention time under a size limit.
   */
  lengthMaxMs(ageMs: number, heldMs: number): number {
    const { rules, allowsLongBlocks } = this.#cluster;
    if (!allowsLongBlocks) return compactedBlockRangeMs;
    const ruleAgesMs = [
      ...this.#lifetimes.map(({ timeMs }) => timeMs),
      ...(rules?.downsampling ?? []).map(({ afterMs }) => afterMs),
    ];
    const agesMs = [
      ...ruleAgesMs.filter((ruleMs) => ageMs < ruleMs),
      this.configuredMs || Number.POSITIVE_INFINITY,
      this.#node.retentionBytes > 0 ? heldMs : Number.POSITIVE_INFINITY,
    ];
    return lengthForAge(Math.min(...agesMs));
  }

  /**
   * Applies the changes of settings that cannot wait for the next round of maintenance. None of them removes
   * more from the disk.
   */
  #update(): void {
    const { rules, othersRetentionMs = 0, agreedRetentionMs = 0 } = this.#cluster;
    const { retentionMs: ownMs, policyFileLongestMs = 0 } = this.#node;
    const retentionMs = keptMs(ownMs, othersRetentionMs, agreedRetentionMs);
    const isInGrace = rules !== undefined && this.#deps.clock.nowMs() < rules.graceEndMs;
    if (isInGrace) this.stage = Stage.none;
    this.configuredMs = keptMs(
      ownMs,
      othersRetentionMs,
      policyFileLongestMs,
      longestRetentionMs(rules ?? {}),
    );
    const formerMs = [agreedRetentionMs, isInGrace ? rules.formerLongestMs : 0, this.confirmedLongestMs];
    this.bucketRetentionMs = keptMs(this.configuredMs, ...formerMs);
    if (this.#hastenedMs !== this.configuredMs || this.#hastenedMs === this.bucketRetentionMs)
      this.#hastenedMs = undefined;
    this.retentionMs = this.#hastenedMs ?? this.bucketRetentionMs;
    // While a former retention keeps blocks on the disk, the node's retention has to hide them.
    const hides =
      (rules?.retention ?? []).length > 0 || (isInGrace && this.bucketRetentionMs !== retentionMs);
    const key = hides ? JSON.stringify([rules?.retention, retentionMs]) : '';
    if (key === this.#lifetimesKey) return;
    this.#lifetimesKey = key;
    this.stage = Stage.none;
    const lifetimes = hides ? lifetimesOf(rules ?? {}, retentionMs) : [];
    this.#lifetimes = lifetimes.map((one) => ({ ...one, spared: new WeakSet() }));
    this.#shortestMs = Math.min(...lifetimes.map(({ timeMs }) => timeMs));
    this.#deps.pastChanges.note(0, this.#deps.clock.nowMs());
  }

  #stageAt({ downsampling = [] }: HistoryRules, nowMs: number): Stage {
    const cutOf = (set: SeriesSet, ageMs: number): Cut => {
      const stepMs = lengthForAge(ageMs);
      return { ...set, beforeMs: Math.floor((nowMs - Math.max(ageMs, removedAgeMsMin)) / stepMs) * stepMs };
    };
    const longestMs = this.retentionMs || Number.POSITIVE_INFINITY;
    const expired = this.#lifetimes
      .filter(({ timeMs }) => timeMs < longestMs)
      .map((one) => cutOf(one, one.timeMs));
    const downsampled = downsampling.map(({ match, afterMs, resolutionMs }) => {
      // A summary would hide a sample that arrives later within its span.
      const ageMs = Math.max(afterMs, this.outOfOrderWindowMs + removedAgeMsMin);
      return { ...cutOf({ matchers: compileScope([match]).flat() }, ageMs), resolutionMs };
    });
    return expired.length + downsampled.length === 0 ? Stage.none : new Stage(expired, downsampled);
  }
}
