/** The gaps that this node has found and the Raft group does not have yet. A note keeps them across a crash. */
import { errorText, type Logger } from '../../lib/base/index.ts';
import type { KnownGap } from '../../lib/model/index.ts';
import type { ClusterStorage } from './level_storage.ts';

interface Deps {
  readonly log: Logger;
  readonly storage: Pick<ClusterStorage, 'readNote' | 'setNote'>;
}

export class PendingGaps {
  readonly #deps: Deps;
  #list: readonly KnownGap[];
  #saved: readonly KnownGap[];
  #saving: Promise<boolean> = Promise.resolve(true);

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

  /** Resolves with whether the list has reached the disk. Changes that come during a write share the next one. */
  set(list: readonly KnownGap[]): Promise<boolean> {
    this.#list = list;
    this.#saving = this.#saving.then((isSaved) => (isSaved && this.#list === this.#saved) || this.#save());
    return this.#saving;
  }

  async #save(): Promise<boolean> {
    const { storage, log } = this.#deps;
    const [list, isRepeated] = [this.#list, this.#list === this.#saved];
    this.#saved = list;
    try {
      await storage.setNote('pendingGaps', list.length > 0, JSON.stringify(list));
      return true;
    } catch (error) {
      if (!isRepeated)
        log.warn(
          { err: errorText(error) },
          'Failed to save the uncommitted gaps; a crash now would hide them',
        );
      return false;
    }
  }
}
