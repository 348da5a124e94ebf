/**
 * Sends the queries of consecutive rules as one request, since messages cost a small query more than its evaluation does. A rule
 * joins a batch if its last query was small and it reads no metric that an earlier rule of the batch writes. Batches are only an
 * optimization: a query that a batch leaves unanswered runs alone.
 */
import type { Clock } from '../../lib/base/index.ts';
import { alertsForStateMetric, alertsMetric } from './alerting_rule.ts';
import type { RuleGroupConfig } from './config.ts';
import type { Rule } from './rule.ts';
import type { BatchQueryFunc, QueryResponse } from './types.ts';

const rulesMax = 64;
/** Of all queries of a batch at their last evaluation: tens of milliseconds of work at most. */
const samplesMax = 50_000;

interface Known {
  /** Undefined: any. */
  readonly metrics: readonly string[] | undefined;
  /** Undefined until the rule's latest evaluation has had an answer. */
  samples: number | undefined;
}

export interface BatchedResponse {
  readonly answer: QueryResponse | undefined;
  /** The rule's share of the time that its batch took. */
  readonly durationMs: number;
}

const alertMetrics = [alertsMetric, alertsForStateMetric];

export class QueryBatches {
  readonly #group: RuleGroupConfig;
  readonly #rules: readonly Rule[];
  readonly #query: BatchQueryFunc;
  readonly #clock: Clock;
  /** By the index of the rule, as are the answers. */
  readonly #known: (Known | undefined)[] = [];
  readonly #responses = new Map<number, BatchedResponse>();

  constructor(group: RuleGroupConfig, rules: readonly Rule[], query: BatchQueryFunc, clock: Clock) {
    this.#group = group;
    this.#rules = rules;
    this.#query = query;
    this.#clock = clock;
  }

  /** Call for every rule in order, once the rules before it have written their results. Rejects only when aborted. */
  async take(index: number, timeMs: number, signal: AbortSignal): Promise<BatchedResponse | undefined> {
    // An evaluation that was aborted may have left answers for another time.
    if (index === 0) this.#responses.clear();
    if (!this.#responses.has(index)) await this.#fetch(index, timeMs, signal);
    const batched = this.#responses.get(index);
    this.#responses.delete(index);
    const known = this.#known[index];
    if (known !== undefined) known.samples = undefined;
    return batched;
  }

  /** Notes the answer that a rule got, from a batch or alone. */
  answered(index: number, { samplesRead, metricsRead }: QueryResponse): void {
    const known = this.#known[index];
    if (known === undefined) this.#known[index] = { metrics: metricsRead, samples: samplesRead };
    else known.samples = samplesRead;
  }

  async #fetch(first: number, timeMs: number, signal: AbortSignal): Promise<void> {
    const queries = this.#batchFrom(first);
    if (queries.length === 0) return;
    const startMs = this.#clock.monotonicMs();
    const responses = await this.#query(queries, timeMs, signal, this.#group).catch(() => []);
    signal.throwIfAborted();
    const durationMs = (this.#clock.monotonicMs() - startMs) / queries.length;
    for (const i of queries.keys()) this.#responses.set(first + i, { answer: responses[i], durationMs });
  }

  #batchFrom(first: number): Parameters<BatchQueryFunc>[0] {
    const queries = [];
    const written = new Set<string>();
    let samples = 0;
    for (const rule of this.#rules.slice(first, first + rulesMax)) {
      const known: Known | undefined = this.#known[first + queries.length];
      if (known?.samples === undefined) break;
      samples += known.samples;
      const isDependent = written.size > 0 && (known.metrics?.some((name) => written.has(name)) ?? true);
      if (samples > samplesMax || isDependent) break;
      queries.push({ expr: rule.config.expr, wasEmpty: known.samples === 0 });
      if (rule.type === 'recording') written.add(rule.labels.metricName || rule.name).add(rule.name);
      else for (const name of alertMetrics) written.add(name);
    }
    return queries;
  }
}
