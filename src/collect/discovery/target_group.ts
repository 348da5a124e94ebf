/**
 * The types of discovery results. A mechanism only reports labels; relabeling gives them meaning. An outdated result
 * is better than a partial one, so a mechanism that fails publishes nothing.
 */
import { Labels } from '../../lib/model/index.ts';

export interface TargetGroup {
  /** Names the group within its mechanism. A change of other groups does not change it. */
  readonly source: string;
  /** Each with an `__address__`. */
  readonly targets: readonly Labels[];
  /** Common to all targets; a target's own labels win. */
  readonly labels: Labels;
  /** Only this node knows the targets, so it scrapes them whichever node owns their shards. */
  readonly isLocal?: true;
  /** Stands for a file, DNS name, service or machine that the mechanism has failed to read since it started. */
  readonly isUnread?: true;
}

export const unreadGroup = (source: string): TargetGroup => ({
  source,
  targets: [],
  labels: Labels.empty,
  isUnread: true,
});

/** Receives everything that the mechanism knows at present, not a difference. */
export type Publish = (groups: readonly TargetGroup[]) => void;

export interface Discovery {
  /** Publishes until `signal` is aborted, then resolves. Doesn't reject: what fails is logged and counted. */
  start(publish: Publish, signal: AbortSignal): Promise<void>;
}

export const addressLabel = '__address__';

/** Where in a cluster a discovery configuration runs. */
export type DiscoveryScope =
  /** On one node, for all. Configurations with the same `affinity` run on the same node. */
  | { readonly kind: 'cluster'; readonly affinity?: string }
  /** On every node, with the same result. */
  | { readonly kind: 'everyNode' }
  /** On every node, with targets that only that machine sees. */
  | { readonly kind: 'machine' };
