/** Stores the frames that a ShardActor receives: records and blocks from the owner, or blocks handed off to the owner. */

import { type Clock, CodedError, errorText, type Logger, noteStreamed } from '../../lib/base/index.ts';
import { decodeWriteBatch } from '../../lib/model/index.ts';
import { runtimeErrorCodes } from '../../lib/runtime/index.ts';
import type { ClusterView } from '../shards/index.ts';
import { decompressSamples } from '../shards/index.ts';
import {
  type AppendOutcome,
  type BlockCopy,
  type BlockIntake,
  isSplitError,
  type PassOn,
  ReplicaBatches,
  type ShardStore,
} from '../tsdb/index.ts';
import { blockKinds, type FrameStatus, type ReplicaFrame } from './frames.ts';

/** A replica that was down for long receives thousands of records at once; other work gets a turn after this many. */
const appendsAtOnce = 250;
/** A stream remembers every series that it has defined. It is restarted at this many, or this multiple of the active ones. */
const knownSeriesMin = 10_000;
const knownPerActiveMax = 4;
/** How long another node's handoff waits for a silent sender. */
const handoffTurnMs = 10_000;

interface Deps {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly log: Logger;
  /** Sends a block to the followers, before and after it `isStored`. */
  readonly passOn: (copy: BlockCopy, isStored: boolean) => Promise<void>;
}

export function warnUnstored(log: Logger, shard: number, error: unknown): void {
  const code = error instanceof CodedError ? error.code : undefined;
  // The store has logged that its disk refuses writes.
  if (code === 'store_failed') return;
  // The node is stopping, or the shard has left it.
  if (code === runtimeErrorCodes.stopped || isSplitError(error)) return;
  log.warn({ shard, err: errorText(error) }, 'Failed to store replicated samples');
}

export class FrameReceiver {
  readonly #store: ShardStore;
  readonly #deps: Deps;
  #stream: { readonly number: number; readonly batches: ReplicaBatches; seriesMax: number } | undefined;
  /** The store takes one block at a time. */
  #block: { readonly intake: BlockIntake; readonly stream: number; lastFrameMs: number } | undefined;
  /** The handed-off block, once the followers have it. */
  #passedOn: BlockCopy | undefined;

  constructor(store: ShardStore, deps: Deps) {
    this.#store = store;
    this.#deps = deps;
  }

  /** Resolves when the frames are in the WAL. Of a block's frames, the last decides the status. */
  async take(frames: readonly ReplicaFrame[]): Promise<FrameStatus> {
    const [first, ...rest] = frames;
    let status: FrameStatus = 'ok';
    if (first?.kind === 'handOver') {
      for (const frame of rest) status = await this.#takeHandedOff(frame, first.dataEpoch);
      return status;
    }
    const appends: Promise<AppendOutcome>[] = [];
    let isUnknown = false;
    for (const frame of frames) {
      const append = blockKinds.has(frame.kind) ? undefined : this.#append(frame);
      if (blockKinds.has(frame.kind)) status = await this.#takeBlock(frame, 0);
      // A later frame may begin the next stream, so the rest is read anyway.
      if (append === 'unknownStream') isUnknown = true;
      if (append === undefined || append === 'unknownStream') continue;
      // It may fail when nothing awaits it any more.
      append.catch(() => undefined);
      if (appends.push(append) % appendsAtOnce === 0) await append;
    }
    if (isUnknown) return 'unknownStream';
    const outcomes = await Promise.all(appends);
    this.#forgetGoneSeries();
    return outcomes.some(({ limited }) => limited > 0) ? 'failed' : status;
  }

