/**
 * Finds the alerts that missing data cannot disprove, and since when their condition has been true. They start and fire while
 * their rule is held. The time also counts if the rule did not run, as on a node that waited for `--cluster.minority-alert-delay`,
 * so the steps that the rule has missed are evaluated too, newest first.
 */
import { forEachPaced, Pace, within } from '../../lib/base/index.ts';
import {
  type AlertingRule,
  alertsForStateMetric,
  alertsMetric,
  type EvaluationContext,
} from './alerting_rule.ts';
import type { GroupSetup, RuleGroupDeps } from './group_deps.ts';
import type { Certainty } from './hold.ts';
import type { Step } from './step.ts';
import type { QueryResponse, VectorSample } from './types.ts';

/** The longest that the missed steps of all rules may delay one evaluation of a group, unless half its interval is less. */
const budgetMsMax = 5_000;

type Deps = Pick<
  RuleGroupDeps,
  'certainResults' | 'metricsRead' | 'expressionsOf' | 'configuredAtMs' | 'clock' | 'shared'
>;
type ContextAt = (slotMs: number, signal: AbortSignal) => EvaluationContext;

export class CertainAlerts {
  readonly #group: GroupSetup;
  readonly #deps: Deps;
  readonly #contextAt: ContextAt;
  readonly #spentMs = new WeakMap<Step['round'], number>();

  constructor(group: GroupSetup, deps: Deps, contextAt: ContextAt) {
    this.#group = group;
    this.#deps = deps;
    this.#contextAt = contextAt;
  }

  /** Call with the result of the rule's query, before the rule applies it. Undefined if no data is missing. Rejects only when aborted. */
  async find(rule: AlertingRule, response: QueryResponse, step: Step): Promise<Certainty | undefined> {
    const { hold } = rule;
    if (!hold.needsCertainty(response) || this.#group.config.partialData === 'hold') return undefined;
    // The quorum was lost during the query. The step is evaluated again once it is known whether other nodes may have one.
    if (this.#deps.shared.isSuspended) return undefined;
    // A retry would see conditions that come and go between two steps.
    if (step.retriedSlotMs !== undefined && !hold.wasSuspended) return undefined;
    if (this.#readsRules(rule)) return undefined;
    const slotMs = step.retriedSlotMs ?? step.slotMs;
    const context = this.#contextAt(step.slotMs, step.signal);
    const vector = await this.#results(rule, context, response).catch(() => []);
    const keys = await keysOf(rule, vector, context).catch(() => []);
    const sinceMs = new Map(Array.from(keys, (key) => [key, slotMs]));
    await this.#withinBudget(step, (signal) => this.#extend(rule, sinceMs, slotMs, signal));
    return { slotMs, vector, sinceMs };
  }

  /** A rule that is held stores nothing new, so its last result would seem to go on. */
  #readsRules({ config }: AlertingRule): boolean {
    const isOfRule = (name: string): boolean =>
      [alertsMetric, alertsForStateMetric].includes(name) || this.#deps.expressionsOf(name).length > 0;
    return this.#deps.metricsRead(config.expr)?.some(isOfRule) ?? true;
  }

  #results({ config }: AlertingRule, context: EvaluationContext, response?: QueryResponse) {
    const timeMs = context.timeMs - context.queryOffsetMs;
    return this.#deps.certainResults(config.expr, timeMs, context.signal, this.#group.config, response);
  }

  async #withinBudget(step: Step, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { clock } = this.#deps;
    const [startMs, spentMs] = [clock.monotonicMs(), this.#spentMs.get(step.round) ?? 0];
    const leftMs = Math.min(budgetMsMax, this.#group.schedule.intervalMs / 2) - spentMs;
    const ended = new AbortController();
    if (leftMs <= 0) ended.abort();
    const working = work(AbortSignal.any([step.signal, ended.signal])).catch(() => undefined);
    await within(clock, Math.max(0, leftMs), working);
    ended.abort();
    this.#spentMs.set(step.round, spentMs + clock.monotonicMs() - startMs);
    step.signal.throwIfAborted();
  }

  /** Moves each time back over the steps that had the alert too, until one is reached whose alerts are known. */
  async #extend(rule: AlertingRule, sinceMs: Map<string, number>, slotMs: number, signal: AbortSignal) {
    const { intervalMs } = this.#group.schedule;
    const known = rule.lastKnown(intervalMs);
    const firstMs = Math.max(slotMs - rule.config.forMs - intervalMs + 1, this.#deps.configuredAtMs());
    let open = new Set(sinceMs.keys()).difference(known.firing);
    // The previous node's slots have another phase if its rule file has another path.
    for (let atMs = slotMs - intervalMs; atMs > known.slotMs + intervalMs / 2; atMs -= intervalMs) {
      if (open.size === 0 || atMs < firstMs) return;
      signal.throwIfAborted();
      const context = this.#contextAt(atMs, signal);
      open = open.intersection(await keysOf(rule, await this.#results(rule, context), context));
      signal.throwIfAborted();
      for (const key of open) sinceMs.set(key, atMs);
    }
    for (const key of open) {
      const knownMs = known.sinceMs.get(key);
      if (knownMs !== undefined && knownMs < (sinceMs.get(key) as number)) sinceMs.set(key, knownMs);
    }
  }
}

async function keysOf(rule: AlertingRule, vector: readonly VectorSample[], context: EvaluationContext) {
  const pace = new Pace(context.clock, context.signal, true);
  const keys = new Set<string>();
  await forEachPaced(vector, context, async (sample) => {
    keys.add((await rule.labelsOf(sample, context, pace)).key());
  });
  return keys;
}
