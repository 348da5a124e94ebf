/**
 * Gives the data of shards that another node owns now to that node: sealed windows as they are, and the rest as ordinary writes under the
 * epoch they were written in; both merge at any age. When the owner has acknowledged all of a shard, the control group is told to read it there
 * alone; the data here is deleted a while later, after every query that may still be reading it.
 */

import {
  type Clock,
  CodedError,
  Counter,
  errorText,
  type Logger,
  type Random,
  type Registry,
  type Timer,
} from '../base/index.ts';
import { dataNodes, type ShardEntry } from '../cluster/index.ts';
import type { Router } from '../ingest/index.ts';
import { type BatchMetadata, WriteBatchBuilder } from '../model/index.ts';
import type { ActorRef, ReplyTo } from '../runtime/index.ts';
import type { ClusterView, ControlMessage, HostedShards, PeerChannel } from '../shards/index.ts';
import { actorErrorCodes, isListed, shardsToHandOver } from '../shards/index.ts';
import type { ExportedBatch, ShardStore, WindowCopy } from '../tsdb/index.ts';
import type { ReplicaFrame } from './frames.ts';
import { encodeFrames } from './frames.ts';
import { assertDeletable } from './invariants.ts';
import type { Moves } from './moves.ts';
import { bringWindow } from './sent_windows.ts';

const samplesPerBatch = 20_000;
/** Most are small, and each needs several answers. */
const shardsAtOnce = 4;
/** What a query may have left when its time is up. */
const queryMarginMs = 30_000;
/** Pause after a failed attempt. */
const retryAfterMs = 2_000;
/** Each shard is one proposal to the control group. */
const reportDeadlineMs = 60_000;

interface Deps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
  readonly control: ActorRef<ControlMessage>;
  readonly peers: PeerChannel;
  readonly moves: Pick<Moves, 'begin' | 'leave'>;
  /** How long a query may run, and so read what was handed over. */
  readonly queryTimeoutMs: number;
  /** What remote write has not sent of the shard, for the owner to send. */
  readonly notesOf?: (store: ShardStore) => readonly BatchMetadata[];
}

export class HandOver {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'hosted' | 'isMine' | 'store' | 'settled' | 'deleteShard'>;
  readonly #router: Pick<Router, 'write'>;
  readonly #deps: Deps;
  readonly #samples: Counter;
  #isRunning = false;
  /** The state changed while a round was under way: look again. */
  #isStale = false;
  #isStopped = false;
  /** At most one waits, however many shards failed. */
  #retry: Timer | undefined;
  /** Shards whose owner has acknowledged all of it, with the epoch of that ownership. */
  readonly #given = new Map<number, number>();
  /** Shards that are being given, unless this node has owned them since that began. */
  readonly #giving = new Set<number>();
  #isReporting = false;
  #timesShared = 0;
  /** Shards of which the table has this node as a holder. */
  readonly #held = new Set<number>();
  /** Deletions that are due later, by shard. */
  readonly #deletions = new Map<number, Timer>();

