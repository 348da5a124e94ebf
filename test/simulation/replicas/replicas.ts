/**
 * A model of shard replication, as far as the shard table goes. Owners acknowledge writes that all in-sync replicas
 * have, remove unresponsive replicas, and catch up those that are behind. Copying takes no time; commands may arrive
 * late and twice.
 */

import { type ControlCommand, encodeCommand } from '../../../src/cluster/control/commands.ts';
import type { GroupEffect, GroupNode } from '../../../src/cluster/control/group_node.ts';
import { provisionalTable } from '../../../src/cluster/ring/provisional.ts';
import type { ShardEntry, ShardTable } from '../../../src/cluster/ring/shard_table.ts';
import { type Random, seededRandom } from '../../../src/lib/base/index.ts';
import type { SimCluster } from '../sim_cluster.ts';
import type { SimNode } from '../sim_node.ts';
import { Ledger } from './ledger.ts';
import { Responses } from './responses.ts';
import { Scrapers } from './scrapers.ts';
import { settlementOf } from './settlement.ts';

const turnEveryMs = 200;
const shardsPerTurn = 4;
/** The sooner, the more there is to be joined again: the least that the product waits. */
const provisionalAfterMs = 2_000;
const surveyEveryMs = 1_000;
/** Every answer has what was acknowledged longer ago than this many surveys. */
const surveysPerAge = 10;
/** After a repair everybody has heard from everybody within this. */
const newsMs = 10_000;
const declaredPauseMs = 2_000;
const lateMaxMs = 20_000;
/** Waiting in a leader's log; the others are made again. */
const uncommittedMax = 30;

/** What an owner remembers of a shard for as long as it lives and owns it. */
interface Ownership {
  readonly epoch: number;
  unacknowledged: bigint;
  /** The replicas that it asked to join, with the table version of each request. */
  readonly joining: Map<string, number>;
}

interface Life {
  readonly ownerships: Ownership[];
  frozenSinceMs: number | undefined;
  /** Since when the table has known of all data that the node has. */
  declaredSinceMs: number | undefined;
  /** The version of the newest table when the node started. */
  readonly version: number;
  isFirstTable: boolean;
  provisional: { readonly key: string; readonly table: ShardTable } | undefined;
}

/** The table that a node goes by. */
interface View {
  readonly node: SimNode;
  readonly life: Life;
  readonly table: ShardTable;
  readonly isProvisional: boolean;
}

