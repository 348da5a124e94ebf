/**
 * Tells the other members that this node is replaying its WAL, so that the leader does not replace it. The
 * claim has the state `left`, so that nodes of every release send it no work. It must be repeated, and
 * therefore lapses if the start fails.
 */
import { type Clock, repeat } from '../../lib/base/index.ts';
import { type Calls, resolveAddresses } from '../../lib/rpc/index.ts';
import { seedAddressesMax } from '../gossip/options.ts';
import type { GossipPacket, MemberMeta } from '../gossip/types.ts';
import type { Seeds } from '../options.ts';
import { packetToWire } from '../wire/gossip_codec.ts';

const intervalMs = 5_000;

export class StartAnnouncer {
  /**
   * Set during the start. It is also the response to all incoming gossip, because a seed may have no seeds of
   * its own to announce to.
   */
  packet: GossipPacket | undefined;
  readonly #clock: Clock;
  readonly #seeds: Seeds;

  constructor(clock: Clock, seeds: Seeds) {
    this.#clock = clock;
    this.#seeds = seeds;
  }

  /** Settles as `ready` does. */
  async announceUntil(ready: Promise<unknown> | undefined, own: MemberMeta, pool: Calls): Promise<void> {
    // A node without a table has no replicas to keep.
    if (ready === undefined || own.lacksState === true) return void (await ready);
    const meta = { ...own, isStarting: true };
    const announce = async (): Promise<void> => {
      // Stay below the node's first real incarnation, which is the time at which it finishes starting.
      const incarnation = this.#clock.nowMs() - 1;
      const updates = [{ meta, state: 'left', incarnation, by: meta.id, ageMs: 0 } as const];
      this.packet = { from: meta.id, fromAddress: meta.advertiseAddress, body: { kind: 'updates' }, updates };
      await Promise.allSettled((this.#seeds?.() ?? []).map((seed) => this.#send(seed, pool)));
    };
    void announce();
    const timer = repeat(this.#clock, intervalMs, () => void announce());
    try {
      await ready;
    } finally {
      timer.cancel();
      this.packet = undefined;
    }
  }

  async #send(seed: string, pool: Calls): Promise<void> {
    const addresses = (await resolveAddresses(seed)).slice(0, seedAddressesMax);
    if (this.packet === undefined) return;
    const request = packetToWire(this.packet);
    await Promise.allSettled(
      addresses.map((address) => pool.call(address, 'gossip', request, { deadlineMs: intervalMs })),
    );
  }
}
