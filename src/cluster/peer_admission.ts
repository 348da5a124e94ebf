/**
 * Keeps clusters apart that have the same name and secret. The cluster ID is the ID that the Raft group chose at
 * bootstrap; it is checked on every request. See docs/design/identity-and-upgrades.md.
 */
import type { Clock, Logger, Problem, Problems } from '../base/index.ts';
import {
  type CallContext,
  clusterIdMismatch,
  LogThrottle,
  type NodeHandlers,
  TransportError,
  transportErrorCodes,
} from '../rpc/index.ts';
import { type GossipPacket, isLiving, type Member } from './gossip/types.ts';

/** How long a refusal stays listed as a problem. Gossip retries an address more often than this. */
const listedMs = 60_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly problems: Problems;
  /** Empty until this node has bootstrapped or joined a cluster. */
  readonly clusterId: () => string;
  readonly member: (nodeId: string) => Member | undefined;
}

export class PeerAdmission {
  readonly #deps: Deps;
  readonly #throttle: LogThrottle;
  /** The latest refusal in each direction, by problem code. */
  readonly #refusals = new Map<string, { readonly message: string; readonly atMs: number }>();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#throttle = new LogThrottle(deps.clock);
    deps.problems.watch(() => this.#problems());
  }

  get clusterId(): string {
    return this.#deps.clusterId();
  }

  /** Gossip, bootstrap and Raft messages carry the cluster ID in their bodies, so nodes that are still joining may send them. */
  guard(handlers: NodeHandlers): NodeHandlers {
    return {
      gossip: async (request, caller) => handlers.gossip(request, this.#notForeign(caller)),
      birth: async (request, caller) => handlers.birth(request, this.#notForeign(caller)),
      raft: async (request, caller) => handlers.raft(request, this.#notForeign(caller)),
      propose: async (request, caller) => handlers.propose(request, this.#member(caller)),
      deliver: async (request, caller) => handlers.deliver(request, this.#member(caller)),
      store: async (request, caller) => handlers.store(request, this.#member(caller)),
      execute: (request, caller) => handlers.execute(request, this.#member(caller)),
    };
  }

  /** Removes claims about members of other clusters. Undefined when the sender itself belongs to another cluster. */
  filterGossip(packet: GossipPacket): GossipPacket | undefined {
    const { clusterId } = this;
    const updates = [];
    for (const update of packet.updates) {
      const mismatch = clusterIdMismatch(clusterId, update.meta.groupId);
      if (mismatch === undefined) updates.push(update);
      else if (update.meta.id === packet.from) {
        this.#reportForeign(packet.from, mismatch);
        return undefined;
      }
    }
    return { ...packet, updates };
  }

  /** Records that a peer refused this node's gossip. */
  refusedByPeer(error: TransportError): void {
    this.#record('peer_refused', `A peer refuses this node: ${error.message}`);
  }

  #notForeign(caller: CallContext): CallContext {
    const mismatch = clusterIdMismatch(this.clusterId, caller.clusterId ?? '');
    if (mismatch === undefined) return caller;
    this.#reportForeign(caller.from, mismatch);
    throw new TransportError(transportErrorCodes.refused, mismatch);
  }

  #member(caller: CallContext): CallContext {
    const { clusterId } = this;
    if (clusterId === '' || caller.clusterId === clusterId) return caller;
    this.#notForeign(caller);
    // Release 0.1.0 sends no cluster ID with its calls, but announces it in gossip.
    const known = this.#deps.member(caller.from);
    const isOldMember = known?.meta.groupId === clusterId && known.meta.capabilities.length === 0;
    if (isOldMember && isLiving(known.state)) return caller;
    throw new TransportError(transportErrorCodes.notServed, `${caller.from} has not joined this cluster`);
  }

  #reportForeign(from: string, reason: string): void {
    this.#record('foreign_node', `Refused node ${from} of another cluster: ${reason}`);
    if (this.#throttle.allows(from))
      this.#deps.log.warn({ from, reason }, 'Refused a node of another cluster');
  }

  #record(code: string, message: string): void {
    this.#refusals.set(code, { message, atMs: this.#deps.clock.monotonicMs() });
  }

  #problems(): Problem[] {
    const nowMs = this.#deps.clock.monotonicMs();
    return [...this.#refusals]
      .filter(([, { atMs }]) => nowMs - atMs < listedMs)
      .map(([code, { message }]) => ({ code, severity: 'warning', message }));
  }
}