export class Replicas {
  readonly ledger: Ledger;
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #lives = new WeakMap<GroupNode, Life>();
  readonly #answers: Responses;
  readonly #scrapers: Scrapers;
  #writes = true;
  #surveys = 0;
  #repairedMs = Number.POSITIVE_INFINITY;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#random = seededRandom(cluster.options.seed ^ 0xda7a);
    this.ledger = new Ledger(cluster.options.shards);
    this.#answers = new Responses(cluster, this.ledger, this.tableOf);
    this.#scrapers = new Scrapers(cluster, this.ledger, this.tableOf);
  }

  /** Asks and looks once a second, for as long as the run takes. */
  #survey(): void {
    this.#cluster.queue.after(surveyEveryMs, () => {
      this.#survey();
      if (++this.#surveys % surveysPerAge === 0) this.ledger.age();
      const { nodes, queue } = this.#cluster;
      const isRepaired = queue.nowMs >= this.#repairedMs + newsMs;
      this.#answers.ask(nodes[this.#random.below(nodes.length)] as SimNode, isRepaired);
      this.#scrapers.look();
    });
  }

  /** For a healed cluster: which node lacks data or cannot serve a complete result; undefined if none. */
  notConverged(): string | undefined {
    const { nodes } = this.#cluster;
    const notCaughtUp = this.ledger.notCaughtUp(nodes.map(({ id }) => id));
    if (notCaughtUp !== undefined) return notCaughtUp;
    const warned = nodes.find((node) => !this.#answers.isComplete(node));
    if (warned !== undefined) return `${warned.id} answers with a warning`;
    for (const node of nodes) this.#answers.ask(node, true);
    return undefined;
  }

  /** Where clients write little to the control log, the shards do, too: each can hide other faults. */
  start(): void {
    this.#survey();
    this.#takeTurns(Math.max(turnEveryMs, this.#cluster.options.proposeEveryMs));
  }

  /** The table that a node goes by; undefined while it has none, or stands still. */
  readonly tableOf = (node: SimNode): ShardTable | undefined => this.#view(node)?.table;

  /** No more is written; what is left to do is done. */
  stop(): void {
    this.#writes = false;
    this.#repairedMs = this.#cluster.queue.nowMs;
    this.#takeTurns(turnEveryMs);
  }

  #takeTurns(everyMs: number): void {
    const writes = this.#writes;
    this.#cluster.queue.after(everyMs, () => {
      if (this.#writes !== writes) return;
      this.#takeTurns(everyMs);
      for (const node of this.#cluster.nodes) this.#turn(node);
    });
  }

  /** To be told of all that nodes do. */
  observe(node: SimNode, effect: GroupEffect): void {
    const table = node.group?.state.table;
    if ((effect.kind === 'apply' || effect.kind === 'restore') && table !== undefined)
      this.ledger.committed(table);
  }

  #turn(node: SimNode): void {
    const view = this.#view(node);
    if (view === undefined) return;
    const { shards } = view.table;
    this.#declareAll(view);
    for (let i = 0; i < shardsPerTurn; i++) {
      const shard = this.#random.below(shards.length);
      const entry = shards[shard] as ShardEntry;
      if (!view.isProvisional) this.#settle(view, shard, entry);
      if (entry.owner === node.id) this.#own(view, shard, entry);
      else if (!view.isProvisional && entry.holders.includes(node.id)) this.#handOver(view, shard, entry);
    }
  }

  // ---- what a node goes by

  #view(node: SimNode): View | undefined {
    const { group } = node;
    const committed = group?.isCurrent === true && !node.paused ? group.state.table : undefined;
    if (group === undefined || committed === undefined) return undefined;
    let life = this.#lives.get(group);
    if (life === undefined) {
      const { version } = this.ledger;
      life = {
        ownerships: [],
        frozenSinceMs: undefined,
        declaredSinceMs: undefined,
        version,
        isFirstTable: true,
        provisional: undefined,
      };
      this.#lives.set(group, life);
    }
    // Here messages to a process reach the next one, too, and an old one can have it take an old table for the newest.
    if (committed.version < life.version) return undefined;
    if (life.isFirstTable) this.#remember(node, committed);
    life.isFirstTable = false;
    const { nowMs } = this.#cluster.queue;
    life.frozenSinceMs = group.lacksQuorum ? (life.frozenSinceMs ?? nowMs) : undefined;
    const isProvisional = nowMs - (life.frozenSinceMs ?? nowMs) >= provisionalAfterMs;
    if (isProvisional) node.setUnlisted(true);
    const table = isProvisional ? this.#provisional(node, life, committed) : committed;
    return { node, life, table, isProvisional };
  }

  #provisional(node: SimNode, life: Life, committed: ShardTable): ShardTable {
    const members = node.gossip?.members() ?? [];
    const reachable = members.filter(({ state }) => state === 'alive' || state === 'suspect');
    const ids = reachable.map(({ meta }) => meta.id).sort();
    const key = `${committed.version} ${ids}`;
    if (life.provisional?.key !== key) life.provisional = { key, table: provisionalTable(committed, ids) };
    return life.provisional.table;
  }

  /** An owner that starts does not know whom it asked to join before. */
  #remember(node: SimNode, { version, shards }: ShardTable): void {
    const { alone } = this.ledger.storeOf(node.id);
    for (const [shard, { owner, inSync }] of shards.entries()) {
      if (owner === node.id) alone[shard] ??= { sharers: inSync, version };
    }
  }

  // ---- what an owner does

  #own(view: View, shard: number, entry: ShardEntry): void {
    const { node, isProvisional } = view;
    const { has, alone } = this.ledger.storeOf(node.id);
    if (!isProvisional && alone[shard] !== undefined) return;
    const write = this.#writes ? this.ledger.newWrite(shard) : 0n;
    // Also for earlier writes that it acknowledges only now, without the unreachable replicas.
    if (isProvisional) this.#storesAlone(view, shard, entry.inSync);
    has[shard] = (has[shard] ?? 0n) | write;
    this.#replicate(view, shard, entry, write);
    if (!isProvisional) this.#catchUp(view, shard, entry);
  }

  #ownership({ life }: View, shard: number, { epoch }: ShardEntry): Ownership {
    const known = life.ownerships[shard];
    if (known?.epoch === epoch) return known;
    const ownership = { epoch, unacknowledged: 0n, joining: new Map<string, number>() };
    life.ownerships[shard] = ownership;
    return ownership;
  }

  /** Whether every required replica has the writes that are not acknowledged yet. */
  #replicate(view: View, shard: number, entry: ShardEntry, writes: bigint): boolean {
    const ownership = this.#ownership(view, shard, entry);
    ownership.unacknowledged |= writes;
    const awaited = this.#awaited(view, entry, ownership);
    const silent = awaited.filter((id) => !this.#send(view, id, shard, ownership.unacknowledged));
    if (silent.length === 0) {
      this.ledger.acknowledge(shard, ownership.unacknowledged, view.isProvisional);
      ownership.unacknowledged = 0n;
      return true;
    }
    if (!view.isProvisional && this.#random.below(2) === 0) {
      for (const id of silent) this.#changeInSync(view, shard, id, false, view.table.version);
    }
    return false;
  }

  #awaited(
    { node, isProvisional }: View,
    { inSync, lastLeave = 0 }: ShardEntry,
    { joining }: Ownership,
  ): string[] {
    const all = new Set(inSync);
    if (!isProvisional) for (const [id, version] of joining) if (lastLeave <= version) all.add(id);
    all.delete(node.id);
    return [...all];
  }

  #catchUp(view: View, shard: number, entry: ShardEntry): void {
    const ownership = this.#ownership(view, shard, entry);
    const awaited = this.#awaited(view, entry, ownership);
    const all = this.ledger.storeOf(view.node.id).has[shard] ?? 0n;
    for (const id of entry.replicas) {
      if (id === view.node.id || entry.inSync.includes(id) || entry.holders.includes(id)) continue;
      if (!awaited.includes(id)) {
        if (!this.#send(view, id, shard, all)) continue;
        ownership.joining.set(id, view.table.version);
      }
      this.#changeInSync(view, shard, id, true, ownership.joining.get(id) ?? 0);
    }
  }

  /** Whether the node has the writes and says so. It takes them from whom it knows as the owner. */
  #send({ node, table, isProvisional }: View, to: string, shard: number, writes: bigint): boolean {
    const receiver = this.#cluster.nodes.find(({ id }) => id === to);
    if (receiver === undefined || !this.#cluster.canCall(node, receiver)) return false;
    const view = this.#view(receiver);
    const [there, here] = [view?.table.shards[shard], table.shards[shard]];
    if (view === undefined || there?.owner !== node.id || there.epoch !== here?.epoch) return false;
    // An owner without a quorum may lose its disk before it has declared what others lack. The product's anti-entropy
    // finds that later too.
    if (isProvisional) receiver.setUnlisted(true);
    if (isProvisional || view.isProvisional) this.#storesAlone(view, shard, [node.id, to]);
    const { has } = this.ledger.storeOf(to);
    has[shard] = (has[shard] ?? 0n) | writes;
    return !this.#writes || this.#random.below(20) > 0;
  }

  // ---- data stored without a quorum, and pending handoffs

  #storesAlone({ node }: View, shard: number, sharers: readonly string[]): void {
    const { alone } = this.ledger.storeOf(node.id);
    const before = alone[shard];
    const version = node.group?.state.table?.version ?? 0;
    const left = before?.sharers.filter((id) => sharers.includes(id)) ?? sharers;
    alone[shard] = { sharers: left, version };
  }

  #settle(view: View, shard: number, entry: ShardEntry): void {
    const { node, table } = view;
    const { alone } = this.ledger.storeOf(node.id);
    const time = alone[shard];
    if (time === undefined) return;
    const settlement = settlementOf(entry, node.id, time);
    if (settlement?.isHolder === true) {
      this.#propose(node, { kind: 'holderFound', shards: [shard], nodeId: node.id });
    }
    for (const id of settlement?.leaving ?? []) this.#changeInSync(view, shard, id, false, table.version);
    if (settlement === undefined && !entry.holders.includes(node.id)) alone[shard] = undefined;
  }

  /** Others may hear that all is declared sooner than of the table that says so. */
  #declareAll({ node, life, isProvisional }: View): void {
    const { nowMs } = this.#cluster.queue;
    const isDeclared =
      !isProvisional && this.ledger.storeOf(node.id).alone.every((time) => time === undefined);
    life.declaredSinceMs = isDeclared ? (life.declaredSinceMs ?? nowMs) : undefined;
    if (nowMs - (life.declaredSinceMs ?? nowMs) >= declaredPauseMs) node.setUnlisted(false);
  }

  #handOver({ node }: View, shard: number, { owner, epoch }: ShardEntry): void {
    const receiver = this.#cluster.nodes.find(({ id }) => id === owner);
    if (receiver === undefined || !this.#cluster.canCall(node, receiver)) return;
    const view = this.#view(receiver);
    const entry = view?.table.shards[shard];
    const { has, alone } = this.ledger.storeOf(owner);
    if (view === undefined || view.isProvisional || alone[shard] !== undefined) return;
    if (entry?.owner !== owner || entry.epoch !== epoch) return;
    const mine = this.ledger.storeOf(node.id);
    const writes = mine.has[shard] ?? 0n;
    has[shard] = (has[shard] ?? 0n) | writes;
    if (!this.#replicate(view, shard, entry, writes)) return;
    mine.alone[shard] = undefined;
    this.#propose(node, { kind: 'holderDone', shard, epoch, nodeId: node.id });
  }

  // ---- commands

  #changeInSync(
    { node, table }: View,
    shard: number,
    nodeId: string,
    isInSync: boolean,
    version: number,
  ): void {
    const epochs = [table.shards[shard]?.epoch ?? 0];
    this.#propose(node, { kind: 'changeInSync', nodeId, isInSync, version, shards: [shard], epochs });
  }

  /** As whoever waits for an answer does: once, and sometimes again when nobody expects it any more. */
  #propose(node: SimNode, command: ControlCommand): void {
    const bytes = encodeCommand(command);
    const attempt = (): void => {
      const { nodes } = this.#cluster;
      const leader = nodes.find(({ id, group }) => id === node.group?.leader && group?.role === 'leader');
      const raft = leader?.group?.raft;
      if (leader === undefined || raft === undefined || !this.#cluster.canCall(node, leader)) return;
      if (raft.log.lastIndex - raft.commitIndex <= uncommittedMax) leader.propose(bytes);
    };
    attempt();
    if (this.#writes && this.#random.below(4) === 0) {
      this.#cluster.queue.after(this.#random.next() * lateMaxMs, attempt);
    }
  }
}
