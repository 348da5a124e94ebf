/**
 * Limits how long the regular expressions of requests block a thread. The engine's time is linear in the text, but also in
 * the pattern, and most loops over label values cannot pause.
 */
import { InputLimitError, systemClock } from '../../base/index.ts';

const blockedMsMax = 1_000;
/** A step is one atom of the pattern for one character of the text. A match with fewer is not worth timing. */
export const timedStepsMin = 10_000;
/** A single match of this size could exceed the limit by far. Interrupting it takes a thread, so short texts go without. */
const interrupted = { stepsMin: 2_000_000, lengthMin: 64 } as const;
/** A faster match has found the engine's states in its cache. */
const slowMs = 0.1;

/** The slow matches since the thread last paused, and its CPU time after the first. */
let run: { ms: number; readonly cpuMs: number } | undefined;
let slowMatches = 0;

/** Grows with each slow match. */
export const slowMatchCount = (): number => slowMatches;

const tooSlow = (): InputLimitError =>
  new InputLimitError(
    `a regular expression ran for more than ${blockedMsMax / 1000} s without a pause; simplify it, or select fewer series`,
  );

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Throws InputLimitError, and may have interrupted `match` at any point. */
export function timedMatch<T>(atoms: number, length: number, match: () => T): T {
  const startMs = systemClock.monotonicMs();
  const isLong = length > interrupted.lengthMin && atoms * length > interrupted.stepsMin;
  const result = isLong ? withTimeout(match) : match();
  const tookMs = systemClock.monotonicMs() - startMs;
  if (tookMs < slowMs) return result;
  slowMatches++;
  if (run === undefined) {
    run = { ms: 0, cpuMs: cpuMs() };
    queueMicrotask(() => {
      run = undefined;
    });
  }
  run.ms += tookMs;
  // The clock also runs while the thread waits for a core.
  if (run.ms > blockedMsMax && cpuMs() - run.cpuMs > blockedMsMax) throw tooSlow();
  return result;
}

let sandbox: { match?: (() => unknown) | undefined } | undefined;

function withTimeout<T>(match: () => T): T {
  const vm = process.getBuiltinModule('node:vm');
  sandbox ??= vm.createContext();
  sandbox.match = match;
  try {
    return vm.runInContext('match()', sandbox, { timeout: blockedMsMax });
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT' ? tooSlow() : error;
  } finally {
    sandbox.match = undefined;
  }
}
