/** Keeps one worker's rule assignment up to date. Changes that arrive while a message is in flight share the next one. */
import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import { assignRulesCall, type RuleAssignment, type RuleSettings } from './messages.ts';

const retryMs = 1_000;

export class AssignmentSender {
  /** Undefined until the node has a configuration. */
  readonly current: () => Required<RuleAssignment> | undefined;
  readonly #worker: () => Thread;
  readonly #deps: { readonly clock: Clock; readonly log: Logger };
  /** The settings that each incarnation of the worker has acknowledged. */
  readonly #settings = new WeakMap<Thread, RuleSettings>();
  #last: Promise<void> = Promise.resolve();
  #isQueued = false;
  #retry: Timer | undefined;
  #isStopped = false;

  /** `worker` throws while the worker restarts. */
  constructor(
    worker: () => Thread,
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
      await callThread(worker, assignRulesCall, assignment);
      this.#settings.set(worker, settings);
    } catch (error) {
      if (this.#isStopped) return;
      this.#deps.log.debug({ err: errorText(error) }, 'Failed to assign rule groups to a worker; retrying');
      this.#retry = this.#deps.clock.after(retryMs, () => void this.send());
    }
  }
}
