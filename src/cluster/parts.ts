/** The parts of a running cluster node. */
import type { Problems } from '../lib/base/index.ts';
import type { Administration } from './consensus/administration.ts';
import type { Consensus } from './consensus/consensus.ts';
import type { Minority } from './consensus/minority.ts';
import type { PlacementReporter } from './consensus/placement_reporter.ts';
import type { QuorumRecovery } from './consensus/quorum_recovery.ts';
import type { NodeHealth } from './health/node_health.ts';
import type { Members } from './members/members.ts';
import type { Shards } from './shards/shards.ts';
import type { UnlistedData } from './shards/unlisted_data.ts';
import type { DiskState } from './storage/disk_state.ts';
import type { PendingGaps } from './storage/pending_gaps.ts';
import type { VerificationNote } from './storage/verification_note.ts';
import type { Subscribers } from './subscribers.ts';
import type { Peers } from './wire/peers.ts';

export interface AllParts {
  readonly nodeId: string;
  readonly members: Members;
  readonly shards: Shards;
  readonly raft: Consensus;
  readonly minority: Minority;
  readonly admin: Administration;
  readonly events: Subscribers;
  readonly peers: Peers;
  /** Sick nodes. Changes come with `onMembers`. */
  readonly health: NodeHealth;
  readonly recovery: QuorumRecovery;
  readonly placement: PlacementReporter;
  readonly unlisted: UnlistedData;
  readonly pendingGaps: PendingGaps;
  readonly verification: VerificationNote;
  readonly diskState: DiskState;
  /** The control thread's problems. */
  readonly problems: Problems;
}

/** The parts that a caller uses. */
export type ClusterParts<Name extends keyof AllParts> = Pick<AllParts, Name>;
