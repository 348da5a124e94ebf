/** Finds out, while this node has no leader, whether the other voters may have a quorum without it. */
import type { Clock, Timer } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import { quorumOf } from '../raft/progress.ts';
import { type NodeState, probeNode } from './quorum_probe.ts';

const probeDeadlineMs = 1_000;
const probeIntervalMs = 1_000;

/**
 * `elsewhere`: a voter has a leader. `unknown`: the silent voters are enough for a quorum. `lost`: they are not.
 * `seemsLost`: they are not, if a proxy is right that some voters have stopped.
 * A verdict takes a refused connection for a stopped voter, so writes and reads depend on `isPossible` instead.
 */
export type QuorumVerdict = 'elsewhere' | 'unknown' | 'seemsLost' | 'lost';

interface Deps {
  readonly selfId: string;
  readonly clock: Clock;
  readonly pool: Pick<Calls, 'call'>;
  readonly addressOf: (id: string) => string | undefined;
  readonly voters: () => readonly string[];
  /** The other nodes have a quorum, and can tell this one so. */
  readonly awaitsQuorum: () => boolean;
}

/** A period without a quorum. A voter counts as silent until its first probe has ended. */
interface Period {
  readonly states: Map<string, NodeState>;
  timer?: Timer;
}

export class Minority {
  readonly #deps: Deps;
  readonly #listeners = new Set<(verdict: QuorumVerdict) => void>();
  #period: Period | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Undefined while this node has a quorum. */
  get verdict(): QuorumVerdict | undefined {
    return this.#period && this.#verdictOf(this.#period);
  }

  /**
   * Whether other nodes may have a quorum without this one, and so may store samples that it does not know of. Every
   * unreachable voter may be running, because a firewall refuses connections just as the host of a stopped node does.
   */
  get isPossible(): boolean {
    return this.verdict === 'elsewhere' || this.unreachable.length >= this.#quorum();
  }

  /**
   * The unreachable voters, unless another quorum is ruled out. A node whose table is old may have been cut off before it
   * knows, so only evidence rules one out: the probes, or that every quorum needs this node.
   */
  get otherQuorum(): string[] | undefined {
    const voters = this.#deps.voters();
    const isNeeded = voters.length <= 2 && voters.includes(this.#deps.selfId);
    const isRuledOut = this.verdict !== undefined && !this.isPossible;
    return isNeeded || isRuledOut ? undefined : this.unreachable;
  }

  /** The voters that do not respond, sorted. Empty while this node has a quorum. */
  get unreachable(): string[] {
    const states = this.#period?.states;
    if (states === undefined) return [];
    const responds = (id: string): boolean => ['hasLeader', 'leaderless'].includes(states.get(id) ?? '');
    return this.#others()
      .filter((id) => !responds(id))
      .sort();
  }

  /** Calls the listener after each round of probes. Returns a function that removes it. */
  onProbe(listener: (verdict: QuorumVerdict) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Call when the quorum is lost or restored. */
  update(lacksQuorum: boolean): void {
    this.#period?.timer?.cancel();
    this.#period = lacksQuorum ? { states: new Map() } : undefined;
    if (this.#period !== undefined) void this.#probe(this.#period);
  }

  stop(): void {
    this.update(false);
  }

  #others(): string[] {
    return this.#deps.voters().filter((id) => id !== this.#deps.selfId);
  }

  #quorum(): number {
    return quorumOf(this.#deps.voters().length);
  }

  #verdictOf(period: Period): QuorumVerdict {
    const states = this.#others().map((id) => period.states.get(id) ?? 'silent');
    if (this.#deps.awaitsQuorum() || states.includes('hasLeader')) return 'elsewhere';
    const count = (state: NodeState): number => states.filter((one) => one === state).length;
    const quorum = this.#quorum();
    if (count('silent') >= quorum) return 'unknown';
    return count('silent') + count('seemsStopped') >= quorum ? 'seemsLost' : 'lost';
  }

  async #probe(period: Period): Promise<void> {
    const { clock, pool, addressOf } = this.#deps;
    const probe = async (id: string): Promise<void> => {
      period.states.set(id, await probeNode(pool, addressOf(id), probeDeadlineMs));
    };
    await Promise.all(this.#others().map(probe));
    if (period !== this.#period) return;
    period.timer = clock.after(probeIntervalMs, () => void this.#probe(period));
    for (const listener of this.#listeners) listener(this.#verdictOf(period));
  }
}
