/**
 * Sends the queries of consecutive rules as one request, since messages cost a small query more than its evaluation does. A rule
 * joins a batch if its query is new or was small last time, and it reads no metric that an earlier rule of the batch writes. Batches are only an
 * optimization: a query that a batch leaves unanswered runs alone.
 */
import type { Clock } from '../../lib/base/index.ts';
import { alertsForStateMetric, alertsMetric } from './alerting_rule.ts';
import type { RuleGroupConfig } from './config.ts';
import type { Rule } from './rule.ts';
import type { BatchQueryFunc, QueryResponse, Round } from './types.ts';

const rulesMax = 64;
/**
 * The maximum cost of a batch, which is a few tenths of a second of work. A query costs the number of series that it
 * read at its last evaluation, plus a share for their samples.
 */
const costMax = 64_000;
/** So many samples cost as much as one more series. */
const samplesPerSeries = 256;
/** A query that has never run counts as this, so that a batch has at most 16 of them. */
const newCost = costMax / 16;

interface Known {
  /** Undefined: any. */
  readonly metrics: readonly string[] | undefined;
  /** Undefined until the rule's latest evaluation has had a result, and 0 if that found no series. */
  cost: number | 'new' | undefined;
}

export interface BatchedResponse {
  readonly answer: QueryResponse | undefined;
  /** The rule's share of the time that its batch took. */
  readonly durationMs: number;
}

export interface BatchDeps {
  readonly queryBatch: BatchQueryFunc;
  /** The metric names that an expression selects. Undefined: any. */
  readonly metricsRead: (expr: string) => readonly string[] | undefined;
  readonly clock: Clock;
}

export function metricsWritten(rule: Rule): readonly string[] {
  return rule.type === 'recording'
    ? [rule.labels.metricName || rule.name]
    : [alertsMetric, alertsForStateMetric];
}

export class QueryBatches {
  readonly #group: RuleGroupConfig;
  readonly #rules: readonly Rule[];
  readonly #deps: BatchDeps;
  /** By the index of the rule, as are the answers. */
  readonly #known: (Known | undefined)[] = [];
  readonly #responses = new Map<number, BatchedResponse>();

  constructor(group: RuleGroupConfig, rules: readonly Rule[], deps: BatchDeps) {
    this.#group = group;
    this.#rules = rules;
    this.#deps = deps;
  }

  /** Whether the rule has been read together with the one before it. */
  isRead(index: number): boolean {
    return this.#responses.get(index)?.answer !== undefined;
  }

  /** Keeps the rule out of the batches of the next evaluation. */
  isolate(index: number): void {
    this.#knownOf(index).cost = undefined;
  }

  /** Call for every rule in order. Unless it `isRead`, the results before it must be written. Rejects only when aborted. */
  async take(
    index: number,
    timeMs: number,
    signal: AbortSignal,
    round: Round,
  ): Promise<BatchedResponse | undefined> {
    // An evaluation that was aborted may have left answers for another time.
    if (index === 0) this.#responses.clear();
    if (!this.#responses.has(index)) await this.#fetch(index, timeMs, signal, round);
    const batched = this.#responses.get(index);
    this.#responses.delete(index);
    this.isolate(index);
    return batched;
  }

  /** Notes the answer that a rule got, from a batch or alone. */
  answered(index: number, { samplesRead, seriesRead }: QueryResponse): void {
    // A stale series gives no sample, but it takes as long to read as any other.
    this.#knownOf(index).cost =
      samplesRead === undefined ? undefined : (seriesRead ?? samplesRead) + samplesRead / samplesPerSeries;
  }

  #knownOf(index: number): Known {
    const { expr } = (this.#rules[index] as Rule).config;
    this.#known[index] ??= { metrics: this.#deps.metricsRead(expr), cost: 'new' };
    return this.#known[index];
  }

  async #fetch(first: number, timeMs: number, signal: AbortSignal, round: Round): Promise<void> {
    const queries = this.#batchFrom(first);
    if (queries.length === 0) return;
    const startMs = this.#deps.clock.monotonicMs();
    const responses = await this.#deps
      .queryBatch(queries, timeMs, signal, this.#group, round)
      .catch(() => []);
    signal.throwIfAborted();
    const durationMs = (this.#deps.clock.monotonicMs() - startMs) / queries.length;
    for (const i of queries.keys()) this.#responses.set(first + i, { answer: responses[i], durationMs });
  }

  #batchFrom(first: number): Parameters<BatchQueryFunc>[0] {
    const queries = [];
    const written = new Set<string>();
    let cost = 0;
    for (const rule of this.#rules.slice(first, first + rulesMax)) {
      const known: Known = this.#knownOf(first + queries.length);
      if (known.cost === undefined) break;
      cost += known.cost === 'new' ? newCost : known.cost;
      const isDependent = written.size > 0 && (known.metrics?.some((name) => written.has(name)) ?? true);
      if (cost > costMax || isDependent) break;
      queries.push({ expr: rule.config.expr, wasEmpty: known.cost === 0, isNew: known.cost === 'new' });
      for (const name of metricsWritten(rule)) written.add(name);
    }
    return queries;
  }
}
