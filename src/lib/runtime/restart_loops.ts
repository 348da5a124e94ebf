/** Reports in the status the actors and threads that fail again and again, or that have failed for good. */
import { type Clock, errorText, type Problem, Problems, type Registry } from '../base/index.ts';

/** This many failures are a loop, unless a gap between them exceeds `gapMsMax`. */
const loopFailures = 3;
/** Longer than the default `group_interval` and the usual intervals of rules, at which a failure would recur. */
const gapMsMax = 10 * 60_000;
/** A loop has ended after twice its longest gap without a failure, and no sooner than this. */
const quietMsMin = 60_000;
const subjectsMax = 1_000;
const reasonLengthMax = 300;

interface Failures {
  readonly count: number;
  readonly lastMs: number;
  readonly lastGapMs: number;
  readonly endsMs: number;
  readonly reason: string;
}

const reasonOf = (error: unknown): string => errorText(error).slice(0, reasonLengthMax);

const problem = (message: string): Problem => ({ code: 'restart_loop', severity: 'error', message });

/** Subjects are paths of actors or numbers of threads. */
export class RestartLoops {
  readonly #clock: Clock;
  readonly #describe: (subject: string) => string;
  /** In the order of the last failures. */
  readonly #failures = new Map<string, Failures>();
  readonly #stopped = new Map<string, string>();

  constructor(clock: Clock, registry: Registry | undefined, describe: (subject: string) => string) {
    this.#clock = clock;
    this.#describe = describe;
    if (registry !== undefined) Problems.of(registry).watch(() => this.#problems());
  }

  failed(subject: string, error: unknown): void {
    const lastMs = this.#clock.monotonicMs();
    const known = this.#failures.get(subject);
    const before = known !== undefined && lastMs - known.lastMs <= gapMsMax ? known : undefined;
    const lastGapMs = lastMs - (before?.lastMs ?? lastMs);
    const endsMs = lastMs + Math.max(quietMsMin, 2 * lastGapMs, 2 * (before?.lastGapMs ?? 0));
    const count = (before?.count ?? 0) + 1;
    this.#failures.delete(subject);
    const [oldest] = this.#failures.keys();
    if (oldest !== undefined && this.#failures.size >= subjectsMax) this.#failures.delete(oldest);
    this.#failures.set(subject, { count, lastMs, lastGapMs, endsMs, reason: reasonOf(error) });
  }

  /** The subject is listed until it has `started` again. */
  stopped(subject: string, error: unknown): void {
    this.#stopped.set(subject, reasonOf(error));
  }

  started(subject: string): void {
    this.#stopped.delete(subject);
  }

  #problems(): Problem[] {
    const nowMs = this.#clock.monotonicMs();
    const stopped = Array.from(this.#stopped, ([subject, reason]) =>
      problem(`${this.#describe(subject)} has failed and is not restarted: ${reason}`),
    );
    const looping = [...this.#failures]
      .filter(
        ([subject, { count, endsMs }]) =>
          count >= loopFailures && nowMs < endsMs && !this.#stopped.has(subject),
      )
      .map(([subject, { reason }]) => problem(`${this.#describe(subject)} keeps restarting: ${reason}`));
    return [...stopped, ...looping];
  }
}
