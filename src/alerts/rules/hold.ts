/**
 * A hold is the only way in which missing data changes an alert's timing. It acts in two cases:
 *
 * - The rule's query is incomplete, for example because a shard's only replica is down. The rule then keeps its state,
 *   except that the alerts that the missing data cannot disprove start and fire (see certain_alerts.ts).
 * - The query is complete, but samples that a firing alert may depend on were refused or not scraped. Only the resolution of
 *   that alert is then delayed.
 *
 * Two limits of five minutes apply. A rule keeps its state for at most that long in a row. And each alert fires or resolves
 * at most that long after it would have without any hold, however many holds there were (see `Alert.heldSinceMs`).
 */
import type { Alert } from './alert.ts';
import type { RuleConfig, RuleGroupConfig } from './config.ts';
import type { PartialDataPolicy, QueryResponse, VectorSample } from './types.ts';

/**
 * The longest hold. It equals the default lookback, so Prometheus also reacts five minutes late to a series that stops.
 * After this time, a false page is a smaller risk than a rule that cannot page at all.
 */
export const holdMaxMs: number = 5 * 60_000;

/** A group with a longer interval than this retries its held rules between its evaluations. See hold_retries.ts. */
export const unretriedIntervalMsMax: number = 60_000;

/** The part of a step's result that the missing data cannot disprove. */
export interface Certainty {
  readonly slotMs: number;
  readonly vector: readonly VectorSample[];
  /** By the label set of each alert, the step since which every step has had it. */
  readonly sinceMs: ReadonlyMap<string, number>;
}

export interface HoldContext {
  readonly timeMs: number;
  /** In a retry, the time of the evaluation that is repeated. `for` and `keep_firing_for` count from it. Default: `timeMs`. */
  readonly slotMs?: number | undefined;
  readonly partialData: PartialDataPolicy;
  /**
   * The group's interval, or undefined if its holds have no time limit. That is the case only if the rule file sets
   * `partial_data: hold` explicitly. A group without the setting also holds, but for at most five minutes.
   */
  readonly limitedIntervalMs?: number | undefined;
  readonly certainty?: Certainty | undefined;
  /** Returns those of the alerts that may depend on refused samples or skipped scrapes. */
  readonly lackingInputs?: (alerts: readonly Alert[]) => Promise<readonly Alert[]>;
}

export type HoldEffect =
  | { readonly kind: 'kept' | 'evaluated'; readonly warnings: readonly string[] }
  | { readonly kind: 'delayed'; readonly alerts: number };

/** See `HoldContext.limitedIntervalMs`. */
export const limitedIntervalOf = (
  { partialData }: Pick<RuleGroupConfig, 'partialData'>,
  { intervalMs }: { readonly intervalMs: number },
): number | undefined => (partialData === 'hold' ? undefined : intervalMs);

export const slotOf = ({ slotMs, timeMs }: HoldContext): number => slotMs ?? timeMs;

/**
 * Whether a hold that began at `sinceMs` may include this evaluation. It may if the rule runs again within the five minutes,
 * either at its next evaluation or in a retry.
 */
function lasts(sinceMs: number, { timeMs, limitedIntervalMs }: HoldContext): boolean {
  if (limitedIntervalMs === undefined) return true;
  const leftMs = sinceMs + holdMaxMs - timeMs;
  return limitedIntervalMs > unretriedIntervalMsMax ? leftMs > 0 : leftMs >= limitedIntervalMs;
}

/** Whether holds have delayed the alert for as long as they may. It then fires or resolves even if its rule keeps its state. */
export function isOverdue({ state, heldSinceMs }: Alert, context: HoldContext): boolean {
  return state !== 'inactive' && heldSinceMs !== undefined && !lasts(heldSinceMs, context);
}

export class Hold {
  /** The time of the first evaluation in the current run of incomplete results. Undefined after a complete result. */
  incompleteSinceMs: number | undefined;
  /** What missing data did to the last evaluation. */
  effect: HoldEffect | undefined;
  /** The alerts that were certain at the last held step. */
  certain: Omit<Certainty, 'vector'> | undefined;
  /** Whether any alert has been certain during this hold. */
  hasHadCertain = false;
  /** Whether the rule has left out its last step, because another node may have been evaluating it. */
  wasSuspended = false;
  /** The time of the first held evaluation since the rule last updated the states of its alerts. */
  #keptSinceMs: number | undefined;
  /**
   * Whether a full disk has held the rule since `#keptSinceMs`. If so, the hold does not count against an alert's five
   * minutes.
   */
  #isUnlimited = false;

