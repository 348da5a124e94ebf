/**
 * One node of the simulated cluster: the same machines as in production, on a simulated disk, network and
 * clock. A life ends with a crash: what was scheduled for it is void.
 */

import { type ControlCommand, decodeCommand } from '../../src/cluster/control/commands.ts';
import { type GroupEffect, GroupNode, type LogPosition } from '../../src/cluster/control/group_node.ts';
import { GossipNode } from '../../src/cluster/gossip/gossip_node.ts';
import { defaultGossipOptions } from '../../src/cluster/gossip/options.ts';
import type { GossipEvent, MemberMeta } from '../../src/cluster/gossip/types.ts';
import { defaultRaftOptions, tickMs } from '../../src/cluster/raft/options.ts';
import type { Random } from '../../src/lib/base/index.ts';
import type { EventQueue } from './event_queue.ts';
import type { SimulationOptions } from './options.ts';
import { SimDisk } from './sim_disk.ts';
import type { SimMessage } from './sim_network.ts';

export interface SimNodeWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly options: SimulationOptions;
  send(from: number, to: number, message: SimMessage): void;
  /** After every effect that was carried out, and after every batch. */
  observe(node: SimNode, effect: GroupEffect | undefined): void;
}

interface Life {
  readonly gossip: GossipNode;
  readonly group: GroupNode;
  /** A batch of effects is under way. */
  busy: boolean;
  pausedUntilMs: number;
}

/** Host 0 is n1; a node there with a new disk is n1.2. */
export const addressOf = (host: number): string => `n${host + 1}:7946`;
/** `name` is a node ID or an address. */
const hostOf = (name: string): number => Number.parseInt(name.slice(1), 10) - 1;

/** All nodes apply the same bytes. */
const decoded = new WeakMap<Uint8Array, ControlCommand>();

function decodeOnce(bytes: Uint8Array): ControlCommand {
  const known = decoded.get(bytes);
  if (known !== undefined) return known;
  const command = decodeCommand(bytes);
  decoded.set(bytes, command);
  return command;
}

export class SimNode {
  readonly host: number;
  readonly #world: SimNodeWorld;
  readonly #seeds: readonly string[];
  readonly #forgetful: boolean;
  /** Milliseconds of this clock per millisecond. */
  readonly #clockRate: number;
  #id: string;
  #disks = 1;
  #disk: SimDisk;
  #clockSkewMs = 0;
  #life: Life | undefined;
  /** Written to the disk. */
  #hasUnlistedData = false;
  #membersVersion = 0;
  /** Lives so far: what one of them was writing never lands in the disk of the next but one. */
  #lives = 0;
  /** While the disk is slow, this replaces `persistMaxMs` as the longest time that a write takes. */
  slowDiskMs: number | undefined;

  constructor(host: number, seeds: readonly string[], world: SimNodeWorld, forgetful: boolean) {
    this.host = host;
    this.#id = `n${host + 1}`;
    this.#world = world;
    this.#seeds = seeds;
    this.#forgetful = forgetful;
    this.#clockRate = 1 + (2 * world.random.next() - 1) * world.options.clockDrift;
    this.#disk = new SimDisk(forgetful);
  }

  get id(): string {
    return this.#id;
  }
  get disk(): SimDisk {
    return this.#disk;
  }
  /** What this node's clock says. */
  get clockMs(): number {
    return this.#world.queue.nowMs * this.#clockRate + this.#clockSkewMs;
  }

