/** The rule by which a version of the files takes effect. Pure. See docs/design/configuration.md. */

/** What a node commits about its own files. */
export interface Ballot {
  /** Empty if the node runs without this kind of file. */
  readonly digest: string;
  /** The number of the decision that was in force when the node's files last changed. */
  readonly changedUnder?: number | undefined;
  /** The node read its files while too few nodes were up for a majority. */
  readonly isInOutage?: boolean | undefined;
}

/** The version in force. Release 0.10.0 commits only the digest of a policy. */
export interface Decision {
  readonly digest: string;
  readonly number?: number;
  /** The digests that were in force before, newest first. */
  readonly former?: readonly string[];
}

/** An active node with data. */
export interface Voter {
  readonly id: string;
  readonly isUp: boolean;
  readonly ballot: Ballot | undefined;
}

const formerMax = 100;

export const numberOf = (decision: Decision | undefined): number => decision?.number ?? 0;

export const isOutage = (voters: readonly Voter[]): boolean =>
  voters.filter(({ isUp }) => isUp).length * 2 <= voters.length;

/** The digests that may replace the one in force. A node that is up has each of them. */
export function winners(voters: readonly Voter[], inForce: Decision | undefined): string[] {
  const up = voters.filter(({ isUp }) => isUp);
  const isChange = ({ ballot }: Voter): boolean => ballot?.changedUnder === numberOf(inForce);
  return [...Map.groupBy(voters, ({ ballot }) => ballot?.digest)].flatMap(([digest, same]) => {
    const sameUp = same.filter(({ isUp }) => isUp);
    if (digest === undefined || digest === inForce?.digest || sameUp.length === 0) return [];
    // Nodes from an old machine image must not bring a former version back by their number alone.
    const isMeant =
      !inForce?.former?.includes(digest) || same.some(isChange) || same.length === voters.length;
    const isEmergency =
      isOutage(voters) &&
      sameUp.length * 2 > up.length &&
      sameUp.some((voter) => isChange(voter) && voter.ballot?.isInOutage === true);
    return (same.length * 2 > voters.length && isMeant) || isEmergency ? [digest] : [];
  });
}

export function nextDecision(digest: string, before: Decision | undefined): Decision {
  const former = before === undefined ? [] : [before.digest, ...(before.former ?? [])];
  return {
    digest,
    number: numberOf(before) + 1,
    former: former.filter((one) => one !== digest).slice(0, formerMax),
  };
}
