/**
 * The loop of every polling mechanism: it refreshes at once, then at an interval, and earlier when woken. After a
 * failure the last good result stays.
 */
import type { Clock, Random } from '../../lib/base/index.ts';
import { type HealthDeps, ProviderHealth } from './health.ts';
import type { Publish, TargetGroup } from './target_group.ts';

export interface DiscoveryDeps extends HealthDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Torchring's version, for the User-Agent. */
  readonly version: string;
}

/** The shortest pause between two refreshes, however short the interval is. */
const pauseMsMin = 10;

export interface RefreshOptions {
  readonly mechanism: string;
  readonly intervalMs: number;
  readonly refresh: (signal: AbortSignal) => Promise<readonly TargetGroup[]>;
  /** Why parts of the last refresh failed, if any did. The mechanism has logged them. */
  readonly partialFailures?: () => readonly unknown[];
  /** Given a function that asks for a refresh now; calls while one runs are folded into one more. */
  readonly onStart?: (wake: () => void) => void;
}

/** Resolves when the signal is aborted. */
export async function runRefreshLoop(
  options: RefreshOptions,
  deps: DiscoveryDeps,
  publish: Publish,
  signal: AbortSignal,
): Promise<void> {
  const alarm = new Alarm(deps.clock, signal);
  const health = new ProviderHealth(options.mechanism, deps);
  options.onStart?.(() => alarm.wake());
  // Starts the counter at 0, so that `increase` sees the first failure.
  deps.metrics.refreshFailures.inc({ mechanism: options.mechanism }, 0);
  while (!signal.aborted) {
    alarm.reset();
    const startedAtMs = deps.clock.monotonicMs();
    await refreshOnce(options, deps, health, publish, signal);
    const tookMs = deps.clock.monotonicMs() - startedAtMs;
    await alarm.wait(Math.max(pauseMsMin, options.intervalMs - tookMs));
  }
  health.clear();
}

async function refreshOnce(
  { mechanism, refresh, partialFailures }: RefreshOptions,
  { clock, metrics }: DiscoveryDeps,
  health: ProviderHealth,
  publish: Publish,
  signal: AbortSignal,
): Promise<void> {
  const startedAtMs = clock.monotonicMs();
  try {
    const groups = await refresh(signal);
    health.report(partialFailures?.() ?? []);
    if (!signal.aborted) publish(groups);
  } catch (error) {
    if (signal.aborted) return;
    metrics.refreshFailures.inc({ mechanism });
    health.fail(error);
  } finally {
    const seconds = (clock.monotonicMs() - startedAtMs) / 1000;
    metrics.refreshDuration.observe({ mechanism }, seconds);
    metrics.refreshDurations.observe({ mechanism }, seconds);
  }
}

/** A wait that ends by time, by a wake-up (also one that came before) or by the signal. */
export class Alarm {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  #isWoken = false;
  #ring: (() => void) | undefined;

  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  wake(): void {
    this.#isWoken = true;
    this.#ring?.();
  }

  reset(): void {
    this.#isWoken = false;
  }

  async wait(durationMs?: number): Promise<void> {
    if (this.#isWoken || this.#signal.aborted) return;
    await new Promise<void>((resolve) => {
      const timer = durationMs === undefined ? undefined : this.#clock.after(durationMs, () => done());
      const done = (): void => {
        this.#ring = undefined;
        timer?.cancel();
        this.#signal.removeEventListener('abort', done);
        resolve();
      };
      this.#ring = done;
      this.#signal.addEventListener('abort', done, { once: true });
    });
  }
}
