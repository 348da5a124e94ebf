/**
 * Runs the gossip state machine: sends packets over gRPC, resolves the seeds' names, and ticks. An immediate reply to
 * a packet is carried in the call's response.
 */
import type { Clock, Logger, Random, Timer } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import {
  LogThrottle,
  resolveAddresses,
  seemsStopped,
  TransportError,
  transportErrorCodes,
} from '../../lib/rpc/index.ts';
import { GossipNode } from '../gossip/gossip_node.ts';
import type { GossipOptions } from '../gossip/options.ts';
import type {
  GossipEffect,
  GossipEvent,
  GossipPacket,
  Member,
  MemberMeta,
  MemberState,
} from '../gossip/types.ts';
import { isLiving } from '../gossip/types.ts';
import type { ClusterMetrics } from '../metrics.ts';
import type { Seeds } from '../options.ts';
import { packetFromWire, packetToWire } from '../wire/gossip_codec.ts';
import type { PeerAdmission } from './peer_admission.ts';
import { SeedCalls } from './seed_calls.ts';

const callDeadlineMs = 2_000;
/** A node that reaches no other node for this long logs a warning. */
const lonelyAfterMs = 10_000;
/**
 * The maximum of packets in flight to one address. Further ones are dropped, because the network is slower
 * than gossip.
 */
const callsPerAddressMax = 16;

export interface MembershipDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly pool: Calls;
  readonly admission: Pick<PeerAdmission, 'filterGossip' | 'assertUnique' | 'refusedByPeer'>;
  readonly metrics: ClusterMetrics;
  readonly isDemoted: (id: string) => boolean;
  /** Called after a step that changed members. */
  readonly onChange: () => void;
}

export class Membership {
  readonly #deps: MembershipDeps;
  readonly #seeds: Seeds;
  readonly #selfId: string;
  readonly #node: GossipNode;
  /** The calls in flight, and their number by address. */
  readonly #underWay = new Set<Promise<void>>();
  readonly #calls = new Map<string, number>();
  /** The IDs of the living members that have refused a connection, and have sent nothing since. */
  readonly #refusing = new Set<string>();
  readonly #throttle: LogThrottle;
  readonly #startedMs: number;
  /** Absent with `--cluster.expect`, where every node has seeds. */
  readonly #seedCalls: SeedCalls | undefined;
  #resolving = false;
  #stopped = false;
  #timer: Timer | undefined;
  /** When `#timer` fires. */
  #timerMs = Number.POSITIVE_INFINITY;

  constructor(meta: MemberMeta, seeds: Seeds, options: GossipOptions, deps: MembershipDeps) {
    this.#deps = deps;
    this.#seeds = seeds;
    this.#selfId = meta.id;
    this.#throttle = new LogThrottle(deps.clock);
    this.#startedMs = deps.clock.monotonicMs();
    const callSeed = (address: string): void => {
      deps.pool.resetBackoff(address);
      this.#step({ kind: 'seeds', addresses: [address] });
    };
    this.#seedCalls = meta.expect <= 1 ? new SeedCalls(deps.clock, callSeed) : undefined;
    const settings = { ...options, hasSeeds: seeds !== undefined };
    this.#node = new GossipNode(meta, settings, deps.clock.monotonicMs(), deps.random);
  }

  members(): readonly Member[] {
    return this.#node.members();
  }

  /** The number of members in each state. */
  counts(isCounted: (id: string) => boolean): Readonly<Partial<Record<MemberState, number>>> {
    const counts: Partial<Record<MemberState, number>> = { alive: 0, suspect: 0, dead: 0, left: 0 };
    for (const { state, meta } of this.members())
      if (isCounted(meta.id)) counts[state] = (counts[state] ?? 0) + 1;
    return counts;
  }

  member(id: string): Member | undefined {
    return this.#node.member(id);
  }

  /** True sooner than the member is declared dead, which takes long if no third node is left to confirm it. */
  seemsDown(id: string): boolean {
    return this.#refusing.has(id) || !isLiving(this.member(id)?.state ?? 'dead');
  }

