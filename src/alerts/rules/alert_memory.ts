/**
 * Checks that the alerts of a worker's large rules fit in memory together. Alerts show in the resident memory only once they are
 * stored, so two rules that begin at once would otherwise both find the same free memory.
 */
import { errorText } from '../../lib/base/index.ts';
import { alertBytes } from './alert.ts';
import { AlertMemoryError } from './errors.ts';

export class AlertMemory {
  readonly #require: (bytes: number) => void;
  readonly #claims = new Set<{ readonly alerts: number }>();

  /** `require` throws unless so many bytes are free. */
  constructor(require: (bytes: number) => void) {
    this.#require = require;
  }

  /** Throws AlertMemoryError. The claim ends when the alerts are stored, and so have taken their memory. */
  claim(alerts: number, stored: Promise<void>): void {
    // Each other claim counts at most as much as this one, so that a storm does not fail a smaller rule.
    const all = [...this.#claims].reduce((sum, other) => sum + Math.min(other.alerts, alerts), alerts);
    try {
      this.#require(all * alertBytes);
    } catch (error) {
      throw new AlertMemoryError(alerts, errorText(error));
    }
    const claim = { alerts };
    this.#claims.add(claim);
    void stored.then(() => this.#claims.delete(claim));
  }
}
