/** The calls about a worker's transfers, scrubs and handoffs. */

import type { Comparison } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  type CallHandlers,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import { actorErrorCodes, type HostedShards, type PeerChannel } from '../shards/index.ts';
import type { Handoff } from './handoff.ts';
import type { MoveReport, Moves } from './moves.ts';
import type { ScrubStatus } from './repair/scrubber.ts';
import { compareStamps, type StampsRequest } from './repair/start_check.ts';
import type { Repair } from './repair/start_repair.ts';
import type { Replication } from './replication.ts';

export const movesCall: WorkerCall<void, MoveReport & { worker: number }> = workerCall('moves', {
  deadlineMs: 500,
});
export const scrubCall: WorkerCall<void, ScrubStatus> = workerCall('scrub');
export const startScrubCall: WorkerCall<void, ScrubStatus> = workerCall('startScrub');
/**
 * Returns when the committed table, of `version` or a newer one, lists all data that the worker has. `timesShared`
 * counts how often an owner without a quorum has started to replicate to this node.
 */
export const declareCall: LocalCall<{ version: number; timesShared: number }, void> = localCall('declare', {
  deadlineMs: 60_000,
});

export const compareStampsCall: LocalCall<StampsRequest, [Comparison, number[]][]> = localCall(
  'compareStamps',
  { deadlineMs: 10_000 },
);

interface Parts {
  readonly peers: PeerChannel;
  readonly calls: CallHandlers;
  readonly hosted: HostedShards;
  readonly moves: Moves;
  readonly repair: Repair;
  readonly replication: Replication;
  readonly handOver: Handoff;
}

export function handleReplicationCalls({
  calls,
  hosted,
  moves,
  peers,
  repair,
  replication,
  handOver,
}: Parts): void {
  calls.handle(compareStampsCall, (request) => compareStamps(request, hosted, peers));
  // The first shard number identifies this worker among the node's results.
  calls.handle(movesCall, () =>
    moves.report().map((move, _, [first = move]) => ({ ...move, worker: first.shard })),
  );
  calls.handle(scrubCall, () => [repair.scrubber.status()]);
  calls.handle(startScrubCall, () => [repair.scrubber.verify()]);
  calls.handle(declareCall, async ({ version, timesShared }) => {
    await Promise.all(hosted.hosted.map((shard) => hosted.change(shard, { type: 'barrier' })));
    if (!replication.isInSyncSetAccurate)
      throw new CodedError(actorErrorCodes.unavailable, 'the in-sync replica set is out of date');
    await handOver.declareAll(version, timesShared);
  });
}
