/**
 * One replica of one shard as its owner sees it: what it was sent, what it has, and who waits for it. It begins with what
 * series' numbers mean; then come the records, and beside them, for a replica that lacks more, everything else once.
 */
import { assert, type Clock } from '../base/index.ts';
import { encodeWriteBatch } from '../model/index.ts';
import type { BlockCopy, ExportedBatch, ShardStore } from '../tsdb/index.ts';
import type { ReplicaFrame } from './frames.ts';
import { type Copied, type LoggedRecord, MissedRecords } from './missed_records.ts';
import type { Delivery, PeerLink } from './peer_link.ts';
import { sendBlock, sendPatiently } from './sent_blocks.ts';

/** Of a piece of a shard: what a busy replica, too, stores before its time is up. */
const exportSamples = 5_000;
/** Pause before something is sent again that the replica could not take, or not from this owner. */
const againMs = 200;
const unknownsMax = 5;

export interface StreamOptions {
  readonly shard: number;
  readonly epoch: number;
  readonly store: Pick<ShardStore, 'copy' | 'definitions' | 'lastSequence' | 'recordsSince'>;
  readonly link: Pick<PeerLink, 'send'>;
  /** Never given twice. */
  readonly nextStream: () => number;
  /** Whether it had all that was acknowledged when this owner began. */
  readonly isComplete: boolean;
  /**
   * The record of the owner's WAL up to which a replica that lacks something has everything, as far as that is known.
   */
  readonly missedSince: () => number | undefined;
  /** Resolves when that may be sent of what the replica lacks. */
  readonly leave: (samples: number, bytes: number) => Promise<void>;
  readonly clock: Clock;
}

interface Waiter {
  readonly sinceMs: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** A record that is under way, or has arrived before one that was sent earlier. */
interface SentRecord {
  readonly sequence: number;
  readonly waiter: Waiter | undefined;
  readonly mayWait: boolean;
  isStored: boolean;
  /** How often the replica did not know what it names. */
  unknowns: number;
  /** Its bytes while they are not under way although somebody waits: they go when the replica has all else. */
  held: Uint8Array | undefined;
}

type Body = Pick<ReplicaFrame, 'kind' | 'bytes' | 'dataEpoch'> & Partial<Pick<ReplicaFrame, 'stream'>>;

const beginning: Body = { kind: 'begin', bytes: new Uint8Array(), dataEpoch: 0 };

export class FollowerStream {
  readonly #options: StreamOptions;
  /** In the order of the WAL: who waits for one waits for all before it. */
  #records: SentRecord[] = [];
  #stream: number;
  /** Frames that are not known to be stored. */
  #open = 0;
  #isComplete: boolean;
  /** Something was lost since the last export began. */
  #hasLost = false;
  #isClosed = false;
  /** Whether the replica was told what the next record may name. */
  #isBegun = false;
  /** What comes meanwhile is not in what is exported. */
  #isExporting = false;
  #missed: MissedRecords | undefined;
  /** How often the replica did not know what missed records name. */
  #missedUnknowns = 0;

  constructor(options: StreamOptions) {
    this.#options = options;
    this.#isComplete = options.isComplete;
    this.#stream = options.nextStream();
    if (!this.#isPaused) this.#begin();
  }

  /** The log keeps what the replica lacks: what is newer goes behind that. */
  get #isPaused(): boolean {
    return !this.#isComplete && !this.#isExporting && this.#options.missedSince() !== undefined;
  }

  /** Whether the replica has everything that the owner has. */
  get isCaughtUp(): boolean {
    return this.#isComplete && this.#open === 0;
  }

  /** Whether it lacks more than what is on its way to it. */
  get needsExport(): boolean {
    return !this.#isComplete;
  }

  /** The record of the WAL up to which the replica has what it was sent; undefined when it has all. */
  get storedThrough(): number | undefined {
    const first = this.#records.find(({ isStored }) => !isStored);
    return first === undefined ? undefined : first.sequence - 1;
  }

  /** For how long a record has waited for this replica; 0 when nobody waits. */
  get waitingMs(): number {
    const oldest = this.#records.find(({ waiter }) => waiter !== undefined)?.waiter;
    return oldest === undefined ? 0 : this.#options.clock.monotonicMs() - oldest.sinceMs;
  }

