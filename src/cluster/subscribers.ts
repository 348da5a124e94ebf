/** The modules that follow changes of the cluster. A subscriber that throws affects neither the others nor the Raft group. */
import type { Logger } from '../lib/base/index.ts';
import type { ClusterHooks } from './hooks.ts';

export class Subscribers {
  readonly #hooks = new Set<ClusterHooks>();
  readonly #log: Logger;
  readonly #replay: (hooks: ClusterHooks) => void;

  constructor(log: Logger, replay: (hooks: ClusterHooks) => void) {
    this.#log = log;
    this.#replay = replay;
  }

  /** Calls the hooks on every change, and at once with the current state. Returns a function that unsubscribes. */
  subscribe(hooks: ClusterHooks): () => void {
    this.#hooks.add(hooks);
    this.#replay(hooks);
    return () => this.#hooks.delete(hooks);
  }

  notify(call: (hooks: ClusterHooks) => void): void {
    for (const hooks of this.#hooks) {
      try {
        call(hooks);
      } catch (error) {
        this.#log.error({ err: error }, 'Failed to apply a cluster change');
      }
    }
  }
}
