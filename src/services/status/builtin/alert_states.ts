/** Turns conditions into pending, firing and resolved alerts. Pure. */
import { builtinAlerts, type Condition } from './definitions.ts';
import { hasCrashes, noStarts, type Starts } from './starts.ts';

/** An alert outlasts the restart of the node that reports it, for so long. */
const restartMsMax = 5 * 60_000;
/** The state must fit into one Raft entry. */
const alertsMax = 300;
const pendingMax = 2_000;

export interface BuiltinAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAtMs: number;
  /** The nodes that report it about themselves. */
  readonly nodes: readonly string[];
  /** A rule of the team pages for it. */
  readonly isLeftToRule: boolean;
}

export interface SavedStates {
  readonly pending: readonly (readonly [key: string, sinceMs: number])[];
  readonly firing: readonly (readonly [key: string, alert: BuiltinAlert])[];
  readonly job?: string | undefined;
  readonly starts?: Starts | undefined;
}

export interface Round {
  readonly nowMs: number;
  /** Since when this node has been running without a pause. It cannot vouch for the time before. */
  readonly awakeSinceMs: number;
  /** False while other nodes may have a quorum, and page instead. */
  readonly mayFire: boolean;
  /** Whether the node has reported, and has run for long enough to notice its problems. Without an ID, this node. */
  isSettled(node?: string): boolean;
  /** The names of the built-in alerts that the team has rules for. */
  readonly ruleNames?: Pick<ReadonlySet<string>, 'has'>;
  isLeftToRule(condition: Condition, before: BuiltinAlert | undefined): boolean;
}

function labelsOf({ name, labels }: Condition): BuiltinAlert['labels'] {
  // The job is the one under which rules would find the nodes' metrics, so that routes and silences fit both.
  const job = name === 'TorchringDiskFull' ? {} : { job: 'torchring' };
  return { alertname: name, severity: builtinAlerts[name].severity, ...job, ...labels };
}

export class AlertStates {
  /** The job under which the team's rules find the nodes' metrics. It is saved, because an outage hides the metrics. */
  job: string | undefined;
  starts: Starts = noStarts;
  #pending = new Map<string, number>();
  readonly #firing = new Map<string, BuiltinAlert>();
  readonly #seenMs = new Map<string, number>();
  /** Taken from the saved state, and not found since. */
  readonly #unconfirmed = new Set<string>();

  get saved(): SavedStates {
    // A healthy cluster saves nothing, because its starts matter to no alert.
    const starts = this.#pending.size > 0 || hasCrashes(this.starts) ? this.starts : undefined;
    return { pending: [...this.#pending], firing: [...this.#firing], job: this.job, starts };
  }

  /** Adds what another node, or an earlier run of this one, has saved. */
  merge({ pending, firing, job, starts }: SavedStates, nowMs: number): void {
    this.job ??= job;
    this.starts = starts ?? this.starts;
    for (const [key, sinceMs] of pending) this.#pending.getOrInsert(key, sinceMs);
    for (const [key, alert] of firing) {
      if (this.#firing.has(key)) continue;
      this.#firing.set(key, alert);
      this.#seenMs.set(key, nowMs);
      this.#unconfirmed.add(key);
    }
  }

  /** Returns the alerts to keep alive at the receivers, and those that have ended in this round. */
  step(conditions: readonly Condition[], round: Round): { firing: BuiltinAlert[]; ended: BuiltinAlert[] } {
    const { nowMs, awakeSinceMs, isSettled } = round;
    const found = Map.groupBy(conditions, (condition) => JSON.stringify(labelsOf(condition)));
    const waiting = this.#pending;
    this.#pending = new Map();
    for (const [key, same] of found)
      if (this.#firing.has(key) || this.#hasWaited(key, same, waiting, round)) this.#fire(key, same, round);
    const [firing, ended]: [BuiltinAlert[], BuiltinAlert[]] = [[], []];
    for (const [key, alert] of this.#firing) {
      const isKnown = isSettled() && alert.nodes.every((node) => isSettled(node));
      if (found.has(key) || (!isKnown && nowMs - (this.#seenMs.get(key) ?? 0) < restartMsMax)) {
        // After a stop of the whole cluster, the saved alerts may be long over.
        if (!this.#unconfirmed.has(key) || nowMs - awakeSinceMs >= restartMsMax) firing.push(alert);
        continue;
      }
      for (const index of [this.#firing, this.#seenMs, this.#unconfirmed]) index.delete(key);
      ended.push(alert);
    }
    return { firing, ended };
  }

  #hasWaited(
    key: string,
    same: readonly Condition[],
    waiting: ReadonlyMap<string, number>,
    round: Round,
  ): boolean {
    const { nowMs, awakeSinceMs, mayFire } = round;
    const timers = same.flatMap(
      ({ name, node = '', episode = '', forMinutes = builtinAlerts[name].forMinutes }) => {
        const id = `${key} ${node} ${episode}`;
        const sinceMs = Math.min(waiting.get(id) ?? nowMs, nowMs);
        const isDue = nowMs - Math.max(sinceMs, awakeSinceMs) >= forMinutes * 60_000;
        return Number.isFinite(forMinutes) ? { id, sinceMs, isDue } : [];
      },
    );
    if (mayFire && this.#firing.size < alertsMax && timers.some(({ isDue }) => isDue)) return true;
    for (const { id, sinceMs } of timers) if (this.#pending.size < pendingMax) this.#pending.set(id, sinceMs);
    return false;
  }

  #fire(key: string, same: readonly Condition[], round: Round): void {
    const [first] = same as [Condition];
    const { name, summary, description } = first;
    const before = this.#firing.get(key);
    const job = round.ruleNames?.has(name) ? this.job : undefined;
    this.#firing.set(key, {
      // An alert that has been sent keeps its labels, or it would page again.
      labels: before?.isLeftToRule === false ? before.labels : { ...labelsOf(first), ...(job && { job }) },
      annotations: { summary, ...(description && { description }), runbook: builtinAlerts[name].runbook },
      startsAtMs: before?.startsAtMs ?? round.nowMs,
      nodes: [...new Set(same.flatMap(({ node }) => node ?? []))].sort(),
      isLeftToRule: round.isLeftToRule(first, before),
    });
    this.#seenMs.set(key, round.nowMs);
    this.#unconfirmed.delete(key);
  }
}