  /** The time of the first held evaluation, until `release`. */
  get keptSinceMs(): number | undefined {
    return this.#keptSinceMs;
  }

  /** While the rule keeps its state because of an incomplete result: when its five minutes end. */
  get endMs(): number | undefined {
    if (this.#keptSinceMs === undefined || this.incompleteSinceMs === undefined) return undefined;
    return this.incompleteSinceMs + holdMaxMs;
  }

  /** Whether missing data or a missing quorum may delay the alerts of this result. A full disk holds all of them. */
  needsCertainty({ incomplete }: QueryResponse): boolean {
    return !this.#isUnlimited && (incomplete || this.wasSuspended || this.#keptSinceMs !== undefined);
  }

  /** Continues the hold that the rule had on another node, if any. */
  resume(sinceMs: number | undefined, nowMs: number): void {
    this.incompleteSinceMs = sinceMs;
    this.certain = undefined;
    // If the hold began over five minutes ago, the other node has ended it, and has already delayed the pending alerts
    // for it.
    this.#keptSinceMs = sinceMs !== undefined && nowMs - sinceMs <= holdMaxMs ? sinceMs : undefined;
  }

  /** Follows a step of the wall clock. */
  shift(stepMs: number): void {
    this.certain = undefined;
    if (this.incompleteSinceMs !== undefined) this.incompleteSinceMs += stepMs;
    if (this.#keptSinceMs !== undefined) this.#keptSinceMs += stepMs;
  }

  /**
   * Notes that the rule keeps its state because of a full disk. A full disk has its own alert, so this hold has no time
   * limit.
   */
  keepWithoutLimit(slotMs: number): void {
    this.#keptSinceMs ??= slotMs;
    this.#isUnlimited = true;
  }

  /**
   * Decides whether the rule keeps its state instead of using this result. The returned `sinceMs` is the time of the
   * first incomplete result in the run that led up to this evaluation, or the time of this evaluation if there was
   * none.
   */
  admit({ incomplete, warnings }: QueryResponse, context: HoldContext): { isKept: boolean; sinceMs: number } {
    const slotMs = slotOf(context);
    // With an interval of an hour, for example, incomplete results at two evaluations in a row are likely to come from separate outages.
    const startsAnew = context.slotMs === undefined && (context.limitedIntervalMs ?? 0) > holdMaxMs;
    const sinceMs = startsAnew ? slotMs : (this.incompleteSinceMs ?? slotMs);
    const isIncomplete = incomplete && context.partialData === 'hold';
    const isKept = isIncomplete && lasts(sinceMs, context);
    this.incompleteSinceMs = isIncomplete ? sinceMs : undefined;
    if (isIncomplete) this.effect = { kind: isKept ? 'kept' : 'evaluated', warnings };
    if (isKept) this.#keptSinceMs ??= slotMs;
    if (context.certainty !== undefined)
      this.certain = { slotMs: context.certainty.slotMs, sinceMs: context.certainty.sinceMs };
    this.hasHadCertain = isKept && (this.hasHadCertain || (this.certain?.sinceMs.size ?? 0) > 0);
    this.wasSuspended = false;
    return { isKept, sinceMs };
  }

  /**
   * Ends the hold, if there is one. Call it before the rule updates its `alerts` with those that the query has `found`.
   * Each alert that waits to fire or to resolve gets a `heldSinceMs`: the earliest time at which it could have done so
   * without the hold. No time is taken from an alert that has been certain meanwhile.
   */
  release(
    alerts: Iterable<Alert>,
    found: ReadonlyMap<string, Alert>,
    { forMs, keepFiringForMs }: Pick<RuleConfig, 'forMs' | 'keepFiringForMs'>,
    context: HoldContext,
  ): void {
    const [slotMs, keptSinceMs = slotMs] = [slotOf(context), this.#keptSinceMs];
    const intervalMs = this.#isUnlimited ? undefined : context.limitedIntervalMs;
    const certain = this.certain?.slotMs === slotMs ? this.certain.sinceMs : undefined;
    [this.#keptSinceMs, this.#isUnlimited, this.certain] = [undefined, false, undefined];
    if (keptSinceMs >= slotMs && certain === undefined) return;
    const all = [...alerts];
    for (const alert of keptSinceMs < slotMs ? all : []) {
      if (alert.state === 'pending') discount(alert, slotMs - keptSinceMs, { slotMs, forMs, intervalMs });
      else if (alert.state === 'firing' && !found.has(alert.labels.key()))
        restartKeeping(alert, keptSinceMs, { slotMs, keepFiringForMs, intervalMs });
    }
    // A new alert's condition may have been true since the hold began, so it could have fired one `for` after that. The
    // rule uses this value only for alerts that are new, and ignores it for those that it already has.
    if (intervalMs !== undefined && keptSinceMs < slotMs)
      for (const alert of found.values()) alert.heldSinceMs = keptSinceMs + forMs;
    for (const alert of [...all, ...found.values()]) backdate(alert, certain?.get(alert.labels.key()));
  }

  /** `ending` are the firing alerts that this evaluation would resolve. Returns those that keep firing. */
  async delay(ending: readonly Alert[], sinceMs: number, context: HoldContext): Promise<readonly Alert[]> {
    const { awaited = [], others = [] } = Object.groupBy(
      ending.filter(({ heldSinceMs }) => lasts(heldSinceMs ?? sinceMs, context)),
      ({ awaitedUntilMs = 0 }) => (context.timeMs < awaitedUntilMs ? 'awaited' : 'others'),
    );
    const lacking = others.length > 0 ? await context.lackingInputs?.(others) : undefined;
    const delayed = awaited.concat(lacking ?? []);
    for (const alert of delayed) alert.heldSinceMs ??= sinceMs;
    this.noteDelayed(delayed.length);
    return delayed;
  }

  /** Call when an evaluation has failed for another reason than missing data. */
  failed(): void {
    this.effect = undefined;
    this.wasSuspended = false;
  }

  /** Call after an evaluation with the number of alerts whose resolution is still delayed. */
  noteDelayed(alerts: number): void {
    if (alerts > 0) this.effect = { kind: 'delayed', alerts };
    else if (this.incompleteSinceMs === undefined) this.effect = undefined;
  }
}

/** Starts a pending alert's `for` no later than the step since which it has been certain. */
export function backdate(alert: Alert, sinceMs: number | undefined): void {
  if (alert.state === 'pending' && sinceMs !== undefined)
    alert.activeAtMs = Math.min(alert.activeAtMs, sinceMs);
}

/**
 * The five minutes, rounded down to whole intervals, because an alert changes its state only at an evaluation. With an
 * interval of 4 minutes, a delay of 5 minutes would otherwise become 8.
 */
const longestDelayMs = (intervalMs: number): number => Math.floor(holdMaxMs / intervalMs) * intervalMs;

/**
 * Moves a pending alert's start forward, so that the time of a hold does not count towards its `for`. Nobody saw
 * whether the condition was true during the hold. Otherwise a condition that was briefly true before the hold and again
 * after it would fire the alert. `intervalMs` is undefined for a hold without a time limit.
 */
function discount(
  alert: Alert,
  keptMs: number,
  { slotMs, forMs, intervalMs }: { slotMs: number; forMs: number; intervalMs: number | undefined },
): void {
  if (intervalMs === undefined) {
    if (alert.heldSinceMs !== undefined) alert.heldSinceMs += keptMs;
    alert.activeAtMs = Math.min(slotMs, alert.activeAtMs + keptMs);
    return;
  }
  alert.heldSinceMs ??= alert.activeAtMs + forMs;
  const latestMs = alert.heldSinceMs - forMs + longestDelayMs(intervalMs);
  alert.activeAtMs = Math.min(slotMs, alert.activeAtMs + keptMs, Math.max(alert.activeAtMs, latestMs));
}

/**
 * Starts a firing alert's `keep_firing_for` again, as far as its five minutes allow. The condition may have been true at
 * the last held evaluation, so it is not enough to leave out the time of the hold. `intervalMs` is undefined for a hold
 * without a time limit.
 */
function restartKeeping(
  alert: Alert,
  keptSinceMs: number,
  {
    slotMs,
    keepFiringForMs,
    intervalMs,
  }: { slotMs: number; keepFiringForMs: number; intervalMs: number | undefined },
): void {
  const { keepFiringSinceMs } = alert;
  let latestMs = slotMs;
  if (intervalMs !== undefined) {
    alert.heldSinceMs ??= (keepFiringSinceMs ?? keptSinceMs) + keepFiringForMs;
    latestMs = Math.min(slotMs, alert.heldSinceMs - keepFiringForMs + longestDelayMs(intervalMs));
  }
  if (keepFiringSinceMs !== undefined) alert.keepFiringSinceMs = Math.max(keepFiringSinceMs, latestMs);
}
