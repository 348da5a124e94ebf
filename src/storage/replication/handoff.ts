/**
 * Hands off the data that a shard's owner lacks. If the table lists the handoff, the node then reports it to
 * the Raft group, so that queries stop reading the shard here. A node that is not a replica deletes its data
 * once every query that may still read it has ended. A replica also hands off unacknowledged records, which
 * the table does not list.
 */

import { dataNodes, type ShardEntry } from '../../cluster/index.ts';
import {
  CodedError,
  Counter,
  errorText,
  type Logger,
  type Registry,
  type Timer,
} from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import { type BatchMetadata, WriteBatchBuilder } from '../../lib/model/index.ts';
import type { Router } from '../ingest/index.ts';
import {
  actorErrorCodes,
  type ClusterView,
  foundDataCall,
  type HostedShards,
  handedOverCall,
  isListed,
} from '../shards/index.ts';
import type { BlockCopy, ShardReader } from '../tsdb/index.ts';
import { assertDeletable } from './invariants.ts';
import type { Moves } from './moves.ts';
import { OwnerSync } from './sync/owner_sync.ts';
import { type BlockDeps, sendBlock } from './sync/sent_blocks.ts';

/** Most shards are small, and each takes several round trips. */
const shardsAtOnce = 4;
/** How long a query may outlive its timeout. */
const queryMarginMs = 30_000;
/** Pause after a failed attempt. */
const retryAfterMs = 2_000;

type Shards = Pick<HostedShards, 'hosted' | 'isMine' | 'store' | 'change'>;

interface Deps extends BlockDeps {
  readonly log: Logger;
  readonly registry: Registry;
  readonly control: Thread;
  readonly moves: Pick<Moves, 'expect' | 'awaitBudget'>;
  /** How long a query may run, and so still read handed-off data. */
  readonly queryTimeoutMs: number;
  /** The shard's unsent remote write positions, for the owner to continue from. */
  readonly notesOf?: (store: ShardReader) => readonly BatchMetadata[];
}

export class Handoff {
  readonly #view: ClusterView;
  readonly #hosted: Shards;
  readonly #router: Pick<Router, 'write'>;
  readonly #deps: Deps;
  readonly #samples: Counter;
  #isRunning = false;
  /** The state changed during a round, so another is needed. */
  #isStale = false;
  #isStopped = false;
  /** At most one timer, however many shards failed. */
  #retry: Timer | undefined;
  /** Shards whose owner has acknowledged the whole handoff, with the epoch of that ownership. */
  readonly #given = new Map<number, number>();
  /** Shards that are being handed off, unless this node has owned them since. */
  readonly #giving = new Set<number>();
  /** Shards of which this replica has records that the owner lacks. */
  readonly #offered = new Set<number>();
  #isReporting = false;
  #timesShared = 0;
  /** Shards for which the table lists a pending handoff from this node. */
  readonly #held = new Set<number>();
  /** Deletions that are due later, by shard. */
  readonly #deletions = new Map<number, Timer>();

