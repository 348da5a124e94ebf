/**
 * A hold is the only way in which missing data changes an alert's timing. It acts in two cases:
 *
 * - The rule's query is incomplete, for example because a shard's only replica is down. The rule then keeps its state.
 * - The query is complete, but samples that a firing alert may depend on were refused or not scraped. Only the resolution of
 *   that alert is then delayed.
 *
 * Two limits of five minutes apply. A rule keeps its state for at most that long in a row. And each alert fires or resolves
 * at most that long after it would have without any hold, however many holds there were (see `Alert.heldSinceMs`).
 */
import type { Alert } from './alert.ts';
import type { RuleConfig, RuleGroupConfig } from './config.ts';
import type { PartialDataPolicy, QueryResponse } from './types.ts';

/**
 * This is the default lookback, so Prometheus also reacts five minutes late to a series that stops. After this time a wrong
 * page is the smaller risk than a rule that cannot page at all.
 */
export const holdMaxMs: number = 5 * 60_000;

/** A group with a longer interval than this retries its held rules between its evaluations. See hold_retries.ts. */
export const unretriedIntervalMsMax: number = 60_000;

export interface HoldContext {
  readonly timeMs: number;
  /** In a retry, the time of the evaluation that is repeated. `for` and `keep_firing_for` count from it. Default: `timeMs`. */
  readonly slotMs?: number | undefined;
  readonly partialData: PartialDataPolicy;
  /** The group's interval. Undefined if its holds have no time limit, as with `partial_data: hold`. */
  readonly limitedIntervalMs?: number | undefined;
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
  /** The first of the evaluations in a row whose results were incomplete. */
  incompleteSinceMs: number | undefined;
  /** What missing data did to the last evaluation. */
  effect: HoldEffect | undefined;
  /** The first evaluation that was held since the rule last advanced its alerts. */
  #keptSinceMs: number | undefined;
  /** Whether a full disk was among the causes since then. That time does not count against the five minutes. */
  #isUnlimited = false;

  /** While the rule keeps its state because of an incomplete result: when its five minutes end. */
  get endMs(): number | undefined {
    if (this.#keptSinceMs === undefined || this.incompleteSinceMs === undefined) return undefined;
    return this.incompleteSinceMs + holdMaxMs;
  }

  /** Continues the hold that the rule had on another node, if any. */
  resume(sinceMs: number | undefined, nowMs: number): void {
    this.incompleteSinceMs = sinceMs;
    // If the hold is older, the other node has ended it, and has already subtracted its time from `for`.
    this.#keptSinceMs = sinceMs !== undefined && nowMs - sinceMs <= holdMaxMs ? sinceMs : undefined;
  }

  /** Follows a step of the wall clock. */
  shift(stepMs: number): void {
    if (this.incompleteSinceMs !== undefined) this.incompleteSinceMs += stepMs;
    if (this.#keptSinceMs !== undefined) this.#keptSinceMs += stepMs;
  }

  /** Notes that the rule keeps its state because of a full disk. That pages by itself, so this hold has no time limit. */
  keepWithoutLimit(slotMs: number): void {
    this.#keptSinceMs ??= slotMs;
    this.#isUnlimited = true;
  }

  /** Decides whether the rule keeps its state. `sinceMs` is the start of the incomplete results that led up to this one. */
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
    return { isKept, sinceMs };
  }

  /**
   * Call when the rule is about to advance its `alerts`, with those that the query has `found`. If the rule has kept its state
   * until now, each alert that waits to fire or to resolve notes when it could have done so at the earliest.
   */
  release(
    alerts: Iterable<Alert>,
    found: ReadonlyMap<string, Alert>,
    { forMs, keepFiringForMs }: Pick<RuleConfig, 'forMs' | 'keepFiringForMs'>,
    context: HoldContext,
  ): void {
    const [slotMs, keptSinceMs = slotMs] = [slotOf(context), this.#keptSinceMs];
    const intervalMs = this.#isUnlimited ? undefined : context.limitedIntervalMs;
    [this.#keptSinceMs, this.#isUnlimited] = [undefined, false];
    if (keptSinceMs >= slotMs) return;
    for (const alert of alerts) {
      if (alert.state === 'pending') discount(alert, slotMs - keptSinceMs, { slotMs, forMs, intervalMs });
      else if (alert.state === 'firing' && intervalMs !== undefined && !found.has(alert.labels.key()))
        alert.heldSinceMs ??= (alert.keepFiringSinceMs ?? keptSinceMs) + keepFiringForMs;
    }
    // The condition of a new alert may have begun when the hold did. The rule ignores this for the alerts that it already has.
    if (intervalMs !== undefined) for (const alert of found.values()) alert.heldSinceMs = keptSinceMs + forMs;
  }

  /** Of the firing alerts that this evaluation would resolve, returns those that keep firing. */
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

  /** Call after an evaluation with the number of alerts whose resolution is still delayed. */
  noteDelayed(alerts: number): void {
    if (alerts > 0) this.effect = { kind: 'delayed', alerts };
    else if (this.incompleteSinceMs === undefined) this.effect = undefined;
  }
}

/**
 * Takes the time of a hold out of a pending alert's `for`, because nobody saw whether the condition was true meanwhile.
 * Otherwise two brief failures, one before the hold and one after it, would fire the alert. `intervalMs` is undefined for a
 * hold without a time limit.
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
  // An alert fires only at an evaluation, so a delay of 5 minutes would become 8 with an interval of 4.
  const latestMs = alert.heldSinceMs - forMs + Math.floor(holdMaxMs / intervalMs) * intervalMs;
  alert.activeAtMs = Math.min(slotMs, alert.activeAtMs + keptMs, Math.max(alert.activeAtMs, latestMs));
}
