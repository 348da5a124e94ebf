/** The output and duration of each operator of a running query, for `explain`. */
import type { Clock } from '../../../lib/base/index.ts';
import type { Expr } from '../../../lib/promql/index.ts';
import type { SampleStats } from '../types.ts';

export interface OperatorRun {
  /** More than one where subqueries or functions evaluate an expression again. */
  readonly runs: number;
  /** Summed over all runs. */
  readonly series: number;
  readonly samples: number;
  /** Includes the operands, and any other queries that ran meanwhile. */
  readonly totalMs: number;
}

const nothing: OperatorRun = { runs: 0, series: 0, samples: 0, totalMs: 0 };

export class QueryProfile {
  readonly #clock: Clock;
  readonly #operators = new Map<Expr, OperatorRun>();
  readonly #elsewhere = new Map<number, SampleStats>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts timing one run. Call the result with the run's output counts when it ends. */
  begin(expr: Expr): (series: number, samples: number) => void {
    const startMs = this.#clock.monotonicMs();
    return (series, samples) => {
      const sofar = this.of(expr);
      this.#operators.set(expr, {
        runs: sofar.runs + 1,
        series: sofar.series + series,
        samples: sofar.samples + samples,
        totalMs: sofar.totalMs + this.#clock.monotonicMs() - startMs,
      });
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
    return this.#operators.get(expr) ?? nothing;
  }
}
