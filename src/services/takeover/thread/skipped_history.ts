/** Decides whether the operator is told of history that is older than the cluster's retention. */
import { type Expired, expiredText } from '../../../bulk/migrate/index.ts';
import type { Skipped } from '../machine/state.ts';
import { keptMsMax } from '../obstacles.ts';

const nextStep = 'run "torchring import", with --end set to the time when the cluster began to scrape';

/** Undefined if a Prometheus with the cluster's retention would have that history too. `ranMs` is when Prometheus last ran. */
export function skippedHistory(expired: Expired | undefined, ranMs: number): Skipped | undefined {
  if (expired === undefined || ranMs - expired.minMs <= keptMsMax(expired.retentionMs)) return undefined;
  const text = `The takeover skipped Prometheus' samples ${expiredText(expired, nextStep)}`;
  return { oldestMs: expired.minMs, text };
}
