/**
 * A worker's view of the shard table and the members. The router, the executor and the scrapers read it, and wait on
 * it when it is stale.
 */

import { emptyTable, type ShardTable, sampleEpoch, splitCount } from '../../cluster/index.ts';
import { type Clock, CodedError, type Timer } from '../../lib/base/index.ts';
import {
  type Assignment,
  type Backdating,
  descendantsOf,
  hasShard,
  joinBackdating,
  type NodeSet,
  StaleTableError,
} from '../../lib/model/index.ts';
import { emptyPolicy, type Policy } from '../policy/index.ts';
import { actorErrorCodes } from './errors.ts';
import { KnownDeletions } from './known_deletions.ts';
import type { ClusterState, StreamListeners } from './messages.ts';
import { assignmentOf, isListed, isSameOwnership, shardsMoved } from './table_view.ts';

/** How many past tables are kept to tell whether the shards of a request have moved since. */
const pastTablesMax = 64;
/**
 * How long a node that failed to respond is avoided. By then it is either declared dead or worth another try.
 */
const avoidMs = 10_000;
const deletionWaitMs = 1_000;
/** How long a request waits for news of a split, and for this worker to divide its stores. */
const splitWaitMs = { unknown: 2_000, dividing: 10_000 } as const;

export class ClusterView {
  /** Set when the worker begins to divide its stores. */
  awaitedSplits = 0;
  /** The last attempt to divide the stores has failed, so requests do not wait for the next. */
  isSplitStalled = false;
  /** Other replicas are to take over until this worker has divided its stores. */
  yieldsShards = false;
  readonly #clock: Clock;
  readonly #past = new Map<number, ShardTable>();
  readonly #waiting = new Set<() => void>();
  /** Nodes that just failed to respond. */
  readonly #avoided = new Map<string, Timer>();
  #state: ClusterState;
  #deletions = new KnownDeletions();
  /** The backdating of this worker's own writes, which the cluster state may not include yet. */
  #backdating: Backdating | undefined;
  #assignment: Assignment;
  /** The assignment for small queries, computed on first use. */
  #near: Assignment | undefined;
  /** When this worker first saw the current ownership of each shard, on the monotonic clock. */
  #ownedSinceMs: number[] = [];
  /** By shard, the nodes that are down and were settled under the owner before this one. */
  #settledBefore: (readonly string[] | undefined)[] = [];
  /** Shards for which this node was an in-sync replica and no longer is one. Other nodes have all their data. */
  readonly #released = new Set<number>();
  /** Infinite until `setSettleTime`, so no shard counts as settled before that. */
  #settleMs = Number.POSITIVE_INFINITY;

  constructor(self: string, shards: number, clock: Clock) {
    this.#clock = clock;
    this.#state = { self, table: emptyTable(shards), live: [] };
    this.#assignment = assignmentOf(this.#state.table, { live: new Set(), isSettled: () => false });
  }

  /** How long a new owner needs until every target has been scraped and every rule evaluated once. */
  setSettleTime(settleMs: number): void {
    this.#settleMs = settleMs;
    this.#assign();
  }

  get settleMs(): number {
    return this.#settleMs;
  }

  /** A new object after every update. */
  get state(): ClusterState {
    return this.#state;
  }

  get deletions(): KnownDeletions {
    return this.#deletions;
  }

