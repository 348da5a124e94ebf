/** The modules that follow changes of the cluster. A subscriber that throws affects neither the others nor the Raft group. */
import type { Logger } from '../lib/base/index.ts';
import type { ClusterHooks } from './hooks.ts';

export class Subscribers {
  readonly #hooks = new Set<ClusterHooks>();
  readonly #log: Logger;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Returns a function that ends the subscription. */
  add(hooks: ClusterHooks): () => void {
    this.#hooks.add(hooks);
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
