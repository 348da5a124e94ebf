/** Removes expired entries. The leader commits the time, so that all nodes remove the same ones. */
import { type Clock, type Logger, repeat, type Timer } from '../../lib/base/index.ts';
import { type ControlCommand, entrySpaces } from '../control/commands.ts';
import type { ControlState } from '../control/control_state.ts';

const intervalMs = 60_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Undefined while this node does not lead. */
  readonly ledState: () => ControlState | undefined;
  readonly propose: (command: ControlCommand) => Promise<void>;
}

export class Expiry {
  readonly #deps: Deps;
  #timer: Timer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  start(): void {
    const { clock, log, ledState, propose } = this.#deps;
    this.#timer = repeat(clock, intervalMs, () => {
      const state = ledState();
      const nowMs = Math.floor(clock.confirmedMs?.() ?? clock.nowMs());
      if (state === undefined || !hasExpired(state, nowMs)) return;
      propose({ kind: 'expire', nowMs }).catch((error: unknown) => {
        log.warn({ err: error }, 'Failed to remove expired Raft entries');
      });
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}

function hasExpired(state: ControlState, nowMs: number): boolean {
  for (const space of entrySpaces) {
    for (const { expiresAtMs } of state.entries(space)) if (expiresAtMs <= nowMs) return true;
  }
  const { placement, table } = state;
  return placement.withoutPast(table?.placement, nowMs) !== table?.placement;
}
