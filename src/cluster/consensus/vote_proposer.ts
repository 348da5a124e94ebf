/** Keeps this node's part of an agreement (see control/majority.ts) committed, with one proposal at a time. */
import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import type { ControlCommand } from '../control/commands.ts';

const retryMs = 1_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly propose: (command: ControlCommand) => Promise<void>;
}

export class VoteProposer {
  readonly #deps: Deps;
  readonly #next: () => ControlCommand | undefined;
  #isProposing = false;
  #isStopped = false;
  #checks = 0;
  #retry: Timer | undefined;

  /** `next` returns the command that the Raft state still lacks, if any. */
  constructor(next: () => ControlCommand | undefined, deps: Deps) {
    this.#next = next;
    this.#deps = deps;
  }

  /** Call when this node's files or the Raft state have changed. */
  check(): void {
    this.#checks++;
    if (this.#isStopped || this.#isProposing || this.#retry !== undefined) return;
    const command = this.#next();
    if (command !== undefined) void this.#propose(command);
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
  }

  async #propose(command: ControlCommand): Promise<void> {
    const { clock, log, propose } = this.#deps;
    const checks = this.#checks;
    let pauseMs = retryMs;
    this.#isProposing = true;
    try {
      await propose(command);
      // A command that had no effect must not be repeated in a tight loop.
      if (this.#checks !== checks) pauseMs = 0;
    } catch (error) {
      log.debug(
        { command: command.kind, err: errorText(error) },
        'Failed to commit a vote on a setting; retrying',
      );
    }
    this.#isProposing = false;
    if (this.#isStopped || this.#next() === undefined) return;
    this.#retry = clock.after(pauseMs, () => {
      this.#retry = undefined;
      this.check();
    });
  }
}
