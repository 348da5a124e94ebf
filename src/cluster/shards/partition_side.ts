/**
 * Finds the members that share this node's side of a network partition. Gossip is too slow for that: a node that hears
 * nobody distrusts itself, and takes half a minute to declare the others dead. So a node without a quorum calls every
 * member directly. The result stays on this node and is never gossiped.
 */
import { type Clock, delay } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import { probeNode } from '../consensus/quorum_probe.ts';
import { isLiving, type Member } from '../gossip/types.ts';

const deadlineMs = 2_000;
/** Grows with the cluster: all members call the voters, which need their CPU for the election. */
const pauseMs = (members: number): number => Math.max(1_000, 500 * (members - 3));

interface Deps {
  readonly selfId: string;
  readonly clock: Clock;
  readonly pool: () => Pick<Calls, 'call'>;
  readonly members: () => readonly Member[];
  readonly onChange: () => void;
}

export class PartitionSide {
  readonly #deps: Deps;
  readonly #silent = new Set<string>();
  #probing: { readonly ids: Set<string> } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Whether gossip has the member as living, and it has not failed to respond since the quorum was lost. */
  has({ meta, state }: Member): boolean {
    return isLiving(state) && !this.#silent.has(meta.id);
  }

  /** The members on this side that may own shards, sorted. */
  owners(): string[] {
    const members = this.#deps
      .members()
      .filter((member) => this.has(member) && member.meta.role !== 'witness');
    return members.map(({ meta }) => meta.id).sort();
  }

  /** To be called whenever the members change, and when the quorum is lost or restored. */
  update(lacksQuorum: boolean): void {
    if (!lacksQuorum) {
      this.#probing = undefined;
      this.#silent.clear();
      return;
    }
    this.#probing ??= { ids: new Set([this.#deps.selfId]) };
    for (const { meta, state } of this.#deps.members())
      if (isLiving(state) && !this.#probing.ids.has(meta.id)) void this.#probe(meta.id);
  }

  async #probe(id: string): Promise<void> {
    const { clock, pool, members, onChange } = this.#deps;
    const probing = this.#probing;
    const living = (): Member | undefined =>
      members().find(({ meta, state }) => meta.id === id && isLiving(state));
    probing?.ids.add(id);
    for (let member = living(); member !== undefined && this.#probing === probing; member = living()) {
      const state = await probeNode(pool(), member.meta.advertiseAddress, deadlineMs);
      if (this.#probing !== probing) return;
      const isSilent = state !== 'hasLeader' && state !== 'leaderless';
      if (isSilent !== this.#silent.has(id)) {
        if (isSilent) this.#silent.add(id);
        else this.#silent.delete(id);
        onChange();
      }
      await delay(clock, pauseMs(members().filter((one) => isLiving(one.state)).length));
    }
    probing?.ids.delete(id);
    if (this.#probing === probing) this.#silent.delete(id);
  }
}
