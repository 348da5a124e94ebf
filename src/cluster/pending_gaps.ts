/** The gaps that this node has found and the Raft group does not have yet. A note keeps them across a crash. */
import { errorText, type Logger } from '../lib/base/index.ts';
import type { KnownGap } from '../lib/model/index.ts';
import type { ClusterStorage } from './storage/level_storage.ts';

interface Deps {
  readonly log: Logger;
  readonly storage: Pick<ClusterStorage, 'readNote' | 'setNote'>;
}

export class PendingGaps {
  readonly #deps: Deps;
  #list: readonly KnownGap[];
  #saved: readonly KnownGap[];
  #saving: Promise<void> = Promise.resolve();

  private constructor(list: readonly KnownGap[], deps: Deps) {
    this.#list = list;
    this.#saved = list;
    this.#deps = deps;
  }

  static async open(deps: Deps): Promise<PendingGaps> {
    const text = await deps.storage.readNote('pendingGaps');
    try {
      return new PendingGaps(JSON.parse(text ?? '[]'), deps);
    } catch (error) {
      deps.log.error(
        { err: errorText(error) },
        'Failed to read the uncommitted gaps; results will not warn of them',
      );
      return new PendingGaps([], deps);
    }
  }

  get list(): readonly KnownGap[] {
    return this.#list;
  }

  /** Resolves when the list is on the disk, or writing it has failed. */
  get saved(): Promise<void> {
    return this.#saving;
  }

  /** Changes that come during a write share the next one. */
  set(list: readonly KnownGap[]): void {
    this.#list = list;
    this.#saving = this.#saving.then(() => this.#save());
  }

  async #save(): Promise<void> {
    const { storage, log } = this.#deps;
    const list = this.#list;
    if (list === this.#saved) return;
    this.#saved = list;
    await storage.setNote('pendingGaps', list.length > 0, JSON.stringify(list)).catch((error: unknown) => {
      log.warn({ err: errorText(error) }, 'Failed to save the uncommitted gaps; a crash now would hide them');
    });
  }
}
