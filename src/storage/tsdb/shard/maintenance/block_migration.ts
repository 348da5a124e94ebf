/**
 * Moves the blocks that earlier releases stored in the engine into files. Each block moves in one commit, so the catalog is
 * all the state that is needed to resume.
 */
import { type Clock, errorText, type Logger } from '../../../../lib/base/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { isDamage } from '../../block/errors.ts';
import { type BlockHeader, compareBlocks, storedBytes } from '../../block/format/block_header.ts';
import { isSplitError } from '../../errors.ts';
import type { GroupCommit } from '../../group_commit.ts';

/** The engine gives back the space of moved blocks after this many bytes, which bounds the spare disk that is needed. */
const reclaimBytes = 64 << 20;
/** A store migrates this long in each round of maintenance. */
const roundMs = 20_000;

export interface MigrationProgress {
  readonly blocks: number;
  readonly blocksLeft: number;
  readonly bytesLeft: number;
  /** Why the last round left a block in the engine. */
  readonly failure: string | undefined;
}

interface Deps {
  readonly sets: ReadonlyMap<number, BlockSet>;
  readonly commit: GroupCommit;
  readonly clock: Clock;
  readonly log: Logger;
  readonly closing: AbortSignal;
  readonly reclaimSpace: () => Promise<void>;
}

const isInEngine = ({ file }: BlockHeader): boolean => file === undefined;

export class BlockMigration {
  readonly #deps: Deps;
  #failure: string | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get progress(): MigrationProgress {
    const { sets } = this.#deps;
    const headers = [...sets.values()].flatMap((set) => set.blocks());
    const left = headers.filter(isInEngine);
    const bytesLeft = left.reduce((sum, header) => sum + storedBytes(header), 0);
    return { blocks: headers.length, blocksLeft: left.length, bytesLeft, failure: this.#failure };
  }

  /** Logs a failure; the next round tries again. */
  async runRound(): Promise<void> {
    const { commit, closing } = this.#deps;
    if (commit.isInTrouble) return;
    this.#failure = undefined;
    try {
      await this.#moveBlocks();
    } catch (error) {
      if (!closing.aborted && !isSplitError(error)) this.#noteFailure(error);
    }
  }

  /** In the order of the keys, so that the engine drops whole tables. */
  async #moveBlocks(): Promise<void> {
    const { sets, commit, clock, closing, reclaimSpace } = this.#deps;
    const untilMs = clock.monotonicMs() + roundMs;
    let unreclaimed = 0;
    for (const set of [...sets.values()].sort((a, b) => a.shard - b.shard)) {
      for (const header of set.blocks().filter(isInEngine).sort(compareBlocks)) {
        if (closing.aborted || clock.monotonicMs() >= untilMs) return;
        commit.assertHasRoom();
        await set.moveToFile(header).catch((error: unknown) => {
          // The block is repaired meanwhile, and must not hold up the others.
          if (!isDamage(error)) throw error;
          this.#noteFailure(error);
        });
        unreclaimed += storedBytes(header);
        if (unreclaimed < reclaimBytes) continue;
        await reclaimSpace();
        unreclaimed = 0;
      }
    }
  }

  #noteFailure(error: unknown): void {
    this.#failure = errorText(error);
    this.#deps.log.error({ err: this.#failure }, 'Failed to move a block into a file; retrying');
  }
}
