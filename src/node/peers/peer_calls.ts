/** Handles the workers' calls about other nodes: connecting the channel, and reporting replicas to the Raft group. */

import { highestCpuShare, ProposalError, proposalErrorCodes, sizeReportsIn } from '../../cluster/index.ts';
import { portPipe, requestKinds, splice } from '../../lib/rpc/index.ts';
import { BalancingTurns } from '../../storage/replication/index.ts';
import {
  changeInSyncCall,
  connectCall,
  foundDataCall,
  handedOverCall,
  listenerOpenedCall,
  mayMoveCall,
  noteBackdatingCall,
  noteTurnCall,
  noteUnlistedCall,
  pingCall,
  storeCycle,
  syncedCall,
  takeTurnCall,
} from '../../storage/shards/index.ts';
import type { ClusterContext } from '../wiring/context.ts';

const pingDeadlineMs = 1_000;

export function handlePeerCalls({ calls, cluster, workers, moves, clock }: ClusterContext): void {
  const self = cluster.nodeId;
  // A sibling gets the port itself. Packets for another node are relayed.
  calls.handle(connectCall, async ({ nodeId, shard, port }) => {
    if (nodeId === self) await workers.accept(shard, port);
    else splice(cluster.peers.client(nodeId).pipeTo(shard), portPipe(port));
  });
  calls.handle(pingCall, (nodeId) =>
    cluster.peers.client(nodeId).request({ kind: requestKinds.ping, deadlineMs: pingDeadlineMs }),
  );
  calls.handle(noteUnlistedCall, (backdating) => cluster.unlisted.share(backdating));
  calls.handle(noteBackdatingCall, (backdating) => cluster.unlisted.noteBackdating(backdating));
  calls.handle(syncedCall, ({ shard, of }) =>
    cluster.verification.replicas.learn({ type: 'synced' }, { numbers: [shard], of }),
  );
  calls.handle(mayMoveCall, ({ bytes, copies }) => moves.take(bytes, copies));
  const turns = new BalancingTurns({
    clock,
    cpuShareOf: (shard) => {
      const { replicas = [], inSync = [] } = cluster.shards.table()?.shards[shard] ?? {};
      const givers = inSync.filter((id) => !replicas.includes(id));
      // A node that is short of memory has series refused until it has given its replicas away, so it gets no pause.
      if (givers.some((id) => cluster.members.get(id)?.meta.isMemoryLow)) return 0;
      // Starved nodes have nothing to spare, however little of their cores they get.
      if (cluster.health.isShortOfCpu) return 1;
      const reports = sizeReportsIn(cluster.raft.keyed('size').entries());
      return highestCpuShare(reports, inSync);
    },
  });
  calls.handle(takeTurnCall, (shard) => turns.take(shard));
  calls.handle(noteTurnCall, ({ shard, isLast }) => turns.note(shard, isLast));
  calls.handle(foundDataCall, ({ fromMs, ...found }) => cluster.shards.reportData(found, fromMs));
  calls.handle(changeInSyncCall, async ({ nodeId, isInSync, reachesOthers, shards, epochs, version }) => {
    if (reachesOthers !== undefined && !(await cluster.health.mayRemove(nodeId, reachesOthers)))
      throw new ProposalError(proposalErrorCodes.refused, `this node may be the slow one, not ${nodeId}`);
    await cluster.raft.propose({ kind: 'changeInSync', nodeId, isInSync, shards, epochs, version });
  });
  calls.handle(handedOverCall, async ({ shards, epochs }) => {
    for (const [i, shard] of shards.entries())
      await cluster.raft.propose({ kind: 'holderDone', shard, epoch: epochs[i] ?? 0, nodeId: self });
  });
}

/** Waits until all workers listen, because each announcement is gossiped to all members. A split may change the list. */
export function announceStreamPorts({ calls, cluster, settings: { layout }, onStop }: ClusterContext): void {
  const byStore = Array.from({ length: layout.stores }, () => 0);
  let announced = '';
  const announce = (): void => {
    if (byStore.includes(0)) return;
    const ports = storeCycle(layout).map((store) => byStore[store] ?? 0);
    if (ports.join() === announced) return;
    announced = ports.join();
    cluster.members.announce({ streamPorts: ports });
  };
  calls.handle(listenerOpenedCall, ({ stores, port }) => {
    for (const store of stores) byStore[store] = port;
    announce();
  });
  onStop(cluster.events.subscribe({ onTable: announce }));
}