  constructor(
    view: ClusterView,
    hosted: Pick<HostedShards, 'hosted' | 'isMine' | 'store' | 'settled' | 'deleteShard'>,
    router: Pick<Router, 'write'>,
    deps: Deps,
  ) {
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

  /** To be called with every table. Starts a round unless one is under way, which then looks again at its end. */
  check(): void {
    // What is stored meanwhile has not been given, and who owns a shard now may not do so by the table that comes then.
    if (this.#view.isProvisional) this.#giveAgain();
    // What is written here from now on has not been given. A round may last longer than this node owns the shard.
    for (const shard of this.#hosted.hosted) {
      const isHolder = this.#isHolder(shard);
      // Who is asked for what it has once more has something else than was thought.
      const isAskedAgain = isHolder && !this.#held.has(shard);
      if (isHolder) this.#held.add(shard);
      else this.#held.delete(shard);
      if (!isAskedAgain && !this.#view.owns(shard)) continue;
      this.#given.delete(shard);
      this.#giving.delete(shard);
    }
    for (const [shard, timer] of this.#deletions) {
      if (this.#isDisposable(shard)) continue;
      // Whoever reads it here from now on has its time, too.
      timer.cancel();
      this.#deletions.delete(shard);
    }
    this.#isStale = true;
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    this.#rounds().catch((error: unknown) =>
      this.#deps.log.error({ err: errorText(error) }, 'hand-over stopped'),
    );
  }

  /**
   * Resolves when the committed table, of that version or a newer one, knows of all data that is here. Rejects with CodedError
   * while this worker goes by another, when the table can't be told now, or when nobody owns a shard yet to whom it could be given.
   * `timesShared`: how often owners without a majority have begun to have something stored here. It may have come after the rest was given.
   */
  async declareAll(version: number, timesShared: number): Promise<void> {
    if (timesShared !== this.#timesShared) {
      this.#timesShared = timesShared;
      this.#giveAgain();
      this.check();
    }
    if (this.#isReporting)
      throw new CodedError(actorErrorCodes.unavailable, 'an earlier handoff is still being committed');
    // By the table that this side had without a majority all is where it should be.
    if (this.#view.isProvisional || this.#view.table.version < version)
      throw new CodedError(actorErrorCodes.unavailable, `shard table version ${version} has not arrived yet`);
    // What was taken in by an earlier table may not be stored yet.
    await Promise.all(this.#hosted.hosted.map((shard) => this.#hosted.settled(shard)));
    if (!(await this.#declare())) {
      throw new CodedError(actorErrorCodes.unavailable, 'the shard table does not list all local data yet');
    }
  }

  #giveAgain(): void {
    this.#given.clear();
    this.#giving.clear();
  }

  /** Begins nothing more. What was not given or not deleted stays here, and is so after the next start. */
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
    } finally {
      this.#isRunning = false;
    }
  }

  async #round(): Promise<void> {
    // Nobody could be told.
    if (this.#view.isProvisional) return;
    await this.#declare();
    const waiting = this.#shardsToGive().values();
    const giveSome = async (): Promise<void> => {
      for (const shard of waiting) if (!this.#isStopped) await this.#give(shard);
    };
    await Promise.all(Array.from({ length: shardsAtOnce }, giveSome));
    if (this.#isStopped) return;
    await this.#report();
    this.#planDeletions();
  }

  /** What the table says is to be given. */
  #shardsToGive(): number[] {
    return shardsToHandOver(this.#view.table, this.#view.self, this.#liveOwners()).filter(
      (shard) => this.#hosted.isMine(shard) && !this.#isGiven(shard),
    );
  }

  #liveOwners(): ReadonlySet<string> {
    const owners = new Set(this.#view.table.shards.map(({ owner }) => owner));
    return new Set([...owners].filter((id) => this.#view.isLive(id)));
  }

  /**
   * Data that the table doesn't know of, written without a majority or left by a crash before its deletion: first queries have
   * to be sent here, then it is handed over as any other. Whether the table knows of everything now.
   */
  async #declare(): Promise<boolean> {
    const { table } = this.#view;
    const live = this.#liveOwners();
    const unlisted = this.#hosted.hosted.filter((shard) => {
      const entry = table.shards[shard];
      if (entry === undefined || this.#isAccountedFor(entry)) return false;
      return !this.#isGiven(shard) && (this.#hosted.store(shard)?.stats().samples ?? 0) > 0;
    });
    const shards = unlisted.filter((shard) => live.has(table.shards[shard]?.owner ?? ''));
    if (shards.length === 0) return unlisted.length === 0;
    const isTold = await this.#tell('Found local data that the shard table does not list', (replyTo) => ({
      type: 'foundData',
      shards,
      replyTo,
    }));
    return isTold && shards.length === unlisted.length;
  }

  #epochOf(shard: number): number {
    return this.#view.table.shards[shard]?.epoch ?? 0;
  }

  /** Given in the ownership that holds now, or with others anyway. */
  #isGiven(shard: number): boolean {
    return this.#given.get(shard) === this.#epochOf(shard) || this.#view.isReleased(shard);
  }

