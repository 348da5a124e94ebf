/** What reading a source reveals and the user must be told. */

import type { OnDamage } from '../../../formats/prometheus_files/index.ts';
import type { Labels } from '../../../lib/model/index.ts';

export class Findings {
  /** The first reason for each block or file. */
  readonly damage: Map<string, string> = new Map();
  readonly warnings: Set<string> = new Set();
  /** What the import does that the user may not expect, but that needs no action. */
  readonly notes: Set<string> = new Set();
  /** The time range of the samples to import. */
  minMs: number = Infinity;
  maxMs: number = -Infinity;
  /** Samples older than the retention; an estimate for blocks. Those of a server are not counted. */
  expired = 0;
  oldestExpiredMs: number = Infinity;
  /** Samples ahead of the cluster's clock; an estimate for blocks. */
  future = 0;
  /** A series with `le` or `quantile` in the spelling of Prometheus 2. */
  unnormalized: Labels | undefined;
  /** Some series of a block has one of the replica labels. */
  hasReplicas = false;
  readonly #onNewDamage: OnDamage;

  constructor(onNewDamage: OnDamage) {
    this.#onNewDamage = onNewDamage;
  }

  readonly onDamage: OnDamage = (where, reason) => {
    if (this.damage.has(where)) return;
    this.damage.set(where, reason);
    this.#onNewDamage(where, reason);
  };
}