  constructor(view: ClusterView, hosted: Shards, router: Pick<Router, 'write'>, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#router = router;
    this.#deps = deps;
    this.#samples = new Counter({
      name: 'torchring_handover_samples_total',
      help: 'Samples handed off to shard owners.',
      registers: [deps.registry],
    });
  }

  /** To be called with every table. Starts a round, or schedules another after the current one. */
  check(): void {
    // Data stored under a provisional table has not been handed off, and the next committed table may name another
    // owner.
    if (this.#view.isProvisional) this.#giveAgain();
    // New writes have not been handed off. A round may outlast this node's ownership.
    for (const shard of this.#hosted.hosted) {
      const isHolder = this.#isHolder(shard);
      // A new handoff request means that this node has other data than was assumed.
      const isAskedAgain = isHolder && !this.#held.has(shard);
      if (isHolder) this.#held.add(shard);
      else this.#held.delete(shard);
      if (!isAskedAgain && !this.#view.owns(shard)) continue;
      this.#given.delete(shard);
      this.#giving.delete(shard);
    }
    for (const [shard, timer] of this.#deletions) {
      if (this.#isDisposable(shard)) continue;
      // Queries that start reading here now get the full delay too.
      timer.cancel();
      this.#deletions.delete(shard);
    }
    this.#startRounds();
  }

  /** This replica has samples that its owner may lack. */
  readonly offer = (shard: number): void => {
    this.#offered.add(shard);
    this.#startRounds();
  };

  #startRounds(): void {
    this.#isStale = true;
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    void this.#rounds();
  }

  /**
   * Resolves when a committed table of at least that version lists all local data. Rejects with CodedError
   * while this worker uses another table, when the Raft group is unreachable, or when a shard has no owner
   * yet. `timesShared` counts how often an owner without a quorum began to store data here; a change repeats
   * the handoffs.
   */
  async declareAll(version: number, timesShared: number): Promise<void> {
    if (timesShared !== this.#timesShared) {
      this.#timesShared = timesShared;
      this.#giveAgain();
      this.check();
    }
    if (this.#isReporting) throw unavailable('an earlier handoff is still being committed');
    // Under a provisional table all data looks correctly placed.
    if (this.#view.isProvisional || this.#view.table.version < version)
      throw unavailable(`shard table version ${version} has not arrived yet`);
    // Writes accepted under an earlier table may not be stored yet.
    await Promise.all(this.#hosted.hosted.map((shard) => this.#hosted.change(shard, { type: 'barrier' })));
    if (!(await this.#declare())) throw unavailable('the shard table does not list all local data yet');
  }

  #giveAgain(): void {
    this.#given.clear();
    this.#giving.clear();
  }

  /** Starts nothing more. Data that was not handed off or deleted stays, and is handled after the next start. */
  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    for (const timer of this.#deletions.values()) timer.cancel();
    this.#deletions.clear();
  }

  async #rounds(): Promise<void> {
    try {
      while (this.#isStale && !this.#isStopped) {
        this.#isStale = false;
        await this.#round();
      }
    } catch (error) {
      this.#deps.log.error({ err: errorText(error) }, 'Handoff failed; retrying with the next shard table');
    }
    this.#isRunning = false;
  }

  async #round(): Promise<void> {
    // There is no Raft leader to report to.
    if (this.#view.isProvisional || this.#view.isSplitting) return;
    await this.#declare();
    const isDue = (shard: number): boolean =>
      this.#hasLiveOwner(shard) &&
      (this.#isHolder(shard) ? !this.#isGiven(shard) : this.#offered.has(shard) || this.#isLeftover(shard));
    const shards = [...this.#view.table.shards.keys()].filter((shard) => this.#hosted.isMine(shard));
    const waiting = shards.filter(isDue).values();
    const giveSome = async (): Promise<void> => {
      for (const shard of waiting) if (!this.#isStopped) await this.#give(shard);
    };
    await Promise.all(Array.from({ length: shardsAtOnce }, giveSome));
    if (this.#isStopped) return;
    await this.#report();
    this.#planDeletions();
  }

  #hasLiveOwner(shard: number): boolean {
    return this.#view.isLive(this.#view.table.shards[shard]?.owner ?? '');
  }

  /**
   * Declares data that the table does not list, written without a quorum or left by a crash before its deletion.
   * Queries have to be sent here first; then it is handed off as usual. Resolves with whether the table lists
   * everything now.
   */
  async #declare(): Promise<boolean> {
    const { table, splits, isSplitting } = this.#view;
    if (isSplitting) return false;
    const unlisted = this.#hosted.hosted.filter((shard) => {
      const entry = table.shards[shard];
      if (entry === undefined || this.#isAccountedFor(entry) || this.#isLeftover(shard)) return false;
      return !this.#isGiven(shard) && (this.#hosted.store(shard)?.stats().samples ?? 0) > 0;
    });
    const shards = unlisted.filter((shard) => this.#hasLiveOwner(shard));
    if (shards.length === 0) return unlisted.length === 0;
    const found = callThread(this.#deps.control, foundDataCall, { shards, splits });
    const isTold = await this.#isCommitted('Found local data that the shard table does not list', found);
    return isTold && shards.length === unlisted.length;
  }

  #epochOf(shard: number): number {
    return this.#view.table.shards[shard]?.epoch ?? 0;
  }

  /** Whether the shard was handed off in the current epoch, or the other replicas have its data anyway. */
  #isGiven(shard: number): boolean {
    return this.#given.get(shard) === this.#epochOf(shard) || this.#view.isReleased(shard);
  }

  /**
   * Whether the shard was handed off to an earlier owner and its in-sync replicas, so that the table need not
   * list this node again. The new owner's stamps confirm this before the data is deleted.
   */
  #isLeftover(shard: number): boolean {
    const wasGiven = this.#given.has(shard) && !this.#isGiven(shard);
    return wasGiven && !this.#isRead(shard);
  }

  /** Other replicas may lack data stored here without a quorum, even if this one is listed as in sync. */
  #isAccountedFor(entry: ShardEntry): boolean {
    const { self, isUnlisted } = this.#view;
    return isUnlisted ? dataNodes(entry).includes(self) : isListed(entry, self);
  }

  #isHolder(shard: number): boolean {
    return this.#view.table.shards[shard]?.holders.includes(this.#view.self) === true;
  }

  /** Whether the table sends queries for the shard here. */
  #isRead(shard: number): boolean {
    const entry = this.#view.table.shards[shard];
    return entry === undefined || isListed(entry, this.#view.self);
  }

  /**
   * Returns a function that tells whether a handoff that begins now has become obsolete. A new owner needs
   * the whole shard, and after a split the shard number means other series. In both cases the new table
   * starts another round.
   */
  #watch(shard: number): () => boolean {
    const [{ splits }, epoch] = [this.#view, this.#epochOf(shard)];
    return () => this.#isStopped || !this.#view.isAt(splits) || this.#epochOf(shard) !== epoch;
  }

  async #give(shard: number): Promise<void> {
    const epoch = this.#epochOf(shard);
    this.#offered.delete(shard);
    // The table may have changed since the shards were listed.
    if (this.#view.owns(shard)) return;
    const isPending = this.#isHolder(shard);
    if (isPending || this.#isLeftover(shard)) this.#giving.add(shard);
    const isOver = this.#watch(shard);
    try {
      await this.#hosted.change(shard, { type: 'barrier' });
      const store = this.#hosted.store(shard);
      const notes = store === undefined || !isPending ? [] : (this.#deps.notesOf?.(store) ?? []);
      if (store !== undefined && !isOver()) await this.#send(store, isOver);
      // A retired store may have ended its copy early.
      if (isOver()) return;
      // Notes follow the samples that they refer to.
      if (notes.length > 0) {
        const batch = { ...new WriteBatchBuilder().finish(), metadata: notes };
        await this.#router.write(shard, batch, { handOverEpoch: 0, lastDeletion: 0 });
      }
    } catch (error) {
      if (isOver()) return;
      if (!isPending) this.#offered.add(shard);
      this.#deps.log[isPending ? 'warn' : 'debug'](
        { shard, err: errorText(error) },
        'Handoff failed; retrying',
      );
      this.#lookAgainLater();
      return;
    }
    if (this.#giving.delete(shard)) this.#given.set(shard, epoch);
  }

  #send(store: ShardReader, isOver: () => boolean): Promise<void> {
    return new OwnerSync(store, {
      ...this.#deps,
      view: this.#view,
      hosted: this.#hosted,
      isOver,
      sendBlock: (copy) => this.handOffBlock(store.shard, copy),
      onSamples: (samples) => this.#samples.inc(samples),
    }).run();
  }

  /** Resolves when the owner and its in-sync replicas have the block. Usually they have an identical one already. */
  async handOffBlock(shard: number, copy: BlockCopy): Promise<void> {
    const { owner = '', epoch = 0 } = this.#view.table.shards[shard] ?? {};
    const isOver = this.#watch(shard);
    const budget = (bytes: number): Promise<void> =>
      this.#deps.moves.awaitBudget(shard, owner, { cargo: 'blocks', bytes });
    const route = { node: owner, shard, epoch, placedSince: this.#view.placedSince, isOver, budget };
    const lastDeletion = this.#view.deletions.appliedTo(copy);
    const delivery = await sendBlock(copy, { ...route, lastDeletion }, this.#deps);
    if (delivery === 'ok') this.#samples.inc(copy.samples);
    else if (delivery !== 'hasBlock') throw unavailable(`${owner} did not accept a block: ${delivery}`);
  }

  /** Reports completed handoffs to the Raft group, and repeats that until the table shows them. */
  async #report(): Promise<void> {
    const shards = [...this.#given.keys()].filter((shard) => this.#isGiven(shard) && this.#isHolder(shard));
    if (shards.length === 0) return;
    const epochs = shards.map((shard) => this.#epochOf(shard));
    this.#isReporting = true;
    const report = callThread(this.#deps.control, handedOverCall, { shards, epochs });
    const isTold = await this.#isCommitted('the hand-over', report);
    this.#isReporting = false;
    if (isTold) this.#deps.log.info({ shards: shards.length }, 'Handoff completed');
  }

  /** Whether the Raft group accepted the message; if not, it is retried later. */
  async #isCommitted(what: string, report: Promise<void>): Promise<boolean> {
    try {
      await report;
      return true;
    } catch (error) {
      if (this.#isStopped) return false;
      const fields = { what, err: errorText(error) };
      this.#deps.log.warn(fields, 'Failed to commit a handoff report; retrying');
      this.#lookAgainLater();
      return false;
    }
  }

  #lookAgainLater(): void {
    if (this.#isStopped) return;
    this.#retry ??= this.#deps.clock.after(retryAfterMs, () => {
      this.#retry = undefined;
      this.check();
    });
  }

  #planDeletions(): void {
    const delayMs = this.#deps.queryTimeoutMs + queryMarginMs;
    const released = this.#hosted.hosted.filter(
      (shard) => this.#view.isReleased(shard) && (this.#hosted.store(shard)?.stats().samples ?? 0) > 0,
    );
    for (const shard of new Set([...this.#given.keys(), ...released])) {
      if (this.#isStopped || this.#deletions.has(shard) || !this.#isDisposable(shard)) continue;
      this.#deletions.set(
        shard,
        this.#deps.clock.after(delayMs, () => this.#delete(shard)),
      );
    }
  }

  #isDisposable(shard: number): boolean {
    if (this.#view.isSplitting) return false;
    // A shard whose replicas have all lost their disks has no owner for a moment.
    return this.#isGiven(shard) && !this.#isRead(shard) && this.#view.table.shards[shard]?.owner !== '';
  }

  #delete(shard: number): void {
    this.#deletions.delete(shard);
    // The shard was owned again, or got yet another owner, meanwhile: the next round decides.
    if (!this.#isDisposable(shard)) return;
    assertDeletable(shard, this.#view.table.shards[shard], this.#view.self);
    this.#given.delete(shard);
    this.#hosted
      .change(shard, { type: 'deleteAll' })
      .catch((error: unknown) =>
        this.#deps.log.warn({ shard, err: errorText(error) }, 'Failed to delete a shard after its handoff'),
      );
  }
}

const unavailable = (reason: string): CodedError => new CodedError(actorErrorCodes.unavailable, reason);
