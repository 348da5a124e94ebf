/**
 * Many members on virtual time: the machines of the product, messages as large as on the wire, a network that delays
 * them and loses packets, which TCP sends again, and members whose messages get stuck again and again. Everything follows from the seed.
 */
import { toBinary } from '@bufbuild/protobuf';
import { GossipPacketSchema } from '../../../proto/gen/torchring/v1/gossip_pb.ts';
import { GossipNode } from '../../../src/cluster/gossip/gossip_node.ts';
import { defaultGossipOptions, type GossipOptions } from '../../../src/cluster/gossip/options.ts';
import type {
  GossipEvent,
  GossipPacket,
  MemberMeta,
  MemberState,
} from '../../../src/cluster/gossip/types.ts';
import { packetToWire } from '../../../src/cluster/wire/gossip_codec.ts';
import { type Random, seededRandom } from '../../../src/lib/base/index.ts';
import { EventQueue } from '../../../test/simulation/event_queue.ts';

export interface WorldOptions {
  readonly nodes: number;
  readonly gossip?: Partial<GossipOptions>;
  readonly seed: number;
}

/** A change in one node's view of another. */
export interface Verdict {
  readonly atMs: number;
  readonly by: number;
  readonly about: number;
  readonly state: MemberState;
}

interface SimMember {
  readonly node: GossipNode;
  /** Until then no message comes in or goes out, while its timers run on: what Lifeguard's authors did to members. */
  stuckUntilMs: number;
  isDead: boolean;
  /** The tick that is scheduled. */
  tickMs: number;
}

const delayMinMs = 0.2;
const delayMaxMs = 2;
/** TCP's shortest time before it sends again; doubled every time. */
const resendMs = 200;
const seedNodes = 3;
const startsWithinMs = 5_000;

const idOf = (index: number): string => `node-${index.toString(16).padStart(8, '0')}`;
const addressOf = (index: number): string => `10.0.${index >> 8}.${index & 255}:7946`;
const indexOf = (address: string): number => {
  const [, , high, low] = address.split(/[.:]/).map(Number);
  return (high ?? 0) * 256 + (low ?? 0);
};

const metaOf = (index: number, startedAtMs: number): MemberMeta => ({
  id: idOf(index),
  raftId: `${idOf(index)}#5c1f0a9be77d2034`,
  advertiseAddress: addressOf(index),
  httpAddress: `10.0.${index >> 8}.${index & 255}:9090`,
  alertmanagerAddress: `10.0.${index >> 8}.${index & 255}:9093`,
  zone: `eu-central-1${'abc'[index % 3]}`,
  version: '0.1.0',
  configHash: '5891b5b522d5df086d0ff0b110fbd9d2',
  groupId: '3f8a2c5d-77b0-4c7f-9d0e-2f6f3f0b9a51',
  voter: index < 5,
  startedAtMs,
  expect: 5,
  role: 'node',
  protocolMin: 1,
  protocolMax: 1,
  hasUnlistedData: false,
  streamPorts: [],
});

export class GossipWorld {
  readonly verdicts: Verdict[] = [];
  /** Share of the packets that are lost from now on. */
  loss = 0;
  messages = 0;
  bytes = 0;
  readonly #queue = new EventQueue();
  readonly #random: Random;
  readonly #options: WorldOptions;
  readonly #members: SimMember[] = [];

  constructor(options: WorldOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed);
    const gossip = { ...defaultGossipOptions, ...options.gossip };
    for (let index = 0; index < options.nodes; index++) {
      const startMs = this.#random.next() * startsWithinMs;
      this.#queue.after(startMs, () => {
        const meta = metaOf(index, 1_700_000_000_000 + Math.floor(startMs));
        const node = new GossipNode(meta, gossip, this.nowMs, this.#random);
        const member = { node, stuckUntilMs: 0, isDead: false, tickMs: Number.POSITIVE_INFINITY };
        this.#members[index] = member;
        this.#schedule(index, member);
      });
    }
  }

  get nowMs(): number {
    return this.#queue.nowMs;
  }

  /** Lets time pass until then, or until `done` holds, which is asked every 10 ms. */
  run(untilMs: number, done: () => boolean = () => false): void {
    let isOver = false;
    const look = (): void => {
      isOver = this.nowMs >= untilMs || done();
      if (!isOver) this.#queue.after(Math.min(10, untilMs - this.nowMs), look);
    };
    look();
    while (!isOver && this.#queue.step());
  }

  kill(index: number): void {
    const member = this.#members[index];
    if (member !== undefined) member.isDead = true;
  }

  /** The member's messages are stuck for `stuckMs`, pass for `passMs`, and so on. */
  slow(index: number, stuckMs: number, passMs: number): void {
    const member = this.#members[index];
    if (member === undefined) return;
    member.stuckUntilMs = this.nowMs + stuckMs;
    this.#queue.after(stuckMs + passMs, () => this.slow(index, stuckMs, passMs));
  }

  /** How many running members believe that a member is in such a state. */
  believers(about: number, state: MemberState): number {
    return this.#members.filter(({ node, isDead }) => !isDead && node.member(idOf(about))?.state === state)
      .length;
  }

  /** Whether everyone knows everyone. */
  isComplete(): boolean {
    const { nodes } = this.#options;
    for (let index = 0; index < nodes; index++) {
      if (this.#members[index]?.node.members().length !== nodes) return false;
    }
    return true;
  }

  #schedule(index: number, member: SimMember): void {
    const { dueMs } = member.node;
    if (dueMs >= member.tickMs || dueMs === Number.POSITIVE_INFINITY) return;
    member.tickMs = dueMs;
    this.#queue.after(dueMs - this.nowMs, () => {
      if (member.tickMs !== dueMs || member.isDead) return;
      member.tickMs = Number.POSITIVE_INFINITY;
      this.#step(index, member, { kind: 'tick' });
    });
  }

  #whenPassing(member: SimMember, run: () => void): void {
    if (member.isDead) return;
    const waitMs = member.stuckUntilMs - this.nowMs;
    if (waitMs > 0) this.#queue.after(waitMs, () => this.#whenPassing(member, run));
    else run();
  }

  #step(index: number, member: SimMember, event: GossipEvent): void {
    for (const effect of member.node.step(event, this.nowMs)) {
      if (effect.kind === 'send') {
        this.#whenPassing(member, () => this.#send(indexOf(effect.address), effect.packet));
      } else if (effect.kind === 'resolveSeeds') this.#resolve(index, member);
      else if (effect.kind === 'changed') {
        const about = Number.parseInt(effect.member.meta.id.slice('node-'.length), 16);
        this.verdicts.push({ atMs: this.nowMs, by: index, about, state: effect.member.state });
      }
    }
    this.#schedule(index, member);
  }

  #resolve(index: number, member: SimMember): void {
    const addresses = Array.from({ length: seedNodes }, (_, seed) => addressOf(seed));
    this.#queue.after(1, () => {
      if (!member.isDead) this.#step(index, member, { kind: 'seeds', addresses });
    });
  }

  #send(to: number, packet: GossipPacket): void {
    this.messages++;
    this.bytes += toBinary(GossipPacketSchema, packetToWire(packet)).length;
    let delayMs = delayMinMs + this.#random.next() * (delayMaxMs - delayMinMs);
    for (let againMs = resendMs; this.#random.next() < this.loss; againMs *= 2) delayMs += againMs;
    this.#queue.after(delayMs, () => {
      const member = this.#members[to];
      if (member !== undefined) {
        this.#whenPassing(member, () => this.#step(to, member, { kind: 'packet', packet }));
      }
    });
  }
}