  /** Resolves with whether this worker learns of that deletion within a second. Raft reaches the nodes at different moments. */
  learnsOfDeletion(number: number): Promise<boolean> {
    return this.until(() => this.#deletions.last >= number, deletionWaitMs);
  }

  /** The number of splits in the table. A shard number is valid only under the same number of splits. */
  get splits(): number {
    return splitCount(this.table);
  }

  /** The stores no longer match the table. */
  get isSplitting(): boolean {
    return this.awaitedSplits > this.splits;
  }

  /** Whether a shard number chosen under that number of splits is valid for both the table and the stores. */
  isAt(splits: number): boolean {
    return splits === this.splits && !this.isSplitting;
  }

  /** Resolves when the table and the stores have at least that many splits. Rejects with `shard_unavailable` if that takes long. */
  async awaitSplits(splits = 0, signal?: AbortSignal): Promise<void> {
    const hasSplit = (): boolean => !this.isSplitting && this.splits >= splits;
    if (hasSplit()) return;
    if (!(await this.until(hasSplit, () => this.#splitWaitMs(), signal)))
      throw new CodedError(actorErrorCodes.unavailable, `${this.self} has not split its shards yet`);
  }

  #splitWaitMs(): number {
    if (this.isSplitStalled) return 0;
    if (this.isSplitting) return splitWaitMs.dividing;
    return this.table.version === 0 ? 0 : splitWaitMs.unknown;
  }

  get self(): string {
    return this.#state.self;
  }

  get clusterId(): string {
    return this.#state.clusterId ?? '';
  }

  get table(): ShardTable {
    return this.#state.table;
  }

  /** The version of the table that brought the placement rules in force; 0: there are none. */
  get placedSince(): number {
    return this.#state.table.placement?.since ?? 0;
  }

  get assignment(): Assignment {
    // Shards become settled as time passes, so an assignment with unsettled ones is recomputed.
    if (this.#assignment.missing.some(({ isSettled }) => !isSettled)) this.#assign();
    return this.#assignment;
  }

  /** The assignment for a small query: it prefers this node's replicas, and uses few other nodes. */
  get nearAssignment(): Assignment {
    if (this.#near?.missing.some(({ isSettled }) => !isSettled) === true) this.#near = undefined;
    this.#near ??= this.assignmentWithout(this.#avoided, true);
    return this.#near;
  }

  /** Whether a live node other than `nodeId`, and not `silent`, is a complete replica of any of these shards. */
  hasReplicas(nodeId: string, shards: readonly number[], silent: NodeSet): boolean {
    const { live, table } = this.#state;
    const canRespond = (node: string): boolean => node !== nodeId && live.includes(node) && !silent.has(node);
    return shards.some((shard) => table.shards[shard]?.inSync.some(canRespond) === true);
  }

  /**
   * For a while, reads this node's shards from other in-sync replicas. Returns whether one that is not `silent` has
   * any of them.
   */
  avoid(nodeId: string, shards: readonly number[], silent: NodeSet): boolean {
    if (!this.hasReplicas(nodeId, shards, silent)) return false;
    this.#avoided.get(nodeId)?.cancel();
    this.#avoided.set(
      nodeId,
      this.#clock.after(avoidMs, () => {
        this.#avoided.delete(nodeId);
        this.#assign();
      }),
    );
    this.#assign();
    return true;
  }

  #hasOnlyOldData(shard: number, node: string, nowMs: number): boolean {
    const ownedMs = nowMs - (this.#ownedSinceMs[shard] ?? nowMs);
    return ownedMs >= this.#settleMs || this.#settledBefore[shard]?.includes(node) === true;
  }

  #assign(): void {
    this.#assignment = this.assignmentWithout(this.#avoided);
    this.#near = undefined;
  }

  /**
   * `avoided` nodes are read only where no other replica is available. `doubted` ones come before those. `isNear` is as in `nearAssignment`.
   */
  assignmentWithout(avoided: NodeSet, isNear = false, doubted?: NodeSet): Assignment {
    const nowMs = this.#clock.monotonicMs();
    const { table, live, unlisted, unreachable = [] } = this.#state;
    const living = new Set(live.filter((node) => !unreachable.includes(node)));
    const isSettled = (shard: number, node: string): boolean =>
      living.has(table.shards[shard]?.owner ?? '') && this.#hasOnlyOldData(shard, node, nowMs);
    const near = isNear ? { near: this.self } : {};
    const assignment = assignmentOf(table, {
      live: living,
      avoided: doubted ? { has: (node) => avoided.has(node) || this.#avoided.has(node) } : avoided,
      doubted,
      isSettled,
      unlisted,
      isCommitted: this.hasQuorum,
      ...near,
    });
    return { ...assignment, lacksQuorum: !this.hasQuorum, isNear };
  }

  isLive(nodeId: string): boolean {
    return this.#state.live.includes(nodeId);
  }

  isDemoted(nodeId: string): boolean {
    return this.#state.demoted?.includes(nodeId) === true;
  }

  /** Whether the node is up, is not demoted, and has room on its disk. */
  acceptsSamples(nodeId: string): boolean {
    return this.isLive(nodeId) && !this.isDemoted(nodeId) && this.#state.full?.includes(nodeId) !== true;
  }

  get live(): readonly string[] {
    return this.#state.live;
  }

  get policy(): Policy {
    return this.#state.policy ?? emptyPolicy;
  }

  /** Whether the cluster has no other member, up or down. */
  get isOnlyMember(): boolean {
    return this.#state.disks?.size === 1;
  }

  /** Whether any other node is live. */
  get hasOthers(): boolean {
    return this.#state.live.some((nodeId) => nodeId !== this.self);
  }

  get hasOlderMembers(): boolean {
    return this.#state.hasOlderMembers === true;
  }

  /** The ports on which a node's workers listen. */
  listenersOf(nodeId: string): StreamListeners | undefined {
    return this.#state.listeners?.get(nodeId);
  }

  /** Whether this node has a quorum and uses the committed table. */
  get hasQuorum(): boolean {
    return this.#state.lacksQuorum !== true && !this.isProvisional;
  }

  /** Whether this node may have data that the table does not list, and that other nodes may lack. */
  get isUnlisted(): boolean {
    return this.#state.unlisted?.includes(this.self) === true;
  }

  /** Undefined if no client has written any of the unlisted data. */
  get backdating(): Backdating | undefined {
    return joinBackdating(this.#state.backdating, this.#backdating);
  }

  addBackdating(backdating: Backdating): void {
    this.#backdating = joinBackdating(this.#backdating, backdating);
  }

  /** Whether the table was made locally, without a quorum. */
  get isProvisional(): boolean {
    return this.#state.isProvisional === true;
  }

  /** Whether other nodes have all of this node's data of the shard, and no query reads it here. */
  isReleased(shard: number): boolean {
    return this.#released.has(shard) && !this.isUnlisted;
  }

  /** A provisional `before` table says nothing about what other nodes have. */
  #noteReleased(before: ClusterState, after: ShardTable): void {
    const { self, table, isProvisional } = before;
    const later = after.splits?.slice(splitCount(table)) ?? [];
    for (const shard of [...this.#released])
      for (const half of descendantsOf(shard, later)) this.#released.add(half);
    for (const [shard, entry] of after.shards.entries()) {
      if (isListed(entry, self)) this.#released.delete(shard);
      else if (
        isProvisional !== true &&
        table.shards[shard % table.shards.length]?.inSync.includes(self) === true
      )
        this.#released.add(shard);
    }
  }

  /** Throws CodedError `too_few_copies` if the shard has fewer in-sync replicas than `copies`. */
  requireReplicas(shard: number, copies: number): void {
    const { inSync = [] } = this.table.shards[shard] ?? {};
    if (inSync.length >= copies) return;
    const text = `shard ${shard} has ${inSync.length} in-sync replicas, but --cluster.min-insync requires ${copies}`;
    throw new CodedError(actorErrorCodes.tooFewReplicas, text);
  }

  /** Whether a live former owner has yet to hand off a shard whose owner changed within `recentMs`. */
  awaitsHandoff(shard: number, recentMs: number): boolean {
    const { holders = [] } = this.table.shards[shard] ?? {};
    if (!holders.some((nodeId) => this.isLive(nodeId))) return false;
    return this.#clock.monotonicMs() - (this.#ownedSinceMs[shard] ?? 0) < recentMs;
  }

  /** Whether this node has found a loss in the shard that the Raft group does not list yet. */
  hasPendingLoss(shard: number): boolean {
    return this.#state.pendingLosses?.some((gap) => hasShard(gap, shard)) === true;
  }

  isUnverified(shard: number): boolean {
    return this.#state.unverified?.has(shard) === true;
  }

  owns(shard: number): boolean {
    return this.table.shards[shard]?.owner === this.self;
  }

  /** The epoch under which the owner stores samples now; 0 for an unknown shard. */
  sampleEpoch(shard: number): number {
    const entry = this.table.shards[shard];
    return entry === undefined ? 0 : sampleEpoch(entry);
  }

  /** Applies an update, ignoring a table older than the known one. */
  update(news: ClusterState): void {
    const isOld = news.table.version < this.#state.table.version;
    const { table, disks, unverified, isProvisional = false } = isOld ? this.#state : news;
    const state = { ...news, table, unverified, isProvisional, ...(disks === undefined ? {} : { disks }) };
    const nowMs = this.#clock.monotonicMs();
    const before = this.#state.table;
    this.#settledBefore = state.table.shards.map((entry, shard) => {
      const former = before.shards[shard];
      if (isSameOwnership(former, entry)) return this.#settledBefore[shard];
      // The recent samples of a living former owner stay readable, so its move must not hold the rules again.
      if (former === undefined || !state.live.includes(former.owner)) return undefined;
      return former.holders.filter(
        (id) => !state.live.includes(id) && this.#hasOnlyOldData(shard, id, nowMs),
      );
    });
    this.#ownedSinceMs = state.table.shards.map((entry, shard) =>
      isSameOwnership(before.shards[shard], entry) ? (this.#ownedSinceMs[shard] ?? nowMs) : nowMs,
    );
    if (!isOld) this.#noteReleased(this.#state, table);
    if (news.deletions !== undefined && news.deletions !== this.#state.deletions)
      this.#deletions = new KnownDeletions(news.deletions);
    this.#state = state;
    if (!isProvisional && !this.isUnlisted) this.#backdating = undefined;
    this.#assign();
    this.#past.set(state.table.version, state.table);
    const oldest = this.#past.keys().next().value;
    if (this.#past.size > pastTablesMax && oldest !== undefined) this.#past.delete(oldest);
    for (const wake of [...this.#waiting]) wake();
  }

  /**
   * Throws StaleTableError if, since `version`, any of `shards` changed owner, this node stopped being an in-sync
   * replica, or the placement rules changed. A caller with a newer table is trusted.
   */
  checkFresh(version: number, shards: readonly number[]): void {
    if (this.isSplitting) throw new StaleTableError(version, this.table.version);
    if (version >= this.table.version) return;
    if (version < this.placedSince) throw new StaleTableError(version, this.table.version);
    const asked = this.#newestUpTo(version);
    if (
      asked === undefined ||
      shardsMoved(asked, this.table, shards) ||
      shards.some(
        (shard) => asked.shards[shard]?.inSync.includes(this.self) === true && !this.#hasPart(shard),
      )
    ) {
      throw new StaleTableError(version, this.table.version);
    }
  }

  /** Whether this node's data counts as part of the shard. */
  #hasPart(shard: number): boolean {
    const { inSync = [], holders = [] } = this.table.shards[shard] ?? {};
    return this.isUnlisted || inSync.includes(this.self) || holders.includes(this.self);
  }

  /**
   * Tables in quick succession are reported as one, so the requested version may be unknown. A shard that has not
   * moved since an earlier version has not moved since that one.
   */
  #newestUpTo(version: number): ShardTable | undefined {
    let newest: ShardTable | undefined;
    for (const table of this.#past.values()) if (table.version <= version) newest = table;
    return newest;
  }

  /** Calls `listener` after every update. */
  onUpdate(listener: () => void): void {
    this.#waiting.add(listener);
  }

  /** Resolves with whether the condition holds within `waitMs`. Both are evaluated at each update. Rejects with the signal's reason. */
  async until(holds: () => boolean, waitMs: number | (() => number), signal?: AbortSignal): Promise<boolean> {
    const startMs = this.#clock.monotonicMs();
    while (!holds()) {
      const leftMs = startMs + (typeof waitMs === 'number' ? waitMs : waitMs()) - this.#clock.monotonicMs();
      if (leftMs <= 0) return false;
      await this.changed(Math.ceil(leftMs), signal);
    }
    return true;
  }

  /** Resolves at the next update, or after `delayMs`. Rejects with the signal's reason. */
  changed(delayMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(wake);
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const wake = (): void => {
        end();
        resolve();
      };
      const onAbort = (): void => {
        end();
        reject(signal?.reason);
      };
      const timer = this.#clock.after(delayMs, wake);
      this.#waiting.add(wake);
      if (signal?.aborted) onAbort();
      else signal?.addEventListener('abort', onAbort, { once: true });
    });
  }
}
