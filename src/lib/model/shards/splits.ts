/** How a split divides the series of a shard between its halves. See docs/design/storage.md. */

import type { Labels } from '../labels/labels.ts';
import { type PlacementRule, placementShard } from './placement.ts';

/** One doubling of the shards: shard `s` becomes the halves `s` and `s + from`. */
export interface Split {
  /** The number of shards before it. */
  readonly from: number;
  /** The placement rules at commit time, so that a replica that splits its data later gets the same result. */
  readonly rules: readonly PlacementRule[];
  /** Jobs that some node divided by a different rule, in a split that was then lost in a recovery. */
  readonly mixedJobs?: readonly string[];
}

/** The jobs that `rules` divide differently than `split`, unless it lists them as mixed. */
export function conflictingJobs(split: Split, rules: Split['rules']): string[] {
  const [ours, theirs] = [split.rules, rules].map(
    (all) => new Map(all.map(({ job, labels }) => [job, JSON.stringify(labels)])),
  );
  const jobs = new Set([...split.rules, ...rules].map(({ job }) => job));
  return [...jobs].filter((job) => ours?.get(job) !== theirs?.get(job) && !split.mixedJobs?.includes(job));
}

/** A shard's part of data that was written before a split. */
export interface Share {
  owns(labels: Labels): boolean;
  /** The expected fraction of the series. */
  readonly fraction: number;
}

/** The half that gets a series of `parent`. It stays if neither its job's rule nor its target maps to `parent`. */
export function halfOf(labels: Labels, parent: number, { from, rules }: Split): number {
  const job = labels.get('job');
  const byRule = placementShard(labels, 2 * from, rules.find((rule) => rule.job === job)?.labels);
  if (byRule % from === parent) return byRule;
  const byTarget = placementShard(labels, 2 * from);
  return byTarget % from === parent ? byTarget : parent;
}

/** `later` are the splits since the data was written. Undefined if there is none. */
export function shareOf(shard: number, later: readonly Split[]): Share | undefined {
  if (later.length === 0) return undefined;
  return {
    owns: (labels) =>
      later.every((split) => halfOf(labels, shard % split.from, split) === shard % (2 * split.from)),
    fraction: 2 ** -later.length,
  };
}

/** The shards that `shard` has become through these splits, starting with itself. */
export function descendantsOf(shard: number, later: readonly Split[]): number[] {
  return later.reduce((shards, { from }) => shards.flatMap((one) => [one, one + from]), [shard]);
}
