/**
 * The discovered targets of one job and their shards. It keeps no relabeled labels, only references into the discovered
 * groups, and relabels only the targets that an update has changed.
 */

import { shardsMax } from '../../cluster/index.ts';
import {
  populateDiscoveredLabels,
  populateTarget,
  Relabeler,
  type ScrapeConfig,
} from '../../collect/scrape/settings.ts';
import { fromFlat, type Labels, LabelsBuilder, placementShard } from '../../lib/model/index.ts';
import type { GroupMessage } from '../worker/messages.ts';
import { groupChanges, noGroups } from './group_changes.ts';
import { sameGroup } from './group_messages.ts';

/** A target that relabeling has not dropped. */
export interface PlacedTarget {
  /** Unique on this node. */
  readonly id: number;
  /** `noShard` for an invalid target. */
  shard: number;
  /** Its shard at the maximum shard count, so that a split needs no relabeling. */
  readonly finestShard: number;
  /** Equal for duplicates. Only computed for `target_limit` and `honor_labels`. */
  identity: bigint | undefined;
  group: GroupMessage;
  index: number;
}

export interface TargetChanges {
  readonly added: PlacedTarget[];
  readonly removed: PlacedTarget[];
  /** The error message of each new invalid target. */
  readonly invalid: string[];
}

export interface Placing {
  readonly config: ScrapeConfig;
  readonly shards: number;
  readonly nextId: () => number;
}

const noShard = -1;
/** The highest shard count that splits can reach from `shards`. */
export const finestCount = (shards: number): number =>
  2 * shards > shardsMax ? shards : finestCount(2 * shards);
const allDropped: readonly PlacedTarget[] = [];

/** The targets of groups that are gone, by group labels and own labels. Null stands for a dropped target. */
type Former = Map<string, Map<string, PlacedTarget | null>>;

const groupKey = ({ labels, isLocal }: GroupMessage): string => JSON.stringify([isLocal, labels]);

export class JobTargets {
  #discovered = noGroups;
  /** Only the groups with a target that relabeling has kept. */
  readonly #groups = new Map<GroupMessage, readonly PlacedTarget[]>();
  /** The number of targets with each identity. */
  readonly #identities = new Map<bigint, number>();
  /** The error message of each invalid target. */
  readonly #errors = new Map<PlacedTarget, string>();
  #placing: Placing | undefined;
  /** Filled only as peers name targets: the targets by finest shard, and the hashes of their labels. */
  #byShard: Map<number, PlacedTarget[]> | undefined;
  #hashes = new WeakMap<PlacedTarget, string>();
  #shards = 1;
  #relabeler = new Relabeler([]);

  /** Not empty if the job has more targets than its `target_limit`: all of them then fail. */
  get refusal(): string {
    const count = this.#identities.size;
    const limit = this.#placing?.config.targetLimit ?? 0;
    return limit > 0 && count > limit
      ? `target_limit exceeded (number of targets: ${count}, limit: ${limit})`
      : '';
  }

  get errors(): ReadonlyMap<PlacedTarget, string> {
    return this.#errors;
  }

  has(identity: bigint): boolean {
    return this.#identities.has(identity);
  }

