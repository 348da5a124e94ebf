/**
 * Derives from the shard table and the members where each shard is written and read, and what is missing.
 * Pure; recomputed when either changes.
 */
import { readersOf, type ShardEntry, type ShardTable } from '../../cluster/index.ts';
import type { Assignment, NodeSet, ShardsAt, UnreachableShards } from '../../lib/model/index.ts';
import { nearReaders } from './near_readers.ts';

/** A query may use a table that was confirmed current this long ago. */
export const tableValidMs = 1_000;

/** Groups shards by node, in the order of the first shard. */
class ShardsByNode {
  readonly #shards = new Map<string, number[]>();

  add(nodeId: string, shard: number): void {
    const known = this.#shards.get(nodeId);
    if (known === undefined) this.#shards.set(nodeId, [shard]);
    else known.push(shard);
  }

  list(): ShardsAt[] {
    return [...this.#shards].map(([nodeId, shards]) => ({ nodeId, shards }));
  }
}

export interface ReadableMembers {
  readonly live: ReadonlySet<string>;
  /** Live nodes that are not read if another replica will do. */
  readonly avoided?: { has(node: string): boolean };
  /** Nodes that respond, but with a warning. */
  readonly doubted?: NodeSet | undefined;
  /** Whether an owner after this unreachable node has had the time to scrape every target and evaluate every rule. */
  readonly isSettled: (shard: number, node: string) => boolean;
  /** Nodes that may have data of every shard. */
  readonly unlisted?: readonly string[] | undefined;
  /** Default false. */
  readonly isCommitted?: boolean;
  /**
   * The node whose replicas a small query prefers. If absent, the owners are read, which spreads the load.
   */
  readonly near?: string;
}

/**
 * Assigns reads. A shard on one node is evaluated there; a shard on several is read from all live ones, and those
 * that are down are missing. The owner or its substitute comes first, since its value wins for equal timestamps.
 */
export function assignmentOf(table: ShardTable, members: ReadableMembers): Assignment {
  const { live, avoided, doubted, isSettled, unlisted = [], isCommitted = false, near } = members;
  const canBeQueried = (node: string): boolean => live.has(node) && avoided?.has(node) !== true;
  const preferred = near === undefined ? [] : nearReaders(table.shards, near, canBeQueried);
  const whole = new ShardsByNode();
  const scattered = { first: new ShardsByNode(), others: new ShardsByNode() };
  const absences = [true, false].flatMap((isSettled) =>
    [false, true].map((isMereDoubt) => ({ isSettled, isMereDoubt, shards: new ShardsByNode() })),
  );
  const unaware = new ShardsByNode();
  table.shards.forEach((entry, shard) => {
    const isAsked = (node: string): boolean =>
      live.has(node) && (avoided?.has(node) !== true || entry.holders.includes(node));
    const isLive = entry.inSync.some(isAsked) ? isAsked : (node: string): boolean => live.has(node);
    const sure =
      doubted && [entry.owner, ...entry.inSync].find((node) => canBeQueried(node) && !doubted.has(node));
    const { readers, missing: gone } = readersOf(entry, isLive, sure ?? preferred[shard]);
    const others = unlisted.filter((node) => !readers.includes(node) && !gone.includes(node));
    const living = [...readers, ...others.filter((node) => live.has(node))];
    for (const node of [...gone, ...others]) {
      if (live.has(node)) continue;
      const isMereDoubt = others.includes(node) || entry.wereInSync?.includes(node) === true;
      const isPast = isSettled(shard, node);
      absences
        .find((one) => one.isSettled === isPast && one.isMereDoubt === isMereDoubt)
        ?.shards.add(node, shard);
    }
    // A node without a quorum does not learn that it is a shard's only replica now, so nobody scrapes the shard.
    const isMoving = entry.replicas.length === 1 && entry.holders.length > 0;
    if (isCommitted && isMoving && unlisted.includes(entry.owner) && live.has(entry.owner))
      unaware.add(entry.owner, shard);
    const [first, ...more] = living;
    if (first === undefined) return;
    (more.length === 0 ? whole : scattered.first).add(first, shard);
    for (const holder of more) scattered.others.add(holder, shard);
  });
  const missing: UnreachableShards[] = [
    ...absences.flatMap(({ shards, isSettled, isMereDoubt }) =>
      shards.list().map((at) => ({ ...at, isSettled, ...(isMereDoubt && { isMereDoubt }) })),
    ),
    ...unaware
      .list()
      .map((at) => ({ ...at, isSettled: false, isMereDoubt: true, reason: 'is cut off from the leader' })),
  ];
  const byId = (a: ShardsAt, b: ShardsAt): number => (a.nodeId < b.nodeId ? -1 : 1);
  const inTurn = [...scattered.first.list(), ...scattered.others.list().sort(byId)];
  return { tableVersion: table.version, whole: whole.list(), scattered: inTurn, missing };
}

/** Whether the table requires the node to keep its data of the shard. */
export function isListed({ owner, replicas, inSync, holders }: ShardEntry, node: string): boolean {
  return owner === node || [replicas, inSync, holders].some((nodes) => nodes.includes(node));
}

/** Without a quorum, a shard may have another owner in the same epoch. */
export function isSameOwnership(a: ShardEntry | undefined, b: ShardEntry | undefined): boolean {
  return a?.epoch === b?.epoch && a?.owner === b?.owner;
}

/** Whether any of `shards` changed hands between two tables. */
export function shardsMoved(before: ShardTable, after: ShardTable, shards: readonly number[]): boolean {
  return shards.some((shard) => !isSameOwnership(before.shards[shard], after.shards[shard]));
}
