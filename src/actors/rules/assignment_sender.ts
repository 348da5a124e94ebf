/** Keeps one worker's rule assignment up to date. Changes that arrive while a message is in flight share the next one. */
import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import type { WorkerMessage } from '../worker/messages.ts';
import type { RuleAssignment, RuleSettings } from './messages.ts';

const deadlineMs = 10_000;
const retryMs = 1_000;

type Worker = ActorRef<WorkerMessage>;

export class AssignmentSender {
  /** Undefined until the node has a configuration. */
  readonly current: () => Required<RuleAssignment> | undefined;
  readonly #worker: () => Worker;
  readonly #deps: { readonly clock: Clock; readonly log: Logger };
  /** The settings that each incarnation of the worker has acknowledged. */
  readonly #settings = new WeakMap<Worker, RuleSettings>();
  #last: Promise<void> = Promise.resolve();
  #isQueued = false;
  #retry: Timer | undefined;
  #isStopped = false;

  /** `worker` throws while the worker restarts. */
  constructor(
    worker: () => Worker,
    current: AssignmentSender['current'],
    deps: { readonly clock: Clock; readonly log: Logger },
  ) {
    this.#worker = worker;
    this.current = current;
    this.#deps = deps;
  }

  /** Resolves once the worker has applied an assignment from after this call, or has failed to. Never rejects. */
  send(): Promise<void> {
    if (!this.#isQueued) this.#last = this.#last.then(() => this.#sendNow());
    this.#isQueued = true;
    return this.#last;
  }

  /** Resolves when the earlier calls of `send` have. */
  sent(): Promise<void> {
    return this.#last;
  }

  stopRetries(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
  }

  async #sendNow(): Promise<void> {
    this.#isQueued = false;
    this.#retry?.cancel();
    const current = this.current();
    if (current === undefined) return;
    const { settings, ...changing } = current;
    try {
      const worker = this.#worker();
      const assignment = this.#settings.get(worker) === settings ? changing : current;
      await worker.ask<void>((replyTo) => ({ type: 'assignRules', assignment, replyTo }), deadlineMs);
      this.#settings.set(worker, settings);
    } catch (error) {
      if (this.#isStopped) return;
      this.#deps.log.debug({ err: errorText(error) }, 'Failed to assign rule groups to a worker; retrying');
      this.#retry = this.#deps.clock.after(retryMs, () => void this.send());
    }
  }
}
