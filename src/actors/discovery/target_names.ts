/** How nodes name a target to each other for a second opinion. */
import { socketPathOf, type Target } from '../../collect/scrape/settings.ts';
import type { Destination } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import { type LabelsFlat, placementShard } from '../../lib/model/index.ts';
import { finestCount } from './job_targets.ts';

/** The shard narrows the search, so that a peer relabels few targets. */
export type TargetName = [job: string, finestShard: number, labelsHash: string];
/** What a node has found under such a name in its own list. It never leaves the node. */
export type ResolvedTarget = [job: string, discovered: LabelsFlat];

/** A Unix socket or a loopback address is another target on each machine, so a peer has no opinion on it. */
export const isLoopback = (target: Target): boolean =>
  socketPathOf(target) !== '' ||
  /^\w+:\/\/(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])?[:/]/i.test(target.url);

export function destinationOf(job: string, target: Target, shards: number): Destination {
  const name: TargetName = [
    job,
    placementShard(target.publicLabels, finestCount(shards)),
    String(target.labels.hash()),
  ];
  // Parameters may be secrets.
  return {
    name: JSON.stringify(name),
    title: `the target ${shownUrl(target.url).replace(/\?.*/, '')} of the job ${job}`,
  };
}
