/** A network that delays, loses, duplicates, reorders and cuts, all by the seed. Hosts are numbers. */

import type { GossipPacket } from '../../src/cluster/gossip/types.ts';
import type { BootstrapMessage } from '../../src/cluster/raft/bootstrap_types.ts';
import type { RaftMessage } from '../../src/cluster/raft/types.ts';
import type { Random } from '../../src/lib/base/index.ts';
import type { EventQueue } from './event_queue.ts';
import type { SimulationOptions } from './options.ts';

export type SimMessage =
  | { readonly kind: 'gossip'; readonly packet: GossipPacket }
  | { readonly kind: 'raft'; readonly groupId: string; readonly message: RaftMessage }
  | { readonly kind: 'bootstrap'; readonly message: BootstrapMessage };

/** Who is there to receive. */
export interface Receivers {
  /** False when the process is down. */
  deliver(from: number, to: number, message: SimMessage): boolean;
  /** The sender's connection was refused. */
  refused(from: number, to: number): void;
}

export class SimNetwork {
  readonly #queue: EventQueue;
  readonly #options: SimulationOptions;
  readonly #random: Random;
  readonly #receivers: Receivers;
  /** Whether what goes from a to b is cut, at a × hosts + b. */
  readonly #cut: Uint8Array;
  /** Extra delay of everything from or to a host. */
  readonly #slowMs: Float64Array;
  /** By who was asked, then by who asked last. */
  readonly #voteRequests: readonly Map<number, SimMessage>[];
  #faults = true;

  constructor(queue: EventQueue, options: SimulationOptions, random: Random, receivers: Receivers) {
    this.#queue = queue;
    this.#options = options;
    this.#random = random;
    this.#receivers = receivers;
    this.#cut = new Uint8Array(options.nodes ** 2);
    this.#slowMs = new Float64Array(options.nodes);
    this.#voteRequests = Array.from({ length: options.nodes }, () => new Map());
  }

  send(from: number, to: number, message: SimMessage): void {
    const { lossProbability, duplicateProbability } = this.#options;
    if (message.kind === 'raft' && message.message.body.kind === 'voteRequest')
      this.#voteRequests[to]?.set(from, message);
    if (this.#faults && lossProbability > 0 && this.#random.next() < lossProbability) return;
    this.#carry(from, to, message);
    if (this.#faults && duplicateProbability > 0 && this.#random.next() < duplicateProbability) {
      this.#carry(from, to, message);
    }
  }

  /** Doubles what candidates asked of a host last: if it has started anew since, it must know whom it voted for. */
  repeatVoteRequests(to: number): void {
    for (const [from, message] of this.#voteRequests[to] ?? []) this.#carry(from, to, message);
  }

  #carry(from: number, to: number, message: SimMessage): void {
    this.#queue.after(this.#delayMs(from, to), () => {
      if (this.isCut(from, to)) return;
      if (!this.#receivers.deliver(from, to, message)) this.#receivers.refused(from, to);
    });
  }

  #delayMs(from: number, to: number): number {
    const { delayMinMs, delayMaxMs, lateProbability, lateMs } = this.#options;
    const delayMs = delayMinMs + this.#random.next() * (delayMaxMs - delayMinMs);
    const isLate = this.#faults && lateProbability > 0 && this.#random.next() < lateProbability;
    const late = isLate ? this.#random.next() * lateMs : 0;
    return delayMs + late + (this.#slowMs[from] as number) + (this.#slowMs[to] as number);
  }

  isCut(from: number, to: number): boolean {
    return this.#cut[from * this.#options.nodes + to] === 1;
  }

  /** Whether nothing is cut or slowed down. */
  get isWhole(): boolean {
    return !this.#cut.includes(1) && this.#slowMs.every((ms) => ms === 0);
  }

  /** Cuts everything between the two sides, or only what goes from the first to the second. */
  partition(one: readonly number[], other: readonly number[], oneWay: boolean): void {
    const { nodes } = this.#options;
    for (const a of one) {
      for (const b of other) {
        this.#cut[a * nodes + b] = 1;
        if (!oneWay) this.#cut[b * nodes + a] = 1;
      }
    }
  }

  slow(host: number, extraMs: number): void {
    this.#slowMs[host] = extraMs;
  }

  heal(): void {
    this.#cut.fill(0);
    this.#slowMs.fill(0);
  }

  /** From now on nothing is lost, late or doubled. */
  calm(): void {
    this.heal();
    this.#faults = false;
  }
}
