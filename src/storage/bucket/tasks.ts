/** Repeats a worker's background tasks, and keeps the failures that the operator has to know of. */
import {
  AssertionError,
  type Backoff,
  backoffMs,
  type Clock,
  CodedError,
  errorText,
  type Logger,
  type Problem,
  repeat,
  type Timer,
} from '../../lib/base/index.ts';
import { bucketReason } from '../../lib/model/index.ts';
import { blockErrorCodes } from '../tsdb/index.ts';
import { DamagedObjectError } from './bucket_objects.ts';

const tickMs = 2_000;
const backoff: Backoff = { firstMs: tickMs, maxMs: 60_000 };
/** Moves, elections and deletions make a task fail now and then. */
const quietFailuresMax = 4;

interface Failure {
  readonly count: number;
  readonly retryMs: number;
  readonly problem: Problem | undefined;
}

export class Tasks {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #failures = new Map<string, Failure>();
  readonly #timers: Timer[] = [];
  #isStopped = false;

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  /** `run` must not reject. It runs again at once if it resolves with true. */
  repeat(run: () => Promise<boolean>): void {
    if (this.#isStopped) return;
    let pauseMs = tickMs;
    const step = async (): Promise<void> => {
      pauseMs = (await run()) ? 1 : tickMs;
    };
    this.#timers.push(repeat(this.#clock, () => pauseMs, step));
  }

  /** Skips the task for a growing time after each failure. Resolves with whether `run` resolved with true. */
  async attempt(task: string, run: () => Promise<unknown>): Promise<boolean> {
    const { count = 0, retryMs = 0 } = this.#failures.get(task) ?? {};
    if (this.#isStopped || this.#clock.monotonicMs() < retryMs) return false;
    try {
      const result = await run();
      this.#failures.delete(task);
      return result === true;
    } catch (error) {
      const problem = problemOf(task, error, count);
      const isNews =
        problem !== undefined &&
        !this.#isStopped &&
        !this.problems().some(({ code }) => code === problem.code);
      this.#log[isNews || error instanceof AssertionError ? 'warn' : 'debug'](
        { task, err: errorText(error) },
        'Bucket maintenance failed; retrying',
      );
      this.#failures.set(task, {
        count: count + 1,
        problem,
        retryMs: this.#clock.monotonicMs() + backoffMs(backoff, count + 1),
      });
      return false;
    }
  }

  /** For when the cause of the failures has ended. */
  reset(): void {
    this.#failures.clear();
  }

  /** One for each code. */
  problems(): Problem[] {
    const all = [...this.#failures.values()].flatMap(({ problem }) => problem ?? []);
    return [...new Map(all.map((one) => [one.code, one])).values()];
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
  }
}

function problemOf(task: string, error: unknown, earlier: number): Problem | undefined {
  const code = error instanceof CodedError ? error.code : '';
  if (code === 'bucket_refused') return { code, severity: 'error', message: errorText(error) };
  if ((code !== blockErrorCodes.bucket || error instanceof DamagedObjectError) && earlier < quietFailuresMax)
    return undefined;
  const reason =
    code === blockErrorCodes.bucket ? errorText(error).slice(bucketReason.length + 2, -1) : errorText(error);
  return { code: 'bucket_unavailable', severity: 'warning', message: `Failed to ${task}: ${reason}` };
}
