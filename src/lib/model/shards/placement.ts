/**
 * Which shard a series belongs to. The placement key is the pair (job, instance) where instance is not
 * empty, otherwise every label but the name, type and unit: so a target's series live together, and series that differ
 * only in what functions drop always do. For targets too big for one shard, rules that the cluster has agreed on add
 * labels to the key of a job's series.
 */
import { assert } from '../../base/index.ts';
import { hashMod, hashModulusMax, xxHash64Words } from '../hashing/xxhash64.ts';
import { type Labels, metadataLabels, senderLabel } from '../labels/labels.ts';

/** Series whose `job` is this one and that have an instance are placed by these labels, too. */
export interface PlacementRule {
  readonly job: string;
  /** In the order of their bytes. */
  readonly labels: readonly string[];
}

/** Not every member goes by the present rules yet. */
export const unsettledMs: number = Number.MAX_SAFE_INTEGER;

export interface JobPlacement extends PlacementRule {
  /**
   * Samples up to this time, in milliseconds since 1970, may lie where other rules have put them, so that a series may be in
   * several shards. 0: all lie where the labels say. `unsettledMs`: those that are still to come, too.
   */
  readonly mixedUntilMs: number;
}

/** The rules in force, and the jobs that others have been in force for. */
export interface Placement {
  /** The version of the shard table that came with the rules. */
  readonly since: number;
  readonly jobs: readonly JobPlacement[];
}

const noLabels: readonly string[] = [];

/** The strings that decide a series' place. Of the labels of its job's rule those count that it has. */
export function placementKey(labels: Labels, ofRule: readonly string[] = noLabels): string[] {
  const instance = labels.get('instance');
  const key: string[] = [];
  if (instance !== '') {
    key.push(labels.get('job'), instance);
    for (const name of ofRule) {
      const value = labels.get(name);
      if (value !== '') key.push(name, value);
    }
    return key;
  }
  const { flat } = labels;
  for (let i = 0; i + 1 < flat.length; i += 2) {
    const name = flat[i] as string;
    if (!metadataLabels.has(name) && name !== senderLabel) key.push(name, flat[i + 1] as string);
  }
  return key;
}

/**
 * The shard, in [0, shards), of a series with these labels; `shards` is a whole number up to hashModulusMax. `ofRule` are the
 * labels of its job's rule: without them it is the shard of the target that the series is of.
 */
export function placementShard(labels: Labels, shards: number, ofRule: readonly string[] = noLabels): number {
  assert(
    Number.isInteger(shards) && shards > 0 && shards <= hashModulusMax,
    'the number of shards is a positive integer within bounds',
  );
  return hashMod(xxHash64Words(placementKey(labels, ofRule)), shards);
}