  /**
   * Sends a record. With `awaits` resolves when the replica has it and all before it, or need not have it any more; rejects when
   * the owner is another. With `mayWait` it goes with others, a little later.
   */
  record(bytes: Uint8Array, awaits: boolean, mayWait = false): Promise<void> | undefined {
    const { promise, ...waiter } = Promise.withResolvers<void>();
    const sinceMs = this.#options.clock.monotonicMs();
    const logged = { bytes, sequence: this.#options.store.lastSequence };
    assert(logged.sequence >= (this.#records.at(-1)?.sequence ?? 0), 'records are replicated in WAL order');
    this.#sendOrHold(logged, awaits ? { sinceMs, ...waiter } : undefined, mayWait);
    return awaits ? promise : undefined;
  }

  #sendOrHold(logged: LoggedRecord, waiter: Waiter | undefined, mayWait = false): void {
    const sent: SentRecord = {
      sequence: logged.sequence,
      waiter,
      mayWait,
      isStored: false,
      unknowns: 0,
      held: undefined,
    };
    if (!this.#isPaused) {
      this.#records.push(sent);
      this.#send({ kind: 'record', bytes: logged.bytes, dataEpoch: 0 }, sent);
      return;
    }
    this.#isBegun = false;
    this.#missed?.hold(logged);
    if (waiter === undefined) return;
    // Until the table has the replica out, or it is caught up: that may be sooner.
    sent.held = logged.bytes;
    this.#records.push(sent);
  }

  /** The replica has all that came before. */
  #sendHeld(): void {
    for (const sent of this.#records) {
      const bytes = sent.held;
      sent.held = undefined;
      if (bytes !== undefined) this.#send({ kind: 'record', bytes, dataEpoch: 0 }, sent);
    }
  }

  /**
   * Sends the records that the replica has missed since the one of that sequence. Resolves with whether it has all now; with
   * undefined when records can't bring it there.
   */
  async resume(
    sequence: number,
    passed: (sequence: number) => void,
    copied: Copied,
  ): Promise<boolean | undefined> {
    // What is lost from now on is not among these.
    this.#hasLost = false;
    // Right after its start it may not know yet what it is to have. Naming all series again for that would be much.
    if ((await this.#deliver([beginning])) !== 'ok' || this.#isClosed) return false;
    this.#beginAnew();
    const deliver = async (records: readonly Uint8Array[]): Promise<Delivery> => {
      await this.#options.leave(
        0,
        records.reduce((sum, { length }) => sum + length, 0),
      );
      if (this.#isClosed) return 'lost';
      return this.#deliver(records.map((bytes) => ({ kind: 'record', bytes, dataEpoch: 0 })));
    };
    const goLive = (rest: readonly LoggedRecord[]): void => {
      this.#isComplete = true;
      this.#isBegun = true;
      for (const logged of rest) this.#sendOrHold(logged, undefined);
      this.#sendHeld();
    };
    this.#missed = new MissedRecords({ store: this.#options.store, deliver, passed, goLive });
    try {
      const delivery = await this.#missed.send(sequence, copied);
      if (this.#hasLost) this.#isComplete = false;
      // They name a series that has left the owner's memory, or the replica has started anew meanwhile.
      const isUnknown = delivery === 'unknownStream' && ++this.#missedUnknowns > unknownsMax;
      if (delivery !== 'unknownStream' || isUnknown) this.#missedUnknowns = 0;
      return delivery === undefined || isUnknown ? undefined : delivery === 'ok';
    } finally {
      this.#missed = undefined;
    }
  }

  /** Sends all that the shard has. Resolves with whether the replica took it. */
  async export(copied: Copied): Promise<boolean> {
    // What is lost from now on is not in what follows.
    this.#hasLost = false;
    assert(!this.#isExporting && this.#missed === undefined, 'a replica gets one catch-up at a time');
    this.#isExporting = true;
    try {
      this.#isComplete = (await this.#exportAll(copied)) && !this.#hasLost;
    } finally {
      this.#isExporting = false;
    }
    if (this.#isComplete) this.#sendHeld();
    return this.#isComplete;
  }

  /** Whether the replica took it. */
  async #exportAll(copied: Copied): Promise<boolean> {
    if (!this.#isBegun) this.#beginAnew();
    for await (const part of this.#options.store.copy(exportSamples)) {
      const delivery =
        'head' in part ? await this.#copyBlock(part, copied) : await this.#copyBatch(part, copied);
      if (delivery !== 'ok' || this.#isClosed) return false;
    }
    copied.wholeShards++;
    return true;
  }

  async #copyBatch(batch: ExportedBatch, copied: Copied): Promise<Delivery> {
    const bytes = encodeWriteBatch(batch);
    const samples = batch.refs.length;
    await this.#options.leave(samples, bytes.length);
    copied.samples += samples;
    copied.bytes += bytes.length;
    return this.#deliverPiece({ kind: 'batch', bytes, dataEpoch: batch.epoch });
  }

  /** A copy that ended early goes on where it was: blocks that are there are not sent again. */
  async #copyBlock(copy: BlockCopy, copied: Copied): Promise<Delivery> {
    const stream = this.#options.nextStream();
    const delivery = await sendBlock(copy, {
      deliver: (kind, bytes) => this.#deliverPiece({ kind, bytes, dataEpoch: 0, stream }),
      leave: async (bytes) => {
        await this.#options.leave(0, bytes);
        copied.bytes += bytes;
      },
    });
    if (delivery === 'ok') copied.samples += copy.samples;
    return delivery === 'hasBlock' ? 'ok' : delivery;
  }

  /** The replica has something else, or lacks what did not go through the WAL: it gets everything anew. */
  distrust(): void {
    this.#isComplete = false;
    this.#hasLost = true;
  }

  #deliverPiece(piece: Body): Promise<Delivery> {
    const { clock } = this.#options;
    return sendPatiently(
      () => this.#deliver([piece]),
      clock,
      () => this.#isClosed,
    );
  }

  /** Nobody has to wait for this replica any more: the table has it in sync no longer. */
  release(): void {
    for (const { waiter } of this.#records) waiter?.resolve();
    // Who is awaited again has them all first.
    this.#records = [];
  }

  /** The shard has another owner. Who waits is told so. */
  close(error: Error): void {
    this.#isClosed = true;
    for (const { waiter } of this.#records) waiter?.reject(error);
    this.#records = [];
  }

  #beginAnew(): void {
    this.#stream = this.#options.nextStream();
    this.#begin();
  }

  #begin(): void {
    this.#isBegun = true;
    this.#send(beginning);
    for (const bytes of this.#options.store.definitions()) {
      this.#send({ kind: 'definitions', bytes, dataEpoch: 0 });
    }
  }

  #send(body: Body, sent?: SentRecord): void {
    const stream = this.#stream;
    const done = (delivery: Delivery): void => {
      if (delivery === 'ok') this.#stored(sent);
      else if (delivery === 'lost') this.#lost(body, sent);
      else if (delivery === 'unknownStream') this.#sendAgain(body, stream, sent);
      else {
        // Still under way.
        this.#open++;
        this.#options.clock.after(againMs, () => {
          this.#open--;
          this.#sendAgain(body, stream, sent);
        });
      }
    };
    this.#post(body, done, sent?.mayWait);
  }