  start(): void {
    this.#deps.pool.onDisconnect((address) => {
      if (!this.#stopped) this.#step({ kind: 'disconnected', address, isRefused: false });
    });
    this.#step({ kind: 'tick' });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#seedCalls?.stop();
  }

  setMeta(changes: Extract<GossipEvent, { kind: 'meta' }>['changes']): void {
    this.#step({ kind: 'meta', changes });
  }

  setTimeoutFactor(factor: number): void {
    this.#step({ kind: 'timeoutFactor', factor });
  }

  /**
   * Removes a member that is gone for good, on all nodes. A live member stays, unless the caller found it
   * silent.
   */
  forget(id: string, { isSilent = false }: { isSilent?: boolean } = {}): void {
    this.#step({ kind: 'forget', id, isSilent });
  }

  /** Announces that this node is leaving. Resolves when the calls have completed or timed out. */
  async leave(): Promise<void> {
    this.#step({ kind: 'leave' });
    await Promise.all(this.#underWay);
  }

  /** Takes a packet from a peer. Returns the reply for the same call. Throws TransportError. */
  receive(received: GossipPacket): GossipPacket | undefined {
    this.#deps.admission.assertUnique(received);
    const packet = this.#admit(received);
    if (this.#stopped || packet === undefined) return undefined;
    const effects = this.#run({ kind: 'packet', packet });
    const result = effects.findIndex(
      (effect) => effect.kind === 'send' && effect.address === packet.fromAddress,
    );
    const [reply] = result === -1 ? [] : effects.splice(result, 1);
    this.#carryOut(effects);
    return reply?.kind === 'send' ? reply.packet : undefined;
  }

  /** A demoted node takes healthy ones for dead. Only the accused hears that, so that it can refute it. */
  #admit(received: GossipPacket): GossipPacket | undefined {
    this.#refusing.delete(received.from);
    const packet = this.#deps.admission.filterGossip(received);
    if (packet === undefined || !this.#deps.isDemoted(packet.from)) return packet;
    const updates = packet.updates.filter(({ state, meta }) => state !== 'dead' || meta.id === this.#selfId);
    return { ...packet, updates };
  }

  #run(event: GossipEvent): GossipEffect[] {
    const effects = this.#node.step(event, this.#deps.clock.monotonicMs());
    this.#setTimer();
    return effects;
  }

  /** Sets one timer for the next due event, so a node without peers is never woken. */
  #setTimer(): void {
    const { dueMs } = this.#node;
    if (dueMs === this.#timerMs || this.#stopped) return;
    this.#timer?.cancel();
    this.#timerMs = dueMs;
    if (dueMs === Number.POSITIVE_INFINITY) return;
    // Platform timers can fire up to a millisecond early, so add one.
    const delayMs = Math.ceil(Math.max(0, dueMs - this.#deps.clock.monotonicMs())) + 1;
    this.#timer = this.#deps.clock.after(delayMs, () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#step({ kind: 'tick' });
    });
  }

  #step(event: GossipEvent): void {
    this.#carryOut(this.#run(event));
  }

  #carryOut(effects: readonly GossipEffect[]): void {
    let changed = false;
    for (const effect of effects) {
      switch (effect.kind) {
        case 'send':
          this.#startSend(effect.address, effect.packet);
          break;
        case 'resolveSeeds':
          this.#resolve().catch((error: unknown) => {
            this.#deps.log.error({ err: error }, 'Failed to resolve the --cluster.join addresses');
          });
          break;
        case 'changed':
          changed = true;
          if (!isLiving(effect.member.state)) this.#refusing.delete(effect.member.meta.id);
          this.#logChange(effect.member, effect.previous);
          this.#updateConnection(effect.member, effect.previous);
          break;
        case 'probeFailed':
          this.#deps.metrics.probeFailures.inc();
          break;
        case 'idConflict':
          if (this.#throttle.allows(`conflict ${effect.address}`)) {
            this.#deps.log.error({ address: effect.address }, 'Another node uses the same node ID');
          }
          break;
      }
    }
    if (changed) this.#deps.onChange();
  }

  #startSend(address: string, packet: GossipPacket): void {
    const call = this.#send(address, packet)
      .catch((error: unknown) => this.#deps.log.error({ address, err: error }, 'Failed to send gossip'))
      .finally(() => this.#underWay.delete(call));
    this.#underWay.add(call);
  }

  async #send(address: string, packet: GossipPacket): Promise<void> {
    const underWay = this.#calls.get(address) ?? 0;
    if (underWay >= callsPerAddressMax) {
      this.#deps.metrics.gossipCalls.inc({ outcome: 'dropped' });
      return;
    }
    this.#calls.set(address, underWay + 1);
    try {
      const { pool } = this.#deps;
      const response = await pool.call(address, 'gossip', packetToWire(packet), {
        deadlineMs: callDeadlineMs,
      });
      this.#deps.metrics.gossipCalls.inc({ outcome: 'ok' });
      if (response.packet !== undefined && !this.#stopped) {
        const reply = this.#admit(packetFromWire(response.packet));
        if (reply !== undefined) this.#step({ kind: 'packet', packet: reply });
      }
    } catch (error) {
      this.#deps.metrics.gossipCalls.inc({ outcome: 'failed' });
      this.#failed(address, error);
    } finally {
      const left = (this.#calls.get(address) ?? 1) - 1;
      if (left === 0) this.#calls.delete(address);
      else this.#calls.set(address, left);
    }
  }

  #failed(address: string, error: unknown): void {
    if (this.#stopped) return;
    this.#deps.log.debug({ address, err: error }, 'Failed to deliver a gossip packet');
    if (!(error instanceof TransportError)) {
      if (this.#throttle.allows(address))
        this.#deps.log.warn({ address, err: error }, 'Received an invalid gossip response');
    } else if (error.code === transportErrorCodes.refused) {
      this.#deps.admission.refusedByPeer(error);
    } else if (error.code === transportErrorCodes.unavailable) {
      if (/certificate/i.test(error.message) && this.#throttle.allows(address))
        this.#deps.log.warn({ address, err: error.message }, 'TLS handshake with a peer failed; retrying');
      this.#warnIfLonely(address, error);
      this.#seedCalls?.callSoon(address);
      this.#step({ kind: 'unreachable', address });
      if (seemsStopped(error)) this.#refusedAt(address);
    }
  }

  #refusedAt(address: string): void {
    for (const { meta, state } of this.members())
      if (meta.advertiseAddress === address && isLiving(state)) this.#refusing.add(meta.id);
    this.#step({ kind: 'disconnected', address, isRefused: true });
  }

  /** Seeds that start a little later are normal, but a node that stays alone needs a warning. */
  #warnIfLonely(address: string, error: TransportError): void {
    const aloneMs = this.#deps.clock.monotonicMs() - this.#startedMs;
    if (aloneMs < lonelyAfterMs || this.#node.members().length > 1 || !this.#throttle.allows(address)) return;
    this.#deps.log.warn({ address, err: error }, 'Cannot reach a --cluster.join address; retrying');
  }

  async #resolve(): Promise<void> {
    if (this.#resolving || this.#seeds === undefined) return;
    this.#resolving = true;
    try {
      const found = await Promise.all(this.#seeds().map(resolveAddresses));
      if (this.#stopped) return;
      const addresses = [...new Set(found.flat())];
      if (this.#seedCalls !== undefined) this.#seedCalls.addresses = addresses;
      this.#step({ kind: 'seeds', addresses });
    } finally {
      this.#resolving = false;
    }
  }

  #updateConnection({ meta, state }: Member, previous: MemberState | undefined): void {
    if (state === 'dead' && previous !== 'dead') this.#deps.pool.abandon(meta.advertiseAddress);
    if (state === 'alive') this.#deps.pool.resetBackoff(meta.advertiseAddress);
    // A seed's address may differ from the one that it advertises.
    if (!isLiving(state) && previous !== undefined && isLiving(previous))
      for (const address of this.#seedCalls?.addresses ?? []) this.#seedCalls?.callSoon(address);
  }

  #logChange({ meta, state }: Member, previous: MemberState | undefined): void {
    if (state === previous || meta.id === this.#selfId) return;
    const fields = {
      member: meta.id,
      address: meta.advertiseAddress,
      state,
      previous: previous ?? 'unknown',
    };
    if (state === 'suspect' || previous === 'suspect')
      this.#deps.log.debug(fields, 'Cluster member changed state');
    if (state === 'dead') this.#deps.log.warn(fields, 'Cluster member is down');
    else if (state !== 'suspect' && previous !== 'suspect')
      this.#deps.log.info(fields, 'Cluster member changed state');
  }
}