  *targets(): Generator<PlacedTarget> {
    for (const targets of this.#groups.values()) yield* targets;
  }

  /** Finds no target that only this machine can see. */
  findShared(finestShard: number, labelsHash: string): PlacedTarget | undefined {
    this.#byShard ??= Map.groupBy(this.targets(), (one) => one.finestShard);
    return this.#byShard
      .get(finestShard)
      ?.find((one) => one.group.isLocal !== true && this.#hashOf(one) === labelsHash);
  }

  #hashOf(placed: PlacedTarget): string | undefined {
    if (!this.#hashes.has(placed) && this.#placing !== undefined) {
      const outcome = populateTarget(discoveredLabels(placed), this.#placing.config, this.#relabeler);
      if (outcome.kind === 'target') this.#hashes.set(placed, String(outcome.labels.hash()));
    }
    return this.#hashes.get(placed);
  }

  /** Renumbers the targets' shards after a split, also those of an update that is under way. */
  setShards(shards: number): void {
    this.#shards = shards;
    for (const target of this.targets()) this.#renumber(target);
  }

  #renumber(target: PlacedTarget): void {
    if (target.shard !== noShard) target.shard = target.finestShard % this.#shards;
  }

  /** The targets that relabeling has dropped, each as a function that computes its discovered labels. */
  *dropped(): Generator<() => Labels> {
    const config = this.#placing?.config;
    if (config === undefined) return;
    for (const group of this.#discovered) {
      const kept = new Set(this.#groups.get(group)?.map(({ index }) => index));
      for (const index of group.targets.keys()) {
        if (!kept.has(index))
          yield () => populateDiscoveredLabels(discoveredLabels({ group, index }), config);
      }
    }
  }

  /** Yields where the caller may pause. The set of targets changes in the last step only. */
  *update(groups: readonly GroupMessage[], placing: Placing): Generator<void, TargetChanges> {
    const isReplaced =
      placing.config !== this.#placing?.config ||
      finestCount(placing.shards) !== finestCount(this.#placing.shards);
    this.#shards = placing.shards;
    const { relabelConfigs, metricNameValidationScheme } = placing.config;
    if (isReplaced) this.#relabeler = new Relabeler(relabelConfigs, metricNameValidationScheme);
    if (isReplaced) this.#hashes = new WeakMap();
    this.#placing = placing;
    const { added, removed } = yield* groupChanges(this.#discovered, groups);
    const due = isReplaced ? (yield* groupChanges(noGroups, groups)).added : added;
    const unmatched = new Set(removed);
    const changes: TargetChanges = { added: [], removed: [], invalid: [] };
    const next = new Map<GroupMessage, readonly PlacedTarget[]>();
    if (!isReplaced) yield* this.#adoptEqual(due, unmatched, next);
    const former = yield* this.#formerOf(isReplaced || next.size === due.length ? [] : unmatched);
    for (const group of due) {
      if (!next.has(group)) next.set(group, yield* this.#place(group, former, changes));
    }
    yield* this.#commit(isReplaced ? [...this.#groups.keys()] : removed, next, changes);
    this.#discovered = groups;
    return changes;
  }

  /** After a failover of discovery all groups are new objects, and nearly all are equal to the old ones. */
  *#adoptEqual(
    due: readonly GroupMessage[],
    unmatched: Set<GroupMessage>,
    next: Map<GroupMessage, readonly PlacedTarget[]>,
  ): Generator<void> {
    const bySource = new Map<string, GroupMessage>();
    for (const group of due.length > 0 ? unmatched : []) {
      bySource.set(group.source, group);
      yield;
    }
    for (const group of bySource.size > 0 ? due : []) {
      const old = bySource.get(group.source);
      if (old === undefined || !sameGroup(group, old) || !unmatched.delete(old)) continue;
      next.set(group, this.#groups.get(old) ?? allDropped);
      yield;
    }
  }

  *#formerOf(groups: Iterable<GroupMessage>): Generator<void, Former> {
    const former: Former = new Map();
    for (const group of groups) {
      const placed = new Map(this.#groups.get(group)?.map((target) => [target.index, target]));
      const byLabels = former.get(groupKey(group)) ?? new Map();
      former.set(groupKey(group), byLabels);
      for (const [index, own] of group.targets.entries()) {
        byLabels.set(JSON.stringify(own), placed.get(index) ?? null);
        yield;
      }
    }
    return former;
  }

  *#place(
    group: GroupMessage,
    former: Former,
    changes: TargetChanges,
  ): Generator<void, readonly PlacedTarget[]> {
    const byLabels = former.size === 0 ? undefined : former.get(groupKey(group));
    const byIndex = new Map(this.#groups.get(group)?.map((target) => [target.index, target]));
    const placed: PlacedTarget[] = [];
    for (const [index, own] of group.targets.entries()) {
      yield;
      const key = byLabels === undefined ? '' : JSON.stringify(own);
      const known = byLabels?.get(key);
      if (known) byLabels?.delete(key);
      const target = known === undefined ? this.#relabel(group, index, byIndex.get(index), changes) : known;
      if (target !== null) placed.push(Object.assign(target, { group, index }));
    }
    return placed.length === 0 ? allDropped : placed.slice();
  }

  /** `before` is the same target under the previous configuration. */
  #relabel(
    group: GroupMessage,
    index: number,
    before: PlacedTarget | undefined,
    changes: TargetChanges,
  ): PlacedTarget | null {
    const { config, shards, nextId } = this.#placing as Placing;
    const outcome = populateTarget(discoveredLabels({ group, index }), config, this.#relabeler);
    if (outcome.kind === 'dropped') return null;
    const shard =
      outcome.kind === 'target' ? placementShard(outcome.publicLabels, finestCount(shards)) : noShard;
    const needsIdentity = config.targetLimit > 0 || config.honorLabels;
    const identity = outcome.kind === 'target' && needsIdentity ? outcome.labels.hash() : undefined;
    if (before?.finestShard === shard) {
      this.#count(before, -1);
      before.identity = identity;
      this.#count(before, 1);
    }
    const target =
      before?.finestShard === shard
        ? before
        : { id: nextId(), shard, finestShard: shard, identity, group, index };
    if (target !== before) changes.added.push(target);
    if (outcome.kind === 'invalid') {
      changes.invalid.push(outcome.error.message);
      this.#errors.set(target, outcome.error.message);
    }
    return target;
  }

  *#commit(
    replaced: readonly GroupMessage[],
    next: ReadonlyMap<GroupMessage, readonly PlacedTarget[]>,
    { added, removed }: TargetChanges,
  ): Generator<void> {
    const kept = new Set<PlacedTarget>();
    for (const [group, targets] of next) {
      for (const target of targets) kept.add(Object.assign(target, { group }));
      yield;
    }
    for (const group of replaced) {
      for (const target of this.#groups.get(group) ?? allDropped) if (!kept.has(target)) removed.push(target);
      yield;
    }
    for (const group of replaced) this.#groups.delete(group);
    for (const [group, targets] of next) if (targets.length > 0) this.#groups.set(group, targets);
    if (added.length + removed.length > 0) this.#byShard = undefined;
    for (const target of added) this.#renumber(target);
    for (const target of added) this.#count(target, 1);
    for (const target of removed) this.#count(target, -1);
    for (const target of removed) this.#errors.delete(target);
  }

  #count({ identity }: PlacedTarget, step: number): void {
    if (identity === undefined) return;
    const count = (this.#identities.get(identity) ?? 0) + step;
    if (count > 0) this.#identities.set(identity, count);
    else this.#identities.delete(identity);
  }
}

/** A target's labels, which override those of its group. */
export function discoveredLabels({ group, index }: Pick<PlacedTarget, 'group' | 'index'>): Labels {
  const own = fromFlat(group.targets[index] ?? []);
  if (group.labels.length === 0) return own;
  const builder = new LabelsBuilder(fromFlat(group.labels));
  for (const [name, value] of own) builder.set(name, value);
  return builder.labels();
}
