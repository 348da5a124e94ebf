export { Comparisons } from './comparisons.ts';
export { type Deletion, Deletions } from './deletions.ts';
export { compareKind } from './digest.ts';
export { FollowedShards } from './followed_shards.ts';
export { hasStored } from './frames.ts';
export { HandOver } from './hand_over.ts';
export { MoveBudget } from './move_budget.ts';
export { type MoveReport, Moves } from './moves.ts';
export { Replication } from './replication.ts';
