export { BalancingTurns } from './balancing_turns.ts';
export {
  compareStampsCall,
  declareCall,
  handleReplicationCalls,
  movesCall,
  scrubCall,
  startScrubCall,
} from './calls.ts';
export { Deletions03 } from './compat/deletions_0_3.ts';
export { DeletionLog } from './deletion_log.ts';
export { FollowedShards } from './followed_shards.ts';
export { hasStored } from './frames.ts';
export { Handoff } from './handoff.ts';
export { MoveBudget } from './move_budget.ts';
export { type MoveReport, Moves } from './moves.ts';
export { AntiEntropy } from './reconciliation/anti_entropy.ts';
export { compareKind } from './reconciliation/protocol.ts';
export type { ScrubStatus } from './repair/scrubber.ts';
export { type Repair, startRepair } from './repair/start_repair.ts';
export { Replication } from './replication.ts';
export { transferBytesOf } from './sync/sync.ts';
export { TransferGuard } from './transfer_guard.ts';
