/**
 * Samples that this node stored without a quorum are not in the shard table. Once a table is committed again, the
 * workers declare their data to the Raft group; until then the other members assume that this node has a pending
 * handoff for every shard.
 */
import type { LocalWorkers } from '../../actors/index.ts';
import { type ClusterParts, gapsIn } from '../../cluster/index.ts';
import { type Clock, CodedError, delay, errorText, type Logger, pause, retry } from '../../lib/base/index.ts';
import { isLoss, withGap } from '../../lib/model/index.ts';
import { declareCall } from '../../storage/replication/index.ts';

const catchUpMs = 5_000;
const retryMs = 2_000;
const gapWait = { pauseMs: 100, attemptsMax: 50 };
/**
 * Without this pause, peers could learn that all data is declared before they receive the table that records
 * it.
 */
const pauseMs = 2_000;

interface Parts {
  readonly cluster: ClusterParts<'events' | 'pendingGaps' | 'raft' | 'shards' | 'unlisted'>;
  readonly workers: Pick<LocalWorkers, 'all'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Declares whenever that is needed. Returns a function that stops it. */
export function keepDeclared(parts: Parts): () => void {
  const { cluster, clock, log } = parts;
  const stopped = new AbortController();
  let isRunning = false;
  const run = async (): Promise<void> => {
    while (cluster.shards.mustDeclare && !stopped.signal.aborted) {
      try {
        const { times } = cluster.unlisted;
        await declareOnce(parts);
        await delay(clock, pauseMs, stopped.signal);
        // After a recovery in between, the declaration has gone to the former Raft group.
        if (cluster.unlisted.times === times) await cluster.shards.declaredAll();
      } catch (error) {
        log.debug(
          { err: errorText(error) },
          'Failed to report local data that the shard table does not list; retrying',
        );
        await pause(clock, retryMs, stopped.signal);
      }
    }
  };
  const unsubscribe = cluster.events.subscribe({
    onTable: () => {
      if (isRunning) return;
      isRunning = true;
      void run().finally(() => {
        isRunning = false;
      });
    },
  });
  return () => {
    unsubscribe();
    stopped.abort();
  };
}

/** Resolves when the table lists all data of this node. */
export async function declareOnce({ cluster, workers, clock }: Parts): Promise<void> {
  // Shards that this node owned before the partition may have another owner by now.
  if (!(await cluster.raft.catchUp(catchUpMs)))
    throw new CodedError('unavailable', 'the shard table may be out of date');
  const version = cluster.shards.table()?.version ?? 0;
  const timesShared = cluster.unlisted.times;
  await workers.all(declareCall, { version, timesShared });
  // Queries must read this node for as long as only its replicas warn. Gaps of later deletions are not awaited: each
  // deletion leaves one until the data is declared, so a stream of deletions would put that off without end.
  const losses = cluster.pendingGaps.list.filter(isLoss);
  await retry(clock, gapWait, async () => {
    if (!cluster.pendingGaps.list.some(isLoss)) return;
    const committed = gapsIn(cluster.raft.keyed('feature').entries());
    if (losses.reduce(withGap, committed) !== committed)
      throw new CodedError('unavailable', 'a gap is not committed yet');
  });
}
