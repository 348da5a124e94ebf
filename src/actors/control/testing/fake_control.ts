/** A control thread without a cluster, for tests of real workers. It accepts every report that `peers` ignores. */

import { systemClock } from '../../../lib/base/index.ts';
import { CallHandlers } from '../../../lib/calls/index.ts';
import { type Pipe, portPipe, splice } from '../../../lib/rpc/index.ts';
import {
  changeInSyncCall,
  connectCall,
  foundDataCall,
  handedOverCall,
  listenerOpenedCall,
  mayMoveCall,
  noteUnlistedCall,
  pingCall,
} from '../../../storage/shards/index.ts';
import { controlProps } from '../control_actor.ts';
import type { LocalWorkers } from '../local_workers.ts';

export interface Peers {
  readonly self: string;
  pipeTo(nodeId: string, shard: number): Pipe;
  listenerOpened?(stores: readonly number[], port: number): Promise<void>;
  foundData?(shards: readonly number[]): Promise<void>;
  handedOver?(shards: readonly number[], epochs: readonly number[]): Promise<void>;
}

export function fakeControl(workers: LocalWorkers, peers: Peers): ReturnType<typeof controlProps> {
  const calls = new CallHandlers(systemClock);
  const ignore = (): void => undefined;
  calls.handle(connectCall, async ({ nodeId, shard, port }) => {
    if (nodeId === peers.self) await workers.accept(shard, port);
    else splice(peers.pipeTo(nodeId, shard), portPipe(port));
  });
  calls.handle(listenerOpenedCall, ({ stores, port }) => peers.listenerOpened?.(stores, port));
  calls.handle(foundDataCall, ({ shards }) => peers.foundData?.(shards));
  calls.handle(handedOverCall, ({ shards, epochs }) => peers.handedOver?.(shards, epochs));
  calls.handle(pingCall, ignore);
  calls.handle(noteUnlistedCall, ignore);
  calls.handle(changeInSyncCall, ignore);
  calls.handle(mayMoveCall, ignore);
  return controlProps({ calls, onSplits: ignore, onGap: ignore });
}
