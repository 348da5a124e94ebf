/** Keeps a pending verification across a restart, and tells the next start of a clean stop. */
import { errorText, type Logger } from '../../lib/base/index.ts';
import type { GroupNode } from '../control/group_node.ts';
import type { LogPosition, Verifications } from '../control/verifications.ts';
import type { ClusterStorage } from './level_storage.ts';

interface Deps {
  readonly log: Logger;
  readonly storage: Pick<ClusterStorage, 'readNote' | 'setNote'>;
}

type Saved = LogPosition & { readonly isCleanStop?: boolean };

export class VerificationNote {
  readonly replicas: Verifications;
  readonly #node: GroupNode;
  readonly #deps: Deps;
  #wasCleanStop = false;
  #saved: Promise<void> = Promise.resolve();

  private constructor(node: GroupNode, deps: Deps) {
    this.replicas = node.verifications;
    this.#node = node;
    this.#deps = deps;
  }

  /** Must precede the first new entry, after which the log no longer shows how old the disk is. */
  static async open(node: GroupNode, deps: Deps): Promise<VerificationNote> {
    const note = new VerificationNote(node, deps);
    const { since } = note.replicas;
    const text = await deps.storage.readNote('verification');
    const saved: Saved = text === undefined ? since : JSON.parse(text);
    if (saved.isCleanStop) note.#wasCleanStop = saved.index === since.index && saved.term === since.term;
    else note.replicas.since = saved;
    if (since.index > 0) await note.#save(note.replicas.since);
    return note;
  }

  /** The disk is that of a clean stop, and the cluster has recorded no later start. Valid once the node has caught up. */
  get isCleanStop(): boolean {
    return this.#wasCleanStop && !this.#node.guard.hasGoneBack;
  }

  /** All replicas are verified. */
  clear(): Promise<void> {
    return this.#save(undefined);
  }

  /** To be called when the Raft log no longer changes. */
  async noteCleanStop(): Promise<void> {
    const { lastIndex: index = 0, lastTerm: term = 0 } = this.#node.raft?.log ?? {};
    if (this.replicas.isDone || (this.isCleanStop && index === this.replicas.since.index))
      await this.#save({ index, term, isCleanStop: true });
  }

  #save(saved: Saved | undefined): Promise<void> {
    const { storage, log } = this.#deps;
    this.#saved = this.#saved
      .then(() => storage.setNote('verification', saved !== undefined, JSON.stringify(saved)))
      .catch((error: unknown) =>
        log.warn({ err: errorText(error) }, 'Failed to save whether the replicas are verified'),
      );
    return this.#saved;
  }
}
