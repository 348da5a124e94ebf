/** Reports a failing provider in the log and as the problem `discovery_failed`. */
import { errorText, type Logger, type Problem } from '../../lib/base/index.ts';
import type { DiscoveryMetrics } from './metrics.ts';

export interface HealthDeps {
  /** Called with each outcome of a part of the mechanism. `failure` is undefined after a success and at the end. */
  readonly onHealth?: (part: object, failure: unknown) => void;
  readonly log: Logger;
  readonly metrics: DiscoveryMetrics;
}

export class ProviderHealth {
  readonly #mechanism: string;
  readonly #deps: HealthDeps;
  #withdraw: (() => void) | undefined;

  constructor(mechanism: string, deps: HealthDeps) {
    this.#mechanism = mechanism;
    this.#deps = deps;
  }

  fail(error: unknown): void {
    const mechanism = this.#mechanism;
    const err = errorText(error);
    this.#deps.log.error({ mechanism, err }, 'Service discovery failed; keeping the previous targets');
    this.report([error]);
  }

  /** Replaces the reported problems, without logging. */
  report(failures: readonly unknown[]): void {
    this.#withdraw?.();
    this.#deps.onHealth?.(this, failures[0]);
    // Only the texts are kept, since an error holds on to the variables of its stack, such as a whole response.
    const problems = failures.map(
      (failure): Problem => ({
        code: 'discovery_failed',
        severity: 'error',
        message: `Service discovery (${this.#mechanism}) failed: ${errorText(failure)}`,
      }),
    );
    this.#withdraw = this.#deps.metrics.problems.watch(() => problems);
  }

  /** Call after a success, and when the provider stops. */
  clear(): void {
    this.#withdraw?.();
    this.#withdraw = undefined;
    this.#deps.onHealth?.(this, undefined);
  }
}
