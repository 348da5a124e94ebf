/** Receives the blocks of a ShardActor, one at a time. */
import {
  type Clock,
  CodedError,
  errorText,
  freeBuffer,
  type Logger,
  noteStreamed,
} from '../../lib/base/index.ts';
import { runtimeErrorCodes } from '../../lib/runtime/index.ts';
import { actorErrorCodes, type ClusterView } from '../shards/index.ts';
import {
  type BlockIntake,
  type BlockOptions,
  filePieceBytes,
  isSplitError,
  type ShardStore,
} from '../tsdb/index.ts';
import type { FrameStatus, ReplicaFrame } from './frames.ts';

interface Deps {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly log: Logger;
}

export function warnUnstored(log: Logger, shard: number, error: unknown): void {
  const code = error instanceof CodedError ? error.code : undefined;
  // The store has logged that its disk refuses writes.
  if (code === 'store_failed') return;
  // The node is stopping, or the shard has moved.
  if (code === runtimeErrorCodes.stopped || code === actorErrorCodes.notOwner || isSplitError(error)) return;
  log.warn({ shard, err: errorText(error) }, 'Failed to store replicated samples');
}

/** For a block from the owner: see `BlockRoute.record`. */
export const blockOriginOf = ({ place }: ReplicaFrame): NonNullable<BlockOptions['origin']> =>
  place === undefined ? {} : place.index === 0 ? 'earlier' : 'later';

async function putPiece(intake: BlockIntake, piece: Uint8Array): Promise<'ok'> {
  await intake.put(piece);
  // A full piece is alone in its message, and a message of that size has its own buffer.
  if (!intake.keepsPieces && piece.length >= filePieceBytes) freeBuffer(piece);
  return 'ok';
}

export class BlockReceiver {
  readonly #store: ShardStore;
  readonly #deps: Deps;
  #block: { readonly intake: BlockIntake; readonly stream: number; lastFrameMs: number } | undefined;

  constructor(store: ShardStore, deps: Deps) {
    this.#store = store;
    this.#deps = deps;
  }

  /** Refuses a new block until the sender of the current one has been silent for `turnMs`. */
  async take(
    { shard, stream, kind, bytes, lastDeletion = 0 }: ReplicaFrame,
    turnMs: number,
    options: BlockOptions,
  ): Promise<FrameStatus> {
    const nowMs = this.#deps.clock.monotonicMs();
    const block = this.#block;
    let status: FrameStatus = 'ok';
    try {
      if (kind === 'block') {
        if (block !== undefined && block.stream !== stream && nowMs - block.lastFrameMs < turnMs)
          return 'failed';
        // The sender must have applied all deletions up to the start of the transfer. Later ones become
        // tombstones on the block.
        const isBehind = (): boolean => lastDeletion < this.#deps.view.deletions.appliedTo(this.#store);
        if (isBehind()) return (await this.#store.hasBlock(bytes)) ? 'hasBlock' : 'noBlock';
        const intake = await this.#store.receiveBlock(bytes, options);
        if (intake !== undefined && isBehind()) return 'noBlock';
        if (intake !== undefined) this.#block = { intake, stream, lastFrameMs: nowMs };
        return intake === undefined ? 'hasBlock' : 'ok';
      }
      // The end frame may arrive twice.
      if (block?.stream !== stream)
        return kind === 'blockEnd' && (await this.#store.hasBlock(bytes)) ? 'hasBlock' : 'noBlock';
      block.lastFrameMs = nowMs;
      noteStreamed(bytes.length);
      if (kind === 'piece') return await putPiece(block.intake, bytes);
      await block.intake.end(bytes);
    } catch (error) {
      warnUnstored(this.#deps.log, shard, error);
      status = 'noBlock';
    }
    if (this.#block?.stream === stream) this.#block = undefined;
    return status;
  }
}
