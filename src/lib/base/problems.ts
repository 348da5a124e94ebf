/** Ongoing conditions that need an operator's attention, shown by `/api/v1/cluster`, `cluster status` and a metric. */
import { Gauge, type Registry } from './metrics.ts';
import type { ProblemCode } from './problem_kinds.ts';

export interface Problem {
  readonly code: ProblemCode;
  /** A note is only listed. It fires no alert, and the cluster is still well. */
  readonly severity: 'note' | 'warning' | 'error';
  /** What is wrong, and with what. The remedy belongs to the code. */
  readonly message: string;
}

/** The number of problems that one thread lists per code. */
const listedPerCodeMax = 20;

/** The problems of one thread. They belong to its metrics registry, so any module that has metrics can report one. */
export class Problems {
  static readonly #byRegistry = new WeakMap<Registry, Problems>();
  readonly #reported = new Map<string, Problem>();
  readonly #sources = new Set<() => readonly Problem[]>();

  static of(registry: Registry): Problems {
    const problems = Problems.#byRegistry.get(registry) ?? new Problems(registry);
    Problems.#byRegistry.set(registry, problems);
    return problems;
  }

  private constructor(registry: Registry) {
    const gauge: Gauge<'code' | 'severity'> = new Gauge({
      name: 'torchring_node_problem',
      help: 'A constant 1 for each kind of problem that this node currently reports.',
      labelNames: ['code', 'severity'],
      aggregator: 'max',
      registers: [registry],
      collect: () => {
        gauge.reset();
        for (const { code, severity } of this.list()) gauge.set({ code, severity }, 1);
      },
    });
  }

  /** Lists the problem until it is cleared. `subject`, such as a store's name, separates problems with the same code. */
  report(problem: Problem, subject = ''): void {
    this.#reported.set(`${problem.code}/${subject}`, problem);
  }

  clear(code: string, subject = ''): void {
    this.#reported.delete(`${code}/${subject}`);
  }

  /** Calls `source` whenever problems are listed. Returns a function that removes the source. */
  watch(source: () => readonly Problem[]): () => void {
    this.#sources.add(source);
    return () => this.#sources.delete(source);
  }

  list(): Problem[] {
    const all = [...this.#reported.values(), ...[...this.#sources].flatMap((source) => source())];
    const byCode = Map.groupBy(all, ({ code }) => code);
    return [...byCode.values()].flatMap((problems) => problems.slice(0, listedPerCodeMax));
  }
}
