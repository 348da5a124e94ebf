/** Times in ticks and bounds of the log. The shell ticks every `tickMs`. */
import { assert } from '../../lib/base/index.ts';

export interface RaftOptions {
  /** A leader is silent for at most this. */
  readonly heartbeatTicks: number;
  /** A follower campaigns after this and a random part of as much again without a leader. */
  readonly electionTicks: number;
  readonly entriesPerMessageMax: number;
  readonly bytesPerMessageMax: number;
  /** Entries that are proposed and not committed; beyond, proposals are turned away. */
  readonly uncommittedMax: number;
  /** The log is compacted when more applied entries than this follow the snapshot. */
  readonly logEntriesMax: number;
}

export const tickMs = 100;

/** Nodes' clocks run at most this much slower or faster than each other. */
const clockDriftMax = 0.1;

/** How long after a quorum heard from the leader no other node can lead, by the leader's clock (section 6.4.1). */
export function leaseMs({ electionTicks }: RaftOptions): number {
  // A tick may come just after the message did.
  return (electionTicks - 1) * tickMs * (1 - clockDriftMax);
}

export const defaultRaftOptions: RaftOptions = {
  heartbeatTicks: 5,
  electionTicks: 12,
  entriesPerMessageMax: 512,
  bytesPerMessageMax: 1024 * 1024,
  uncommittedMax: 4_096,
  logEntriesMax: 4_096,
};

/** A group without a leader for this long has lost its quorum, and the table is frozen. */
export const frozenTicks = 30;

export const commandBytesMax: number = 1024 * 1024;

export function assertRaftOptions(options: RaftOptions): void {
  assert(options.heartbeatTicks * 2 < options.electionTicks, 'a follower outlives one lost heartbeat');
}