  /** What was stored here without a majority the other replicas may lack, whatever the table says of this one. */
  #isAccountedFor(entry: ShardEntry): boolean {
    const { self, isUnlisted } = this.#view;
    return isUnlisted ? dataNodes(entry).includes(self) : isListed(entry, self);
  }

  #isHolder(shard: number): boolean {
    return this.#view.table.shards[shard]?.holders.includes(this.#view.self) === true;
  }

  /** Whether the table has queries read the shard here. */
  #isRead(shard: number): boolean {
    const entry = this.#view.table.shards[shard];
    return entry === undefined || isListed(entry, this.#view.self);
  }

  async #give(shard: number): Promise<void> {
    const epoch = this.#epochOf(shard);
    // The table may have moved since the list of shards was made.
    if (this.#view.owns(shard)) return;
    this.#giving.add(shard);
    const owner = this.#view.table.shards[shard]?.owner ?? '';
    this.#deps.moves.begin(shard, owner);
    try {
      await this.#hosted.settled(shard);
      const store = this.#hosted.store(shard);
      const notes = store === undefined ? [] : (this.#deps.notesOf?.(store) ?? []);
      for await (const part of store?.copy(samplesPerBatch) ?? []) {
        if ('head' in part) await this.#giveWindow(shard, owner, epoch, part);
        else await this.#giveBatch(shard, owner, part);
        // Another owner, who has to be given all of it: the change of the table that said so starts a round.
        if (this.#epochOf(shard) !== epoch) return;
      }
      await this.#giveNotes(shard, owner, notes);
    } catch (error) {
      if (this.#isStopped || this.#epochOf(shard) !== epoch) return;
      this.#deps.log.warn({ shard, err: errorText(error) }, 'Handoff failed; retrying');
      this.#lookAgainLater();
      return;
    }
    if (this.#giving.delete(shard)) this.#given.set(shard, epoch);
  }

  /** After the samples that they refer to. */
  async #giveNotes(shard: number, owner: string, metadata: readonly BatchMetadata[]): Promise<void> {
    if (metadata.length > 0)
      await this.#giveBatch(shard, owner, { ...new WriteBatchBuilder().finish(), metadata, epoch: 0 });
  }

  async #giveBatch(shard: number, owner: string, batch: ExportedBatch): Promise<void> {
    const samples = batch.refs.length;
    await this.#deps.moves.leave(shard, owner, samples);
    const { limited } = await this.#router.write(shard, batch, { handOverEpoch: batch.epoch });
    if (limited > 0) throw unavailable(`${owner} has no room for ${limited} samples now`);
    this.#samples.inc(samples);
  }

  /** Most of the time before a split the owner has just so. */
  async #giveWindow(shard: number, owner: string, epoch: number, copy: WindowCopy): Promise<void> {
    const { clock, moves } = this.#deps;
    const frame = { shard, epoch, stream: this.#deps.random.below(2 ** 47), dataEpoch: 0 };
    const { placedSince } = this.#view;
    const from: ReplicaFrame = {
      ...frame,
      kind: 'handOver',
      dataEpoch: placedSince,
      bytes: new Uint8Array(),
    };
    const delivery = await bringWindow(copy, frame, {
      call: (frames) => this.#deps.peers.replicate(owner, [from, ...frames], encodeFrames),
      clock,
      isOver: () => this.#isStopped || this.#epochOf(shard) !== epoch,
      leave: (bytes) => moves.leave(shard, owner, 0, bytes),
    });
    if (delivery === 'ok') this.#samples.inc(copy.samples);
    else if (delivery !== 'hasWindow') throw unavailable(`${owner} did not accept a block: ${delivery}`);
  }

  /** Tells the control group, until it has it in its table, that queries need not come here any more. */
  async #report(): Promise<void> {
    const shards = [...this.#given.keys()].filter((shard) => this.#isGiven(shard) && this.#isHolder(shard));
    if (shards.length === 0) return;
    const epochs = shards.map((shard) => this.#epochOf(shard));
    this.#isReporting = true;
    const isTold = await this.#tell('the hand-over', (replyTo) => ({
      type: 'handedOver',
      shards,
      epochs,
      replyTo,
    }));
    this.#isReporting = false;
    if (isTold) this.#deps.log.info({ shards: shards.length }, 'Handoff completed');
  }

  /** Whether the control group took the message; if not, it is tried again later. */
  async #tell(what: string, make: (replyTo: ReplyTo<void>) => ControlMessage): Promise<boolean> {
    try {
      await this.#deps.control.ask<void>(make, reportDeadlineMs);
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
    // A shard whose replicas have all lost their disks has no owner for a moment.
    return this.#isGiven(shard) && !this.#isRead(shard) && this.#view.table.shards[shard]?.owner !== '';
  }

  #delete(shard: number): void {
    this.#deletions.delete(shard);
    // Owned again, or by yet another node, meanwhile: another round decides.
    if (!this.#isDisposable(shard)) return;
    assertDeletable(shard, this.#view.table.shards[shard], this.#view.self);
    this.#given.delete(shard);
    this.#hosted
      .deleteShard(shard)
      .catch((error: unknown) =>
        this.#deps.log.warn({ shard, err: errorText(error) }, 'Failed to delete a shard after its handoff'),
      );
  }
}

const unavailable = (reason: string): CodedError => new CodedError(actorErrorCodes.unavailable, reason);
