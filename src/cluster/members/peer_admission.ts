/**
 * Separates clusters that have the same name and secret. The cluster ID is the ID that the Raft group chose
 * at bootstrap; it is checked on every request. Also refuses nodes whose release is too old, or whose ID is
 * in use. See docs/design/membership.md.
 */
import type { Clock, Logger, Problem, ProblemCode, Problems } from '../../lib/base/index.ts';
import {
  type CallContext,
  checkedPipe,
  clusterIdMismatch,
  LogThrottle,
  type NodeHandlers,
  TransportError,
  transportErrorCodes,
} from '../../lib/rpc/index.ts';
import { previousVersion } from '../control/cluster_version.ts';
import { type GossipPacket, isLiving, type Member, type MemberMeta } from '../gossip/types.ts';

/** How long a refusal stays listed as a problem. Gossip retries an address more often than this. */
const listedMs = 60_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly problems: Problems;
  /** Empty until this node has bootstrapped or joined a cluster. */
  readonly clusterId: () => string;
  readonly clusterVersion: () => number;
  readonly member: (nodeId: string) => Member | undefined;
}

/** Why a node's release cannot take part in this cluster; undefined if it can. */
function releaseRefusal({ id, protocolMax }: MemberMeta, clusterVersion: number): string | undefined {
  if (protocolMax >= Math.max(previousVersion, clusterVersion)) return undefined;
  return `${id} runs an older release than this cluster accepts. Start ${id} on the release of the other nodes. If the whole cluster is older than 0.10.0, upgrade it to 0.10.0 first, or stop all nodes and start them on the new release`;
}

export class PeerAdmission {
  /** The last cluster member that called while this node belonged to no cluster. */
  caller: string | undefined;
  readonly #deps: Deps;
  readonly #throttle: LogThrottle;
  /** The latest refusal in each direction, by problem code. */
  readonly #refusals = new Map<ProblemCode, { readonly message: string; readonly atMs: number }>();

  /**
   * By node ID: the processes that were refused for their release. They are remembered because most packets
   * do not name the release.
   */
  readonly #outdated = new Map<string, { readonly reason: string; readonly startedAtMs: number }>();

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
      raft: async (request, caller) => handlers.raft(request, this.#notOutdated(this.#notForeign(caller))),
      propose: async (request, caller) => handlers.propose(request, this.#member(caller)),
      health: async (request, caller) => handlers.health(request, this.#member(caller)),
      channel: (pipe, caller) => {
        this.#member(caller);
        handlers.channel(
          checkedPipe(pipe, () => this.#member(caller)),
          caller,
        );
      },
    };
  }

  /** Removes claims about members of other clusters or outdated releases. Undefined when the sender itself is one. */
  filterGossip(packet: GossipPacket): GossipPacket | undefined {
    const { clusterId } = this;
    const updates = [];
    for (const update of packet.updates) {
      const { meta, state } = update;
      const mismatch = clusterIdMismatch(clusterId, meta.groupId);
      if (mismatch !== undefined && meta.id === packet.from) {
        this.#reportForeign(packet.from, mismatch);
        return undefined;
      }
      const reason = isLiving(state) ? releaseRefusal(meta, this.#deps.clusterVersion()) : undefined;
      if (meta.id === packet.from) {
        if (reason === undefined) this.#outdated.delete(meta.id);
        else this.#outdated.set(meta.id, { reason, startedAtMs: meta.startedAtMs });
      }
      if (mismatch === undefined && reason === undefined) updates.push(update);
    }
    return this.#refuseOutdated(packet.from) === undefined ? { ...packet, updates } : undefined;
  }

  /** Throws TransportError if a running member has the sender's ID. A node that has moved is admitted once its old address is dead. */
  assertUnique({ from, fromAddress }: GossipPacket): void {
    const known = this.#deps.member(from);
    if (known === undefined || !isLiving(known.state) || known.meta.advertiseAddress === fromAddress) return;
    const reason = `${fromAddress} has the ID ${from}, which the member at ${known.meta.advertiseAddress} is using`;
    this.#record('duplicate_node', `Refused a node: ${reason}`);
    if (this.#throttle.allows(fromAddress)) this.#deps.log.warn({ from }, `Refused a node: ${reason}`);
    throw new TransportError(transportErrorCodes.refused, reason);
  }

  /** Reports and returns the reason if the node's current process is outdated. */
  #refuseOutdated(from: string): string | undefined {
    const outdated = this.#outdated.get(from);
    if (outdated === undefined) return undefined;
    if ((this.#deps.member(from)?.meta.startedAtMs ?? 0) > outdated.startedAtMs) {
      this.#outdated.delete(from);
      return undefined;
    }
    const { reason } = outdated;
    this.#record('outdated_node', `Refused a node: ${reason}`);
    if (this.#throttle.allows(from)) this.#deps.log.warn({ from }, `Refused a node: ${reason}`);
    return reason;
  }

  /** Records that a peer refused this node's gossip. */
  refusedByPeer(error: TransportError): void {
    this.#record('peer_refused', `A peer refuses this node: ${error.message}`);
  }

  #notForeign(caller: CallContext): CallContext {
    if (this.clusterId === '' && caller.clusterId) this.caller = caller.from;
    const mismatch = clusterIdMismatch(this.clusterId, caller.clusterId ?? '');
    if (mismatch === undefined) return caller;
    this.#reportForeign(caller.from, mismatch);
    throw new TransportError(transportErrorCodes.refused, mismatch);
  }

  #notOutdated(caller: CallContext): CallContext {
    const reason = this.#refuseOutdated(caller.from);
    if (reason === undefined) return caller;
    throw new TransportError(transportErrorCodes.refused, reason);
  }

  #member(caller: CallContext): CallContext {
    const { clusterId } = this;
    this.#notOutdated(this.#notForeign(caller));
    if (clusterId === '' || caller.clusterId === clusterId) return caller;
    throw new TransportError(transportErrorCodes.notServed, `${caller.from} has not joined this cluster`);
  }

  #reportForeign(from: string, reason: string): void {
    this.#record('foreign_node', `Refused node ${from} of another cluster: ${reason}`);
    if (this.#throttle.allows(from))
      this.#deps.log.warn({ from, reason }, 'Refused a node of another cluster');
  }

  #record(code: ProblemCode, message: string): void {
    this.#refusals.set(code, { message, atMs: this.#deps.clock.monotonicMs() });
  }

  #problems(): Problem[] {
    const nowMs = this.#deps.clock.monotonicMs();
    return [...this.#refusals]
      .filter(([, { atMs }]) => nowMs - atMs < listedMs)
      .map(([code, { message }]) => ({ code, severity: 'warning', message }));
  }
}
