/** The output and duration of each operator of a running query, for `explain`. */
import type { Clock } from '../../../lib/base/index.ts';
import { type Expr, unwrapParens } from '../../../lib/promql/index.ts';
import type { SampleStats } from '../types.ts';

export interface OperatorRun {
  /** More than one where subqueries or functions evaluate an expression again. */
  readonly runs: number;
  /** Summed over all runs. */
  readonly series: number;
  readonly samples: number;
  /** Includes the operands and any other queries that ran meanwhile, but not the reads. */
  readonly totalMs: number;
}

type End = (series: number, samples: number) => void;

const nothing: OperatorRun = { runs: 0, series: 0, samples: 0, totalMs: 0 };

export class QueryProfile {
  readonly #clock: Clock;
  readonly #operators = new Map<Expr, OperatorRun>();
  /** By selector, or by the ID of a fragment. */
  readonly #reads = new Map<Expr | number, OperatorRun>();
  readonly #consumedMs = new Map<Expr, number>();
  readonly #elsewhere = new Map<number, SampleStats>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts timing one run. Call the result with the run's output counts when it ends. */
  begin(expr: Expr): End {
    return this.#begin(this.#operators, [unwrapParens(expr)]);
  }

  /** The same for a read, which precedes the evaluation. Equal selectors share one. */
  beginRead(readers: readonly (Expr | number)[]): End {
    return this.#begin(this.#reads, readers);
  }

  #begin<Key>(runs: Map<Key, OperatorRun>, keys: readonly Key[]): End {
    const startMs = this.#clock.monotonicMs();
    return (series, samples) => {
      for (const key of keys) {
        const sofar = runs.get(key) ?? nothing;
        runs.set(key, {
          runs: sofar.runs + 1,
          series: sofar.series + series,
          samples: sofar.samples + samples,
          totalMs: sofar.totalMs + this.#clock.monotonicMs() - startMs,
        });
      }
    };
  }

  /** An operator that streams its series calls its consumer, whose time is not the operator's. */
  consumer<Series, Result>(expr: Expr, take: (series: Series) => Result): (series: Series) => Result {
    const node = unwrapParens(expr);
    return (series) => {
      const startMs = this.#clock.monotonicMs();
      const result = take(series);
      this.#consumedMs.set(node, (this.#consumedMs.get(node) ?? 0) + this.#clock.monotonicMs() - startMs);
      return result;
    };
  }

  /** Adds the work that other workers did for a fragment. */
  tellElsewhere(fragmentId: number, stats: SampleStats): void {
    this.#elsewhere.set(fragmentId, stats);
  }

  elsewhere(fragmentId: number): SampleStats | undefined {
    return this.#elsewhere.get(fragmentId);
  }

  of(expr: Expr): OperatorRun {
    const run = this.#operators.get(expr) ?? nothing;
    return { ...run, totalMs: Math.max(0, run.totalMs - (this.#consumedMs.get(expr) ?? 0)) };
  }

  readOf(expr: Expr): OperatorRun {
    return this.#reads.get(expr.kind === 'remote' ? expr.fragment.id : expr) ?? nothing;
  }
}
