/**
 * Reports this node's configured placement rules, and the rules that it uses, whenever the Raft group's record is out
 * of date.
 */
import { type Clock, errorText, type Logger, type Timer } from '../lib/base/index.ts';
import type { ControlCommand } from './control/commands.ts';
import type { ControlState } from './control/control_state.ts';
import type { PlacementReport } from './control/placement_rules.ts';
import { spreadRules, withSpreadRules } from './control/spread_rules.ts';
import type { PlacementRule } from './ring/placement.ts';

/** Pause before the group is told again. */
const retryMs = 5_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Undefined while this node has not caught up with the group. */
  readonly state: () => ControlState | undefined;
  readonly propose: (command: ControlCommand) => Promise<void>;
}

export class PlacementReporter {
  readonly #nodeId: string;
  readonly #deps: Deps;
  #wanted: { readonly rules: readonly PlacementRule[]; readonly keptMs: number } | undefined;
  #isTelling = false;
  #retry: Timer | undefined;
  /** The rules that were logged last. */
  #logged = 0;

  constructor(nodeId: string, deps: Deps) {
    this.#nodeId = nodeId;
    this.#deps = deps;
  }

  /** What the configuration says, in the order of jobs and labels. `keptMs`: how long samples are kept; Infinity: for ever. */
  configure(rules: readonly PlacementRule[], keptMs: number): void {
    this.#wanted = { rules, keptMs: Math.min(Math.floor(keptMs), Number.MAX_SAFE_INTEGER) };
    this.check();
  }

  /** Call when the replicated state has changed, after the modules that place series have been notified. */
  check(): void {
    this.#logChange();
    if (this.#isTelling || this.#retry !== undefined) return;
    const command = this.#news();
    if (command === undefined) return;
    this.#tell(command).catch((error: unknown) =>
      this.#deps.log.error({ err: errorText(error) }, 'Failed to report placement rules'),
    );
  }

  async #tell(command: ControlCommand): Promise<void> {
    const before = this.#told();
    this.#isTelling = true;
    try {
      await this.#deps.propose(command);
    } catch (error) {
      this.#deps.log.debug(
        { err: errorText(error) },
        'The Raft group did not accept the placement rules report',
      );
    }
    this.#isTelling = false;
    // The report may have changed the rules in force, which must be reported in turn.
    if (this.#told() !== before) this.check();
    else if (this.#news() !== undefined) {
      this.#retry = this.#deps.clock.after(retryMs, () => {
        this.#retry = undefined;
        this.check();
      });
    }
  }

  #told(): PlacementReport | undefined {
    return this.#deps.state()?.placement.reportOf(this.#nodeId);
  }

  stop(): void {
    this.#wanted = undefined;
    this.#retry?.cancel();
  }

  #logChange(): void {
    const placement = this.#deps.state()?.table?.placement;
    if (placement === undefined || placement.since === this.#logged) return;
    this.#logged = placement.since;
    const jobs = placement.jobs.filter(({ labels }) => labels.length > 0).map(({ job }) => job);
    this.#deps.log.info({ jobs }, 'Placement rules changed');
  }

  #news(): ControlCommand | undefined {
    const state = this.#deps.state();
    if (this.#wanted === undefined || state === undefined) return undefined;
    const self = state.members.find(({ id }) => id === this.#nodeId);
    if (self?.role !== 'node' || self.status === 'forgotten') return undefined;
    const { keptMs } = this.#wanted;
    const rules = withSpreadRules(this.#wanted.rules, spreadRules(state.entries('policy')));
    const since = state.table?.placement?.since ?? 0;
    const told = this.#told();
    // A node without rules, in a cluster that never had any, has nothing to report.
    if (told === undefined && rules.length === 0 && since === 0) return undefined;
    const isKnown =
      told?.since === since && told.keptMs === keptMs && JSON.stringify(told.rules) === JSON.stringify(rules);
    if (isKnown) return undefined;
    const atMs = Math.floor(this.#deps.clock.nowMs());
    return { kind: 'reportPlacement', report: { nodeId: this.#nodeId, rules, since, atMs, keptMs } };
  }
}
