/**
 * What this node stored while there was no majority is not in the shard table. Once a table is committed again the workers
 * tell the control group what they have; until then the other members count this node among the holders of every shard.
 */
import type { LocalWorkers } from '../../actors/index.ts';
import { type Clock, CodedError, delay, errorText, type Logger } from '../../base/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';

const askDeadlineMs = 60_000;
const catchUpMs = 5_000;
const retryMs = 2_000;
/** Others may hear that all is declared sooner than of the table that says so. */
const pauseMs = 2_000;

interface Parts {
  readonly cluster: Pick<
    ClusterNode,
    'subscribe' | 'mustDeclare' | 'timesShared' | 'declaredAll' | 'catchUp' | 'table'
  >;
  readonly workers: Pick<LocalWorkers, 'running' | 'isComplete'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Declares whenever there is need; returns what ends that. */
export function keepDeclared(parts: Parts): () => void {
  const { cluster, clock, log } = parts;
  const stopped = new AbortController();
  let isRunning = false;
  const run = async (): Promise<void> => {
    while (cluster.mustDeclare && !stopped.signal.aborted) {
      try {
        await declareOnce(parts);
        await delay(clock, pauseMs, stopped.signal);
        await cluster.declaredAll();
      } catch (error) {
        log.debug(
          { err: errorText(error) },
          'Failed to report local data that the shard table does not list; retrying',
        );
        await delay(clock, retryMs, stopped.signal).catch(() => undefined);
      }
    }
  };
  const unsubscribe = cluster.subscribe({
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

async function declareOnce({ cluster, workers }: Parts): Promise<void> {
  // What this node owned before the others went on without it may be another's by now.
  if (!(await cluster.catchUp(catchUpMs)))
    throw new CodedError('unavailable', 'the shard table may be out of date');
  const version = cluster.table()?.version ?? 0;
  const { timesShared } = cluster;
  if (!workers.isComplete) throw new CodedError('unavailable', 'a worker of this node is starting');
  await Promise.all(
    workers.running.map((worker) =>
      worker.ask<void>((replyTo) => ({ type: 'declare', version, timesShared, replyTo }), askDeadlineMs),
    ),
  );
}
