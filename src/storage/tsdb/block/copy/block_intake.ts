import { BlockError, blockErrorCodes } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import type { WrittenBlock } from '../stored/contents.ts';
import { digestsIn } from './block_head.ts';

/** Puts a block together from its pieces. The calls do not overlap. */
export interface Assembler {
  /** Whether a piece's memory is still in use after `put`. */
  readonly keepsPieces: boolean;
  put(piece: Uint8Array): Promise<void>;
  finish(): Promise<WrittenBlock>;
  abandon(): Promise<void>;
}

/** Receives a copied block. It is unreadable until it has ended, and a crash leaves nothing of it. */
export class BlockIntake {
  /** As it is to be here. */
  readonly header: BlockHeader;
  readonly #assembler: Assembler;
  /** Adds the block to the others; throws when that can't be any more. */
  readonly #add: (block: WrittenBlock) => Promise<void>;
  #isOver = false;
  #last: Promise<unknown> = Promise.resolve();

  constructor(header: BlockHeader, assembler: Assembler, add: (block: WrittenBlock) => Promise<void>) {
    this.header = header;
    this.#assembler = assembler;
    this.#add = add;
  }

  get keepsPieces(): boolean {
    return this.#assembler.keepsPieces;
  }

  /** One that came already is left out. Throws BlockError (`window_damaged`), and the disk's errors. */
  put(piece: Uint8Array): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.#isOver) await this.#assembler.put(piece);
    });
  }

  /**
   * From now on the block is one of the shard's, also after a crash. Throws BlockError (`window_damaged`) when it is
   * not whole.
   */
  async end(headWithDigests?: Uint8Array): Promise<void> {
    const { header } = this;
    const written = await this.#inTurn(() => {
      if (this.#isOver) throw mustBeSentAgain();
      return this.#assembler.finish();
    });
    await this.#add({ ...written, digests: headWithDigests && digestsIn(headWithDigests, header) });
    this.#isOver = true;
  }

  /** Deletes the pieces received so far, and ignores further ones. */
  abandon(): Promise<void> {
    this.#isOver = true;
    return this.#inTurn(() => this.#assembler.abandon());
  }

  /** A sender that has timed out repeats its request while the first is still being written. */
  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

export const mustBeSentAgain = (): BlockError =>
  new BlockError(blockErrorCodes.unreadable, 'a copied block must be sent again');