  get group(): GroupNode | undefined {
    return this.#life?.group;
  }
  get gossip(): GossipNode | undefined {
    return this.#life?.gossip;
  }
  get running(): boolean {
    return this.#life !== undefined;
  }
  /** Whether the process stands still. */
  get paused(): boolean {
    return (this.#life?.pausedUntilMs ?? 0) > this.#world.queue.nowMs;
  }

  /** Grows with every change of the members that the node knows. */
  get membersVersion(): number {
    return this.#membersVersion;
  }

  /** Tells all members whether there may be data here that the shard table does not know of. */
  setUnlisted(hasUnlistedData: boolean): void {
    if (hasUnlistedData === this.#hasUnlistedData) return;
    this.#hasUnlistedData = hasUnlistedData;
    if (this.#life !== undefined)
      this.#stepGossip(this.#life, { kind: 'meta', changes: { hasUnlistedData } });
  }

  start(): void {
    if (this.#life !== undefined) return;
    const { random, options } = this.#world;
    const { entriesPerMessageMax, logEntriesMax, replaceAfterMs, copies } = options;
    this.#clockSkewMs = random.next() * options.clockSkewMs;
    const settings = {
      nodeId: this.id,
      expect: options.expect,
      hasSeeds: true,
      shards: options.shards,
      raft: { ...defaultRaftOptions, entriesPerMessageMax, logEntriesMax },
      replaceAfterMs,
      copies,
      decode: decodeOnce,
    };
    const group = new GroupNode(
      settings,
      { bootstrap: this.#disk.bootstrap, raft: this.#disk.load() },
      random,
    );
    const gossip = new GossipNode(this.#meta(group), defaultGossipOptions, this.clockMs, random);
    this.#lives++;
    this.#life = { gossip, group, busy: false, pausedUntilMs: 0 };
    this.#tick(this.#life, random.below(tickMs));
  }

  /** Ends the life; a persist under way lands or is lost. */
  crash(): void {
    this.#life = undefined;
  }

  /** Says that it leaves, and then is down. */
  leave(): void {
    if (this.#life !== undefined) this.#stepGossip(this.#life, { kind: 'leave' });
    this.crash();
  }

  /**
   * Replaces the Raft disk; only while the node is down. Samples are on another disk: `Replicas` tracks them by node
   * ID, so a node that keeps its ID keeps them.
   */
  wipe(): void {
    this.#disk = new SimDisk(this.#forgetful);
    this.#disks++;
    if (this.#world.options.wipedKeepsId) return;
    this.#id = `n${this.host + 1}.${this.#disks}`;
    this.#hasUnlistedData = false;
  }

  /** The process does nothing until then; what arrives waits. */
  pause(untilMs: number): void {
    if (this.#life !== undefined) this.#life.pausedUntilMs = untilMs;
  }

  deliver(message: SimMessage): boolean {
    const life = this.#life;
    if (life === undefined) return false;
    this.#whenAwake(life, () => {
      if (message.kind === 'gossip') this.#stepGossip(life, { kind: 'packet', packet: message.packet });
      else life.group.step(message);
      this.#pump(life);
    });
    return true;
  }

  refused(address: string): void {
    const life = this.#life;
    if (life === undefined) return;
    this.#whenAwake(life, () => {
      this.#stepGossip(life, { kind: 'unreachable', address });
      this.#stepGossip(life, { kind: 'disconnected', address, isRefused: true });
    });
  }

  propose(command: Uint8Array): LogPosition | undefined {
    const life = this.#life;
    if (life === undefined || life.pausedUntilMs > this.#world.queue.nowMs) return undefined;
    const position = life.group.propose(command);
    this.#pump(life);
    return position;
  }

  #meta(group: GroupNode): MemberMeta {
    return {
      id: this.id,
      raftId: group.selfId,
      advertiseAddress: addressOf(this.host),
      httpAddress: '',
      alertmanagerAddress: '',
      zone: '',
      version: '',
      configHash: '',
      groupId: group.group?.groupId ?? '',
      voter: group.isVoter,
      startedAtMs: Math.floor(this.clockMs) + 1,
      expect: this.#world.options.expect,
      role: 'node',
      protocolMin: 1,
      protocolMax: 2,
      hasUnlistedData: this.#hasUnlistedData,
      streamPorts: [],
    };
  }

  #whenAwake(life: Life, run: () => void): void {
    if (this.#life !== life) return;
    const waitMs = life.pausedUntilMs - this.#world.queue.nowMs;
    if (waitMs <= 0) run();
    else this.#world.queue.after(waitMs, () => this.#whenAwake(life, run));
  }

  #tick(life: Life, delayMs: number): void {
    this.#world.queue.after(delayMs, () =>
      this.#whenAwake(life, () => {
        if (life.gossip.dueMs <= this.clockMs) this.#stepGossip(life, { kind: 'tick' });
        life.group.step({ kind: 'tick', nowMs: Math.floor(this.clockMs) });
        this.#pump(life);
        this.#tick(life, tickMs / this.#clockRate);
      }),
    );
  }

  #stepGossip(life: Life, event: GossipEvent): void {
    let changed = false;
    for (const effect of life.gossip.step(event, this.clockMs)) {
      if (effect.kind === 'send') {
        this.#world.send(this.host, hostOf(effect.address), { kind: 'gossip', packet: effect.packet });
      } else if (effect.kind === 'resolveSeeds') {
        this.#world.queue.after(1, () =>
          this.#whenAwake(life, () => this.#stepGossip(life, { kind: 'seeds', addresses: this.#seeds })),
        );
      } else if (effect.kind === 'changed') changed = true;
    }
    if (!changed) return;
    this.#membersVersion++;
    const living = life.gossip.members().filter(({ state }) => state === 'alive' || state === 'suspect');
    life.group.step({ kind: 'peers', peers: living.map(({ meta }) => meta) });
  }

  #pump(life: Life): void {
    if (life.busy || this.#life !== life) return;
    const effects = life.group.takeEffects();
    if (effects.length === 0) return;
    life.busy = true;
    this.#carryOut(life, effects, 0);
  }

  #carryOut(life: Life, effects: readonly GroupEffect[], from: number): void {
    if (this.#life !== life) return;
    for (let at = from; at < effects.length; at++) {
      const effect = effects[at] as GroupEffect;
      if (effect.kind === 'persist' || effect.kind === 'persistBirth') {
        this.#persist(life, effect, () => this.#carryOut(life, effects, at + 1));
        return;
      }
      this.#do(life, effect);
      this.#world.observe(this, effect);
    }
    life.busy = false;
    this.#world.observe(this, undefined);
    this.#pump(life);
  }

  #persist(
    life: Life,
    effect: Extract<GroupEffect, { kind: 'persist' | 'persistBirth' }>,
    done: () => void,
  ): void {
    const { queue, random, options } = this.#world;
    const disk = this.#disk;
    const lives = this.#lives;
    queue.after(random.next() * (this.slowDiskMs ?? options.persistMaxMs), () => {
      const lost = this.#life !== life && random.below(2) === 0;
      if (lost || disk !== this.#disk || lives !== this.#lives) return;
      if (effect.kind === 'persist') disk.persist(effect.persist);
      else disk.saveBootstrap(effect.record);
      this.#world.observe(this, effect);
      if (this.#life === life) done();
    });
  }

  #do(life: Life, effect: Exclude<GroupEffect, { kind: 'persist' | 'persistBirth' }>): void {
    const groupId = life.group.group?.groupId ?? '';
    switch (effect.kind) {
      case 'send':
        this.#world.send(this.host, hostOf(effect.message.to), {
          kind: 'raft',
          groupId,
          message: effect.message,
        });
        break;
      case 'sendBootstrap':
        this.#world.send(this.host, hostOf(effect.message.to), {
          kind: 'bootstrap',
          message: effect.message,
        });
        break;
      case 'born':
        this.#stepGossip(life, { kind: 'meta', changes: { groupId: effect.group.groupId } });
        break;
      case 'voters':
        this.#stepGossip(life, { kind: 'meta', changes: { voter: life.group.isVoter } });
        break;
      case 'restore':
      case 'apply':
        life.group.apply(effect);
        break;
      case 'leader':
      case 'conflict':
      case 'soleVoterLost':
        break;
    }
  }
}