  #append({
    kind,
    stream,
    bytes,
    dataEpoch,
    lastDeletion = 0,
  }: ReplicaFrame): Promise<AppendOutcome> | 'unknownStream' | undefined {
    const nowMs = this.#deps.clock.nowMs();
    if (kind === 'begin') {
      this.#stream = { number: stream, batches: new ReplicaBatches(), seriesMax: knownSeriesMin };
      return undefined;
    }
    const missedDeletions = () => this.#deps.view.deletions.after(lastDeletion);
    if (kind === 'batch')
      return this.#store.append(decodeWriteBatch(decompressSamples(bytes)), {
        epoch: dataEpoch,
        nowMs,
        bypassOutOfOrder: true,
        missedDeletions,
      });
    if (this.#stream?.number !== stream) return 'unknownStream';
    try {
      const { batch, epoch } = this.#stream.batches.batchOf(decompressSamples(bytes));
      return this.#store.append(batch, { epoch, nowMs, isReplica: true, missedDeletions });
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'bad_batch') throw error;
      warnUnstored(this.#deps.log, this.#store.shard, error);
      return 'unknownStream';
    }
  }

  /** The owner begins a stream with its active series when it hears that this one is unknown. */
  #forgetGoneSeries(): void {
    const stream = this.#stream;
    if (stream === undefined || stream.batches.seriesCount < stream.seriesMax) return;
    stream.seriesMax = Math.max(knownSeriesMin, this.#store.stats().series * knownPerActiveMax);
    if (stream.batches.seriesCount >= stream.seriesMax) this.#stream = undefined;
  }

  /** Like a record, a handed-off block is acknowledged once all awaited followers have it. */
  async #takeHandedOff(frame: ReplicaFrame, placedSince: number): Promise<FrameStatus> {
    const { view, passOn } = this.#deps;
    const isOwner = (): boolean =>
      view.owns(frame.shard) && view.table.shards[frame.shard]?.epoch === frame.epoch;
    if (!isOwner()) return 'stale';
    // Queries with this node's table would treat series as complete that now span two shards.
    if (view.isProvisional || placedSince > view.placedSince) return 'failed';
    const status = await this.#takeBlock(frame, handoffTurnMs, async (received) => {
      const copy = { ...received, lastDeletion: frame.lastDeletion ?? 0 };
      await passOn(copy, false);
      this.#passedOn = copy;
    });
    const passedOn = this.#passedOn;
    this.#passedOn = undefined;
    if (passedOn !== undefined && status === 'ok') await passOn(passedOn, true);
    // A block accepted as a former owner, or without followers, does not count.
    if (!isOwner()) return 'stale';
    return view.isProvisional ? 'failed' : status;
  }

  /** The sender of another block keeps its turn until it has been silent for `turnMs`. */
  async #takeBlock(
    { shard, stream, kind, bytes, lastDeletion = 0 }: ReplicaFrame,
    turnMs: number,
    passOn?: PassOn,
  ): Promise<FrameStatus> {
    const nowMs = this.#deps.clock.monotonicMs();
    const block = this.#block;
    let status: FrameStatus = 'ok';
    try {
      if (kind === 'block') {
        if (block !== undefined && block.stream !== stream && nowMs - block.lastFrameMs < turnMs)
          return 'failed';
        // The sender has to apply the deletions up to the start of the intake. Later ones cover the block with tombstones.
        const isBehind = (): boolean => lastDeletion < this.#deps.view.deletions.appliedTo(this.#store);
        if (isBehind()) return (await this.#store.hasBlock(bytes)) ? 'hasBlock' : 'noBlock';
        const intake = await this.#store.receiveBlock(bytes, passOn);
        if (intake !== undefined && isBehind()) return 'noBlock';
        if (intake !== undefined) this.#block = { intake, stream, lastFrameMs: nowMs };
        return intake === undefined ? 'hasBlock' : 'ok';
      }
      // The end frame may arrive twice.
      if (block?.stream !== stream)
        return kind === 'blockEnd' && (await this.#store.hasBlock(bytes)) ? 'hasBlock' : 'noBlock';
      block.lastFrameMs = nowMs;
      noteStreamed(bytes.length);
      if (kind === 'piece') return await block.intake.put(bytes).then(() => 'ok');
      await block.intake.end(bytes);
    } catch (error) {
      warnUnstored(this.#deps.log, shard, error);
      status = 'noBlock';
    }
    if (this.#block?.stream === stream) this.#block = undefined;
    return status;
  }
}
