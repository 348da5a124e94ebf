/**
 * The one way in which missing data changes an alert's timing. An incomplete result leaves the whole rule as it is, and
 * missing samples delay the resolution of single alerts. Both count against the same five minutes.
 */
import type { Alert } from './alert.ts';
import { PartialDataError } from './errors.ts';
import type { PartialDataPolicy, QueryResponse } from './types.ts';

/** The default lookback, which is how long Prometheus hides a missing sample. A blind pager is worse than a wrong page. */
export const holdMaxMs: number = 5 * 60_000;

export interface HoldContext {
  readonly timeMs: number;
  readonly partialData: PartialDataPolicy;
  /** A hold that is older than this does not include this evaluation. Default: no limit. */
  readonly holdAgeMaxMs?: number;
  /** Returns those of the alerts that may depend on refused samples or skipped scrapes. */
  readonly lackingInputs?: (alerts: readonly Alert[]) => Promise<readonly Alert[]>;
}

export type HoldEffect =
  | { readonly kind: 'kept' | 'evaluated'; readonly warnings: readonly string[] }
  | { readonly kind: 'delayed'; readonly alerts: number };

const lasts = (sinceMs: number, { timeMs, holdAgeMaxMs = Number.POSITIVE_INFINITY }: HoldContext): boolean =>
  timeMs - sinceMs <= holdAgeMaxMs;

export class Hold {
  /** The first of the evaluations in a row whose results were incomplete. */
  incompleteSinceMs: number | undefined;
  /** For how long the rule has kept its state since its last evaluation. */
  keptMs = 0;
  /** What missing data did to the last evaluation. */
  effect: HoldEffect | undefined;

  /** Continues the hold that the rule had on another node, if any. */
  resume(sinceMs: number | undefined, nowMs: number): void {
    const ageMs = Math.max(0, nowMs - (sinceMs ?? nowMs));
    this.incompleteSinceMs = sinceMs;
    // Beyond the limit, the other node has evaluated the rule again and discounted that time.
    this.keptMs = ageMs <= holdMaxMs ? ageMs : 0;
  }

  /** Throws PartialDataError if the rule keeps its state. Returns the time since which its alerts have been waiting. */
  admit({ incomplete, warnings }: QueryResponse, context: HoldContext): number {
    const sinceMs = this.incompleteSinceMs ?? context.timeMs;
    const isIncomplete = incomplete && context.partialData === 'hold';
    this.incompleteSinceMs = isIncomplete ? sinceMs : undefined;
    if (!isIncomplete) return sinceMs;
    this.effect = { kind: lasts(sinceMs, context) ? 'kept' : 'evaluated', warnings };
    if (this.effect.kind === 'kept') throw new PartialDataError(warnings);
    return sinceMs;
  }

  /** Nobody saw whether the condition held meanwhile. If that time counted, two brief failures around it would fire an alert. */
  discountKeptTime(alerts: Iterable<Alert>, timeMs: number): void {
    if (this.keptMs === 0) return;
    for (const alert of alerts)
      if (alert.state === 'pending') alert.activeAtMs = Math.min(timeMs, alert.activeAtMs + this.keptMs);
    this.keptMs = 0;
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
    if (delayed.length > 0) this.effect = { kind: 'delayed', alerts: delayed.length };
    else if (this.incompleteSinceMs === undefined) this.effect = undefined;
    return delayed;
  }
}
