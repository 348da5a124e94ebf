/**
 * Chooses the voters: up to five members, an odd number, spread over zones, one change at a time. A voter that is
 * down keeps its vote for a grace period, and after that until another member can take it. No change makes the quorum
 * depend on more nodes than before: a lost voter is removed before its replacement is added, and one that is down
 * before the group grows. Counts ticks.
 */
import type { NodeRole } from '../gossip/types.ts';
import { quorumOf } from '../raft/progress.ts';

const votersMax = 5;

export interface VoterCandidate {
  readonly raftId: string;
  readonly zone: string;
  readonly role: NodeRole;
  /** A voter whose address another node has taken will not return. */
  readonly advertiseAddress: string;
}

interface Ranked extends Omit<VoterCandidate, 'advertiseAddress'> {
  readonly votes: boolean;
  readonly isDown: boolean;
  /** For longer than the grace period. */
  readonly isGone: boolean;
}

export interface VoterSituation {
  readonly selfId: string;
  readonly voters: readonly string[];
  /** Living members of the group, this node included. */
  readonly alive: readonly VoterCandidate[];
  /** Voters that will not return under this Raft ID: forgotten, or running with another disk. */
  readonly isLost: (raftId: string) => boolean;
  readonly hasCaughtUp: (raftId: string) => boolean;
}

export class VoterKeeper {
  readonly #graceTicks: number;
  /** The tick at which each voter went down. */
  readonly #down = new Map<string, number>();
  readonly #seen = new Map<string, VoterCandidate>();
  #ticks = 0;

  constructor(graceTicks: number) {
    this.#graceTicks = graceTicks;
  }

  /** Records which voters are up. Every node does, so that a new leader knows how long a voter has been down. */
  observe(ticks: number, voters: readonly string[], alive: readonly VoterCandidate[]): void {
    this.#ticks += ticks;
    for (const candidate of alive) this.#seen.set(candidate.raftId, candidate);
    const there = new Set(alive.map(({ raftId }) => raftId));
    for (const id of this.#down.keys()) if (there.has(id) || !voters.includes(id)) this.#down.delete(id);
    for (const id of this.#seen.keys()) if (!there.has(id) && !voters.includes(id)) this.#seen.delete(id);
    for (const id of voters) if (!there.has(id) && !this.#down.has(id)) this.#down.set(id, this.#ticks);
  }

  /** The voters after the next change, or undefined when all is as it should be, or has to wait. */
  next(situation: VoterSituation): readonly string[] | undefined {
    const voters = this.#change(situation);
    // A change that the live voters could not commit would only block the next election.
    return voters !== undefined && this.#spare(voters) >= 0 ? voters : undefined;
  }

  /** How many more of these voters could fail, besides those that are down, without losing the quorum. */
  #spare(voters: readonly string[]): number {
    return voters.filter((id) => !this.#down.has(id)).length - quorumOf(voters.length);
  }

  #isGone(voter: string): boolean {
    return this.#ticks - (this.#down.get(voter) ?? this.#ticks) >= this.#graceTicks;
  }

  #change(situation: VoterSituation): readonly string[] | undefined {
    const { voters, hasCaughtUp } = situation;
    const wanted = this.#wanted(situation);
    const surplus = voters.filter((id) => !wanted.includes(id));
    const missing = wanted.filter((id) => !voters.includes(id));
    // Add both or neither, so that an even number of voters does not last.
    if (!missing.every(hasCaughtUp)) return undefined;
    const [joiner] = missing;
    const grown = joiner === undefined ? undefined : [...voters, joiner];
    // Remove a lost voter first, so that the quorum does not wait for the new one. Not with two voters, where the
    // remaining one would hold the only copy of the log.
    const isDown = (id: string): boolean => this.#down.has(id);
    const gone =
      surplus.find(isDown) ??
      (grown === undefined || this.#bearsLoss(grown) ? undefined : voters.find(isDown));
    const isLast = voters.length === 2 && joiner !== undefined;
    if (gone !== undefined && !isLast) return voters.filter((id) => id !== gone);
    if (grown !== undefined) return grown;
    const [leaver] = surplus;
    return leaver === undefined ? undefined : voters.filter((id) => id !== leaver);
  }

  /**
   * An even number of voters needs a larger quorum. While a voter is down, that would be every live voter, the new
   * one included, and losing it would end the group.
   */
  #bearsLoss(grown: readonly string[]): boolean {
    return grown.length <= 2 || grown.length % 2 === 1 || this.#spare(grown) > 0;
  }

  #wanted({ selfId, voters, alive, isLost }: VoterSituation): string[] {
    const there = new Set(alive.map(({ raftId }) => raftId));
    const taken = new Set(alive.map(({ advertiseAddress }) => advertiseAddress));
    const isReplaced = (id: string): boolean => {
      const before = this.#seen.get(id);
      return before !== undefined && taken.has(before.advertiseAddress);
    };
    const down = voters.filter((id) => !there.has(id) && !isLost(id) && !isReplaced(id));
    const unknown = { zone: '', role: 'node' as const };
    const candidates: Ranked[] = [
      ...alive.map((each) => ({
        ...each,
        votes: voters.includes(each.raftId),
        isDown: false,
        isGone: false,
      })),
      ...down.map((raftId) => ({
        ...(this.#seen.get(raftId) ?? unknown),
        raftId,
        votes: true,
        isDown: true,
        isGone: this.#isGone(raftId),
      })),
    ];
    // A departing leader needs a voter to transfer to.
    const size = Math.max(sizeFor(candidates), isLost(selfId) ? 2 : 1);
    const first = candidates.findIndex(({ raftId }) => raftId === selfId);
    const chosen = first === -1 ? [] : candidates.splice(first, 1);
    const witnessesFirst = [...chosen, ...candidates].filter(({ role }) => role === 'node').length <= 2;
    while (chosen.length < size) {
      const rank = (each: Ranked): string => {
        const inZone = chosen.filter(({ zone }) => zone === each.zone).length;
        const roleComesLater = (each.role === 'witness') !== witnessesFirst;
        return `${Number(each.isGone)}${inZone}${Number(roleComesLater)}${Number(!each.votes)}${Number(each.isDown)}${each.raftId}`;
      };
      candidates.sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
      const [best] = candidates.splice(0, 1);
      if (best === undefined) break;
      chosen.push(best);
    }
    return chosen.map(({ raftId }) => raftId);
  }
}

/** An even number tolerates no more failures than one voter fewer. */
function sizeFor(candidates: readonly Ranked[]): number {
  // With two nodes both vote: each has every committed entry, so either may lose its disk.
  if (candidates.length <= 2) return candidates.length;
  const present = candidates.filter(({ isGone }) => !isGone).length;
  // A third voter that returns while one of two is down can still restore the quorum.
  if (present <= 2) return 3;
  const most = Math.min(present, votersMax);
  return most % 2 === 1 ? most : most - 1;
}
