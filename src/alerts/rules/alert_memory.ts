/**
 * Checks that the alerts of a worker's large rules fit in memory together. Alerts show in the resident memory only once they are
 * stored, so two rules that begin at once would otherwise both find the same free memory.
 */
import { alertBytes } from './alert.ts';
import { AlertMemoryError } from './errors.ts';

/** A rule claims `results` before it expands its templates, and `new` for the alerts that it did not have before. */
export type AlertClaim = 'results' | 'new';

/**
 * On the leader's node, a new alert takes another 5 KiB for its two series, its Raft entry and the leader's copy. The
 * node requires twice the claimed memory to be free, so a claim of 3 KiB covers that.
 */
const claimedBytes: Readonly<Record<AlertClaim, number>> = { results: alertBytes, new: 3 * 1024 };

export class AlertMemory {
  readonly #require: (bytes: number, kind: AlertClaim) => void;
  readonly #claims = new Set<{ readonly kind: AlertClaim; readonly alerts: number }>();

  /** `require` throws unless so many bytes are free. */
  constructor(require: (bytes: number, kind: AlertClaim) => void) {
    this.#require = require;
  }

  /** Throws AlertMemoryError. The claim ends when the alerts are stored, and so have taken their memory. */
  claim(kind: AlertClaim, alerts: number, stored: Promise<void>): void {
    let all = alerts;
    // Each other claim counts at most as much as this one, so that a storm does not fail a smaller rule.
    for (const other of this.#claims) if (other.kind === kind) all += Math.min(other.alerts, alerts);
    try {
      this.#require(all * claimedBytes[kind], kind);
    } catch (error) {
      throw new AlertMemoryError(alerts, error);
    }
    const claim = { kind, alerts };
    this.#claims.add(claim);
    void stored.then(() => this.#claims.delete(claim));
  }
}
