/**
 * The live members that do not respond to the leader. Gossip reaches them through other nodes, but shard tables do not, so
 * they would never learn of a shard that they were given. From cluster version 0.6 on, such a member is demoted instead.
 */

/** By then the member has found that it has no quorum, and a crashed one has been declared dead. */
const silentTicks = 50;

export class SilentPeers {
  /** By node ID, since its last response. */
  #ticks = new Map<string, number>();

  /** Lets time pass for the leader's live peers. Any other node has none. */
  advance(ticks: number, peers: readonly string[]): void {
    this.#ticks = new Map(peers.map((id) => [id, (this.#ticks.get(id) ?? 0) + ticks]));
  }

  noteResponse(id: string): void {
    this.#ticks.delete(id);
  }

  has(id: string): boolean {
    return (this.#ticks.get(id) ?? 0) > silentTicks;
  }
}
