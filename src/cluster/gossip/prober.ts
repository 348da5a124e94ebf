/**
 * Failure detection (SWIM, sections 3 and 4.3, with Lifeguard's nacks). One member is probed per interval, and every
 * member once per round. If it does not respond in time, relays probe it too. A relay that gets no response sends a
 * nack, which distinguishes a dead target from an isolated prober.
 */
import type { Random } from '../../lib/base/index.ts';
import type { MemberList } from './member_list.ts';
import { type GossipOptions, relayedProbesMax } from './options.ts';
import { Slowness } from './slowness.ts';
import type { GossipBody } from './types.ts';

/** A relay gives up in time for its nack to arrive before the probe ends. */
const nackShare = 0.8;

export interface ProberPort {
  send(address: string, body: GossipBody): void;
  /** Neither the target nor a relay answered. */
  failed(id: string, nowMs: number): void;
}

interface Probe {
  readonly id: string;
  readonly address: string;
  readonly sequence: number;
  readonly relayAtMs: number;
  readonly endsAtMs: number;
  /** How many relays were asked; undefined while they are not needed. */
  relays: number | undefined;
  nacks: number;
}

/** A probe made for somebody else. */
interface Relay {
  readonly address: string;
  readonly sequence: number;
  readonly targetAddress: string;
  readonly nackAtMs: number;
}

export class Prober {
  readonly slowness: Slowness;
  readonly #options: GossipOptions;
  readonly #members: MemberList;
  readonly #port: ProberPort;
  /** By the sequence of the ping; all take equally long, so the first is due first. */
  readonly #relays = new Map<number, Relay>();
  #sequence: number;
  #probe: Probe | undefined;
  #nextMs: number;

  constructor(options: GossipOptions, members: MemberList, port: ProberPort, nowMs: number, random: Random) {
    this.#options = options;
    this.#members = members;
    this.#port = port;
    this.slowness = new Slowness(options.slownessMax);
    this.#sequence = random.below(0x7fffffff);
    // A random phase, so that nodes that start together do not probe in step.
    this.#nextMs = nowMs + random.next() * options.probeIntervalMs;
  }

  /** When `tick` has something to do; Infinity for never. */
  wakeMs(): number {
    const relay = this.#relays.values().next();
    const nackAtMs = relay.done ? Number.POSITIVE_INFINITY : relay.value.nackAtMs;
    return Math.min(nackAtMs, this.#probeWakeMs());
  }

  #probeWakeMs(): number {
    const probe = this.#probe;
    if (probe !== undefined) return probe.relays === undefined ? probe.relayAtMs : probe.endsAtMs;
    return this.#members.living().length > 1 ? this.#nextMs : Number.POSITIVE_INFINITY;
  }

  tick(nowMs: number): void {
    for (const [sequence, relay] of this.#relays) {
      if (relay.nackAtMs > nowMs) break;
      this.#nack(sequence, relay);
    }
    const probe = this.#probe;
    if (probe !== undefined) {
      if (nowMs >= probe.relayAtMs) this.#requestRelays(probe);
      if (nowMs < probe.endsAtMs) return;
      this.#end(probe, nowMs);
    }
    if (nowMs >= this.#nextMs) this.#begin(nowMs);
  }

  /** Forgets the probe under way: this node could not have heard the answer. */
  excuse(): void {
    this.#probe = undefined;
  }

  ack(sequence: number): void {
    if (this.#probe?.sequence === sequence) {
      this.#probe = undefined;
      this.slowness.add(-1);
    }
    const relay = this.#relays.get(sequence);
    if (relay === undefined) return;
    this.#relays.delete(sequence);
    this.#port.send(relay.address, { kind: 'ack', sequence: relay.sequence });
  }

  nack(sequence: number): void {
    if (this.#probe?.sequence === sequence) this.#probe.nacks++;
  }

  /** Nobody listens there: no need to wait for an answer. */
  unreachable(address: string): void {
    if (this.#probe?.address === address) this.#requestRelays(this.#probe);
    for (const [sequence, relay] of this.#relays) {
      if (relay.targetAddress === address) this.#nack(sequence, relay);
    }
  }

  /** Asks a target on behalf of the node at `address`. */
  relay(request: Extract<GossipBody, { kind: 'pingRequest' }>, address: string, nowMs: number): void {
    const { target, targetAddress } = request;
    const sequence = this.nextSequence();
    const oldest = this.#relays.keys().next();
    if (this.#relays.size >= relayedProbesMax && !oldest.done) this.#relays.delete(oldest.value);
    const nackAtMs = nowMs + nackShare * this.#options.probeTimeoutMs;
    this.#relays.set(sequence, { address, sequence: request.sequence, targetAddress, nackAtMs });
    this.#port.send(targetAddress, { kind: 'ping', sequence, target });
  }

  #begin(nowMs: number): void {
    const { probeIntervalMs, probeTimeoutMs } = this.#options;
    const { factor } = this.slowness;
    const endsAtMs = nowMs + probeIntervalMs * factor;
    this.#nextMs = endsAtMs;
    const target = this.#members.nextProbe();
    if (target === undefined) return;
    const { id, advertiseAddress: address } = target.meta;
    const sequence = this.nextSequence();
    const relayAtMs = nowMs + probeTimeoutMs * factor;
    this.#probe = { id, address, sequence, relayAtMs, endsAtMs, relays: undefined, nacks: 0 };
    this.#port.send(address, { kind: 'ping', sequence, target: id });
  }

  #requestRelays(probe: Probe): void {
    if (probe.relays !== undefined) return;
    const relays = this.#members.sample(this.#options.relays, probe.id);
    probe.relays = relays.length;
    const { sequence, id: target, address: targetAddress } = probe;
    for (const { meta } of relays) {
      this.#port.send(meta.advertiseAddress, { kind: 'pingRequest', sequence, target, targetAddress });
    }
  }

  /** Every relay that said nothing at all is a sign that this node is the one that is cut off or slow. */
  #end({ id, relays = 0, nacks }: Probe, nowMs: number): void {
    this.#probe = undefined;
    this.slowness.add(relays === 0 ? 1 : relays - nacks);
    this.#port.failed(id, nowMs);
  }

  #nack(sequence: number, relay: Relay): void {
    this.#relays.delete(sequence);
    this.#port.send(relay.address, { kind: 'nack', sequence: relay.sequence });
  }

  nextSequence(): number {
    this.#sequence = (this.#sequence + 1) % 0x7fffffff;
    return this.#sequence;
  }
}
