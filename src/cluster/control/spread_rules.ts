/** The placement rules that the cluster has made for its large targets. They are entries of the policy's space. */

import type { PlacementRule } from '../../lib/model/index.ts';
import { compareBytes } from '../../lib/model/index.ts';
import type { KeyedEntry } from './commands.ts';

const keyPrefix = 'spread/';

/** The entry's payload is the rule's labels as JSON. */
export const spreadKey = (job: string): string => keyPrefix + job;

export function spreadRules(entries: Iterable<KeyedEntry>): PlacementRule[] {
  return [...entries]
    .filter(({ key }) => key.startsWith(keyPrefix))
    .map(({ key, payload }) => ({
      job: key.slice(keyPrefix.length),
      labels: JSON.parse(new TextDecoder().decode(payload)) as string[],
    }));
}

/** Sorted by job. A job's configured rule replaces the one that was made for it. */
export function withSpreadRules(
  configured: readonly PlacementRule[],
  spread: readonly PlacementRule[],
): PlacementRule[] {
  const added = spread.filter(({ job }) => !configured.some((rule) => rule.job === job));
  return [...configured, ...added].sort((a, b) => compareBytes(a.job, b.job));
}