  #stored(sent: SentRecord | undefined): void {
    if (sent === undefined) return;
    sent.isStored = true;
    let done = 0;
    for (; this.#records[done]?.isStored === true; done++) this.#records[done]?.waiter?.resolve();
    if (done > 0) this.#records.splice(0, done);
  }

  /** Who waits for it is released when the replica has left the in-sync set. */
  #lost({ bytes }: Body, sent: SentRecord | undefined): void {
    this.#isComplete = false;
    this.#hasLost = true;
    // It must not hold up those that come when everything was sent again.
    if (sent?.waiter === undefined) this.#stored(sent);
    else sent.held = bytes;
  }

  #sendAgain(body: Body, stream: number, sent: SentRecord | undefined): void {
    if (this.#isClosed || sent === undefined) return;
    // It names a series that has left the owner's memory since.
    if (++sent.unknowns > unknownsMax) {
      this.#lost(body, sent);
      return;
    }
    if (stream === this.#stream) this.#beginAnew();
    this.#send(body, sent);
  }

  /** Resolves with `ok` when the replica has all of them, else with what became of the first that it has not. */
  async #deliver(bodies: readonly Body[]): Promise<Delivery> {
    const deliveries = await Promise.all(
      bodies.map((body) => new Promise<Delivery>((resolve) => this.#post(body, resolve))),
    );
    return deliveries.find((delivery) => delivery !== 'ok') ?? 'ok';
  }

  #post(body: Body, done: (delivery: Delivery) => void, mayWait = false): void {
    const { shard, epoch, link } = this.#options;
    const frame = { shard, epoch, stream: this.#stream, ...body };
    this.#open++;
    const delivered = (delivery: Delivery): void => {
      assert(this.#open > 0, 'each frame is acknowledged once');
      this.#open--;
      done(delivery);
    };
    link.send(frame, delivered, mayWait);
  }
}
