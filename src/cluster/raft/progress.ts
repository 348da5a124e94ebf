/** What a leader knows of one peer's log, and how far the group has come (sections 3.5 and 3.6). */

export interface Progress {
  /** The last index that the peer surely has. */
  matchIndex: number;
  nextIndex: number;
  /** The last index of what was sent last: an answer that falls short of it answers something older. */
  sentIndex: number;
  /** The commit index in the last append. */
  sentCommitIndex: number;
  /** An append is under way: nothing more is sent until it is answered or a heartbeat is due. */
  paused: boolean;
  /** Ticks since a snapshot was sent and not answered; undefined when none is under way. */
  snapshotTicks: number | undefined;
  /** It answered since the last check of the quorum. */
  active: boolean;
  /** The latest message of the leader that it has answered, by the leader's clock when it was sent. */
  heardMs: number;
}

export function freshProgress(lastIndex: number): Progress {
  return {
    matchIndex: 0,
    nextIndex: lastIndex + 1,
    sentIndex: lastIndex,
    sentCommitIndex: 0,
    paused: false,
    snapshotTicks: undefined,
    active: true,
    heardMs: 0,
  };
}

/** How many of `voters` are more than half. */
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** The highest value that a quorum of `voters` has reached. Unknown voters count as 0. */
export function reachedByQuorum(
  voters: readonly string[],
  reached: (voter: string) => number | undefined,
): number {
  const sorted = voters.map((voter) => reached(voter) ?? 0).sort((a, b) => b - a);
  return sorted[quorumOf(sorted.length) - 1] ?? 0;
}

/** Whether more than half of the voters, the leader included, have answered since this was asked last. */
export function isQuorumActive(
  voters: readonly string[],
  leader: string,
  peers: ReadonlyMap<string, Progress>,
): boolean {
  let active = 0;
  for (const voter of voters) {
    const progress = peers.get(voter);
    if (voter === leader || progress?.active === true) active++;
    if (progress !== undefined) progress.active = false;
  }
  return active >= quorumOf(voters.length);
}
