/**
 * Reports this node's configured placement rules, and the rules that it uses, whenever the Raft group's record is out
 * of date.
 */

import type { Clock, Logger } from '../../lib/base/index.ts';
import type { PlacementRule } from '../../lib/model/index.ts';
import type { ControlCommand } from '../control/commands.ts';
import type { ControlState } from '../control/control_state.ts';
import { castsVote } from '../control/majority.ts';
import { spreadRules, withSpreadRules } from '../control/spread_rules.ts';
import { VoteProposer } from './vote_proposer.ts';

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
  #wanted: { readonly rules: readonly PlacementRule[]; readonly keptMs: () => number } | undefined;
  readonly #proposer: VoteProposer;
  /** The rules that were logged last. */
  #logged = 0;

  constructor(nodeId: string, deps: Deps) {
    this.#nodeId = nodeId;
    this.#deps = deps;
    this.#proposer = new VoteProposer(() => this.#news(), deps);
  }

  /** What the configuration says, in the order of jobs and labels. `keptMs`: how long samples are kept; Infinity: for ever. */
  configure(rules: readonly PlacementRule[], keptMs: () => number): void {
    this.#wanted = { rules, keptMs };
    this.check();
  }

  /** Call when the replicated state has changed, after the modules that place series have been notified. */
  check(): void {
    this.#logChange();
    this.#proposer.check();
  }

  stop(): void {
    this.#proposer.stop();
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
    if (!castsVote(state.members, this.#nodeId)) return undefined;
    const keptMs = Math.min(Math.floor(this.#wanted.keptMs()), Number.MAX_SAFE_INTEGER);
    const rules = withSpreadRules(this.#wanted.rules, spreadRules(state.entries('policy')));
    const since = state.table?.placement?.since ?? 0;
    const told = state.placement.reportOf(this.#nodeId);
    // A node without rules, in a cluster that never had any, has nothing to report.
    if (told === undefined && rules.length === 0 && since === 0) return undefined;
    const isKnown =
      told?.since === since && told.keptMs === keptMs && JSON.stringify(told.rules) === JSON.stringify(rules);
    if (isKnown) return undefined;
    const atMs = Math.floor(this.#deps.clock.nowMs());
    return { kind: 'reportPlacement', report: { nodeId: this.#nodeId, rules, since, atMs, keptMs } };
  }
}
