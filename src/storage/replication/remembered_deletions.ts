/** The committed deletions that this node has seen, in a file beside its Raft log. A recovery replaces that log, but not this file. */
import { type Clock, errorText, type Logger } from '../../lib/base/index.ts';
import type { FileTree } from '../../lib/disk/index.ts';
import type { NumberedDeletion } from '../shards/index.ts';

export interface CommittedDeletion {
  /** Random, and unchanged when the deletion is committed again. */
  readonly id: number;
  readonly number: number;
  readonly deletion: Omit<NumberedDeletion, 'number'>;
  readonly expiresAtMs: number;
}

const folder = 'control';
const fileName = `${folder}/DELETIONS.json`;
const formatVersion = 1;
/** Deletions expire here before they do in the Raft group, whose leader has another clock. Their samples are gone by then. */
const earlyMs = 12 * 3_600_000;

interface Deps {
  readonly files: FileTree;
  readonly clock: Clock;
  readonly log: Logger;
}

export class RememberedDeletions {
  isLoaded = false;
  /** Never rejects. */
  saved: Promise<void> = Promise.resolve();
  readonly #deps: Deps;
  readonly #byId = new Map<number, CommittedDeletion>();
  #isUnsaved = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Never rejects. */
  async load(): Promise<void> {
    const { files, log } = this.#deps;
    try {
      const size = await files.size(fileName);
      const text = size === undefined ? '{}' : new TextDecoder().decode(await files.read(fileName, 0, size));
      const { deletions = [] } = JSON.parse(text) as { readonly deletions?: readonly CommittedDeletion[] };
      for (const one of deletions) this.#byId.set(one.id, one);
    } catch (error) {
      log.warn(
        { file: fileName, err: errorText(error) },
        'Failed to read the copy of the deletions; rewriting it from the Raft log',
      );
    }
    files.release();
    this.isLoaded = true;
  }

  /** By ascending number. */
  unexpired(): CommittedDeletion[] {
    const nowMs = this.#deps.clock.nowMs();
    return [...this.#byId.values()]
      .filter(({ expiresAtMs }) => expiresAtMs - earlyMs > nowMs)
      .sort((a, b) => a.number - b.number);
  }

  add(committed: Iterable<CommittedDeletion>): void {
    for (const one of committed) {
      if (this.#byId.get(one.id)?.number === one.number) continue;
      this.#byId.set(one.id, one);
      this.#isUnsaved = true;
    }
    this.saved = this.saved.then(() => this.#save());
  }

  async #save(): Promise<void> {
    if (!this.#isUnsaved) return;
    this.#isUnsaved = false;
    const { files, log } = this.#deps;
    const bytes = new TextEncoder().encode(JSON.stringify({ formatVersion, deletions: this.unexpired() }));
    try {
      await files.remove(`${fileName}.new`);
      await files.write(`${fileName}.new`, 0, [bytes]);
      await files.rename(`${fileName}.new`, fileName);
      await files.sync(folder);
    } catch (error) {
      this.#isUnsaved = true;
      log.warn(
        { file: fileName, err: errorText(error) },
        'Failed to write the copy of the deletions; retrying at the next deletion or start',
      );
    }
  }
}
