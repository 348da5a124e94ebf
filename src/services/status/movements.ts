/** The shard transfers that follow from the shard table, with the progress that the senders report. */

import type { Member, ShardTable } from '../../cluster/index.ts';
import type { MovementView } from '../../server/api/index.ts';
import type { MoveReport } from '../../storage/replication/index.ts';

/**
 * A node with a pending handoff sends its data to the owner, and the owner sends the shard to replicas that are not
 * in sync. A transfer waits while either node is down.
 */
export function movementsOf(shards: ShardTable['shards'], members: readonly Member[]): MovementView[] {
  const there = new Set(
    members.filter(({ state }) => state === 'alive' || state === 'suspect').map(({ meta }) => meta.id),
  );
  return shards.flatMap(({ owner, replicas, inSync, holders }, shard) => {
    const move = (from: string, to: string, handover: boolean): MovementView => {
      const waiting = !there.has(from) || !there.has(to);
      return { shard, from, to, handover, waiting, progress: null };
    };
    const lacking = replicas.filter((node) => !inSync.includes(node) && !holders.includes(node));
    return [
      ...holders.map((from) => move(from, owner, true)),
      ...lacking.map((to) => move(owner, to, false)),
    ];
  });
}

export type WorkerMoveReport = MoveReport & {
  /**
   * Identifies the worker. All of its reports for one node repeat the same rate, which must be counted once.
   */
  readonly worker: number;
};

/** Adds the senders' progress. The rates of a sender's workers add up, and a transfer ends when the slowest is done. */
export function withProgress(
  movements: readonly MovementView[],
  reports: readonly WorkerMoveReport[],
): MovementView[] {
  const known = new Map(reports.map((report) => [keyOf(report), report]));
  const secondsLeft = new Map<string, number>();
  const rates = new Map<string, Map<number, number>>();
  for (const { from, to, worker, bytesPerSecond, secondsLeft: seconds } of reports) {
    const pair = JSON.stringify([from, to]);
    if (bytesPerSecond !== null) rates.set(pair, (rates.get(pair) ?? new Map()).set(worker, bytesPerSecond));
    if (seconds !== null) secondsLeft.set(pair, Math.max(seconds, secondsLeft.get(pair) ?? 0));
  }
  return movements.map((movement) => {
    const report = known.get(keyOf(movement));
    if (report === undefined) return movement;
    const { bytesDone, bytesTotal, from, to } = report;
    const pair = JSON.stringify([from, to]);
    const seconds = secondsLeft.get(pair) ?? null;
    const ofWorkers = [...(rates.get(pair)?.values() ?? [])];
    const bytesPerSecond = ofWorkers.length === 0 ? null : ofWorkers.reduce((sum, rate) => sum + rate);
    return { ...movement, progress: { bytesDone, bytesTotal, bytesPerSecond, secondsLeft: seconds } };
  });
}

const keyOf = ({ shard, from, to }: Pick<MovementView, 'shard' | 'from' | 'to'>): string =>
  JSON.stringify([shard, from, to]);
