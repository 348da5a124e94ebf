/**
 * One shard with two replicas among three nodes. Every decision is made by the product's pure functions: the replication
 * machine, the Raft state machine, placement, verification and the choice of readers. The model supplies what they leave to
 * their callers: a set of samples per node, and the delivery of messages. Writes without a quorum are not modelled.
 */
import { version07 } from '../../../src/cluster/control/cluster_version.ts';
import type { ControlCommand } from '../../../src/cluster/control/commands.ts';
import { ControlState } from '../../../src/cluster/control/control_state.ts';
import { type ShardEntry, type ShardTable, shardsRelyingOn } from '../../../src/cluster/ring/shard_table.ts';
import { readersOf } from '../../../src/cluster/ring/sync_set.ts';
import { computeTable, type RingMember } from '../../../src/cluster/ring/table.ts';
import {
  type Evidence,
  isInDoubt,
  tasksOf,
  type Verification,
  type VerificationTask,
  verified,
  verify,
  withNewEpochs,
} from '../../../src/cluster/ring/verification.ts';
import {
  createState,
  type Event,
  type Follower,
  isAwaited,
  type ReplicaState,
  type Write,
} from '../../../src/storage/replication/machine/state.ts';
import { step } from '../../../src/storage/replication/machine/step.ts';
import { mayCompleteHandoff } from '../../../src/storage/replication/shard_handoff.ts';
import { comparisonOf } from '../../../src/storage/replication/sync/probe.ts';
import { tableValidMs } from '../../../src/storage/shards/index.ts';

export interface Bounds {
  writes: number;
  crashes: number;
  /** Starts that lack the last samples: after a power failure, or unnoticed from an older copy. */
  lostTails: number;
  /** An owner gives up on a follower. Its proposal, like every other, is committed at any later time. */
  timeouts: number;
  partitions: number;
  /** A replica is moved off a node that is down or draining. */
  moves: number;
  splits: number;
  /** A limit on all of them together, except the writes. */
  faults: number;
  /** The rule of release 0.6.0: a replica whose comparison times out trusts its disk. */
  readonly trustsOnTimeout?: boolean;
}

interface Disk {
  /** A bit for each write. */
  readonly samples: number;
  /** The samples are no older than the table of this version. */
  readonly since: number;
}

interface Node {
  readonly id: string;
  life: 'down' | 'starting' | 'up';
  isCutOff: boolean;
  isReplaced: boolean;
  hasLostPower: boolean;
  disk: Disk;
  /** The disk before its last samples. */
  older: Disk | undefined;
  /** What it has acknowledged as the only in-sync replica. No rule can notice if an older copy lacks that. */
  alone: number;
  verification: Verification;
  machine: ReplicaState | undefined;
}

export type Action = readonly [
  name: string,
  run: (world: World) => void,
  cost?: Exclude<keyof Bounds, 'trustsOnTimeout'>,
];

// The model has no clock, so it leaves out the start times of handoffs, which version 0.7 added.
const control = Object.assign(new ControlState(), { version: version07 - 1 });
const placements = new Map<string, ShardTable>();
const record = { bytes: new Uint8Array(), lastDeletion: 0 };
const stampsOf = ({ disk }: Node) =>
  new Map([1, 2, 4, 8].flatMap((bit) => (disk.samples & bit ? [[bit, 1]] : [])));

const numbers = { byText: new Map<string, number>(), byObject: new WeakMap<object, number>() };

/** The same number for equal immutable values. */
function numberOf(value: object): number {
  const known = numbers.byObject.get(value);
  if (known !== undefined) return known;
  const text = JSON.stringify(value);
  const number = numbers.byText.get(text) ?? numbers.byText.size;
  numbers.byText.set(text, number);
  numbers.byObject.set(value, number);
  return number;
}

/** Followers share their writes. */
function copyOf(followers: ReadonlyMap<string, Follower>): Map<string, Follower> {
  const copies: Write[] = [];
  const copy = (one: Follower): Follower => ({
    ...one,
    progress: { ...one.progress },
    queue: [...one.queue],
    writes: one.writes.map((write) => (copies[write.id] ??= { ...write })),
  });
  return new Map(Array.from(followers, ([node, one]) => [node, copy(one)]));
}

export class World {
  left: Bounds;
  nodes: Node[];
  /** The Raft log, as the tables that it leads to. */
  tables: readonly ShardTable[];
  proposals: readonly ControlCommand[] = [];
  /** The nodes whose return ends a gap. */
  gaps: readonly string[] = [];
  acknowledged = 0;

  constructor(bounds: Bounds) {
    const replicas = ['a', 'b'];
    this.left = { ...bounds };
    this.tables = [
      { version: 1, shards: [{ owner: 'a', epoch: 1, replicas, inSync: replicas, holders: [] }] },
    ];
    this.nodes = ['a', 'b', 'c'].map((id) => ({
      id,
      life: 'up',
      isCutOff: false,
      isReplaced: false,
      hasLostPower: false,
      disk: { samples: 0, since: 1 },
      older: undefined,
      alone: 0,
      verification: verified,
      machine: undefined,
    }));
    this.settle();
  }

  get table(): ShardTable {
    return this.tables.at(-1) as ShardTable;
  }

  get entry(): ShardEntry {
    return this.table.shards[0] as ShardEntry;
  }

  node(id: string): Node {
    return this.nodes.find((node) => node.id === id) as Node;
  }

  isReachable(id: string): boolean {
    return this.node(id).life === 'up' && !this.node(id).isCutOff;
  }

  get hasQuorum(): boolean {
    return this.nodes.filter(({ life, isCutOff }) => life !== 'down' && !isCutOff).length >= 2;
  }

  /** Equal for worlds that behave alike from now on. */
  get key(): string {
    const oldest = Math.min(...this.nodes.map(({ disk, older }) => (older ?? disk).since));
    const nodes = this.nodes.map(({ machine, ...node }) => [
      Object.values(node).map((value) => (typeof value === 'object' ? numberOf(value) : value)),
      machine?.cluster.table.version,
      Array.from(machine?.followers?.values() ?? [], (one) => [
        one.node,
        one.progress.name,
        one.queue.length,
        one.writes,
        one.joining,
        one.leaving,
      ]),
    ]);
    const proposals = this.proposals.map(numberOf).sort();
    return JSON.stringify([
      Object.values(this.left),
      nodes,
      this.tables.slice(oldest - 1).map(numberOf),
      proposals,
      this.gaps,
      this.acknowledged,
    ]);
  }

  after([, run, cost]: Action): World {
    const next: World = Object.assign(Object.create(World.prototype), this);
    next.left = { ...this.left };
    next.nodes = this.nodes.map(({ machine, ...node }) => ({
      ...node,
      machine: machine && { ...machine, followers: machine.followers && copyOf(machine.followers) },
    }));
    if (cost !== undefined) next.left[cost]--;
    if (cost !== undefined && cost !== 'writes') next.left.faults--;
    run(next);
    next.settle();
    return next;
  }

  // ---- The properties

  /** The readers of a result that lacks an acknowledged sample, and has no warning. */
  get silentLoss(): readonly string[] | undefined {
    if (!this.hasQuorum || this.gaps.length > 0) return undefined;
    return this.entry.inSync
      .map((preferred) => readersOf(this.entry, (id) => this.isReachable(id), preferred))
      .find(({ readers, missing }) => {
        const nodes = readers.map((id) => this.node(id));
        const warns = missing.length > 0 || nodes.some(({ verification }) => isInDoubt(verification));
        return !warns && nodes.reduce((lacked, { disk }) => lacked & ~disk.samples, this.acknowledged) !== 0;
      })?.readers;
  }

  /** Must hold when nothing is left to happen but faults. */
  get isWhole(): boolean {
    const { replicas, inSync, holders } = this.entry;
    const isVerified = this.nodes.every(({ verification }) => verification.state === 'verified');
    return (
      isVerified && this.gaps.length + holders.length === 0 && replicas.every((id) => inSync.includes(id))
    );
  }

  // ---- What can happen next

  actions(): Action[] {
    const all = this.nodes.flatMap((node) => [...this.faultsOf(node), ...this.ownerActions(node)]);
    if (this.hasQuorum)
      all.push(...this.raftActions(), ...this.nodes.flatMap((node) => [...this.reportsOf(node)]));
    return all.filter(
      ([, , cost]) =>
        cost === undefined || (this.left[cost] > 0 && (cost === 'writes' || this.left.faults > 0)),
    );
  }

  *faultsOf({ id, life, isCutOff, older, disk, alone }: Node): Generator<Action> {
    const set = (fields: Partial<Node>) => (world: World) => void Object.assign(world.node(id), fields);
    if (isCutOff) yield [`${id} is reconnected`, set({ isCutOff: false })];
    else if (life === 'up') yield [`${id} is cut off`, set({ isCutOff: true }), 'partitions'];
    if (this.entry.replicas.includes(id))
      yield [`${id} is to be replaced`, set({ isReplaced: true }), 'moves'];
    if (life === 'up')
      yield [`${id} crashes`, set({ life: 'down', machine: undefined, verification: verified }), 'crashes'];
    if (life !== 'down') return;
    yield [`${id} starts`, set({ life: 'starting' })];
    if (older === undefined) return;
    const unsynced = { ...disk, samples: older.samples };
    yield [
      `${id} starts after a power failure`,
      set({ life: 'starting', disk: unsynced, hasLostPower: true }),
      'lostTails',
    ];
    if ((alone & ~older.samples) === 0)
      yield [`${id} starts from an older copy`, set({ life: 'starting', disk: older }), 'lostTails'];
  }

  *ownerActions({ id, machine }: Node): Generator<Action> {
    if (machine?.entry.owner !== id) return;
    yield [`${id} takes a write`, (world) => world.write(id), 'writes'];
    for (const [to, follower] of machine.followers ?? []) {
      const tick = (isLate: boolean) => (world: World) =>
        world.step(id, {
          type: 'tick',
          follower: world.follower(id, to),
          isLate,
          mayJoin: !isLate && world.isReachable(to),
        });
      if (isAwaited(machine, follower)) yield [`${id} finds ${to} late`, tick(true), 'timeouts'];
      if (!this.isReachable(id)) continue;
      if (!machine.entry.inSync.includes(to)) yield [`${id} reviews ${to}`, tick(false)];
      if (this.isReachable(to) && this.node(to).machine?.entry.epoch === machine.entry.epoch)
        yield [`${id} replicates to ${to}`, (world) => world.replicate(id, to)];
    }
  }

  *raftActions(): Generator<Action> {
    for (const command of this.proposals)
      yield [`${JSON.stringify(command)} is committed`, (world) => world.commit(command)];
    yield ['the shard is split', (world) => world.commit({ kind: 'split', from: 1 }), 'splits'];
    const members = this.nodes.map(({ id, life, isCutOff, isReplaced }): RingMember => {
      const [up, down] = isReplaced ? (['leaving', 'lost'] as const) : (['present', 'expected'] as const);
      return { id, zone: '', availability: life === 'down' || isCutOff ? down : up };
    });
    const key = `${numberOf(this.table)} ${members.map(({ availability }) => availability)}`;
    const table = placements.get(key) ?? computeTable(this.table, members, 2);
    placements.set(key, table);
    if (table.version > this.table.version)
      yield [
        `the leader places ${JSON.stringify(table.shards[0])}`,
        (world) => world.commit({ kind: 'setTable', table, members: [] }),
      ];
  }

  *reportsOf({ id, life, isCutOff, verification, machine }: Node): Generator<Action> {
    if (life === 'starting' && !isCutOff) yield [`${id} catches up`, (world) => world.catchUp(id)];
    if (!this.isReachable(id)) return;
    for (const task of tasksOf(verification, this.entry))
      yield [`${id}: ${task.type} ${task.node}`, (world) => world.perform(id, task)];
    if (this.gaps.includes(id)) yield [`${id} ends its gap`, (world) => world.endGap(id)];
    if (
      machine !== undefined &&
      mayCompleteHandoff(machine.cluster, 0) &&
      this.entry.inSync.every((to) => this.isReachable(to))
    )
      yield [`${id} hands off`, (world) => world.handOff(id)];
  }

  // ---- The effects

  follower(id: string, to: string): Follower {
    return this.node(id).machine?.followers?.get(to) as Follower;
  }

  store(id: string, samples: number): void {
    const node = this.node(id);
    if ((samples & ~node.disk.samples) === 0) return;
    node.older = node.disk;
    node.disk = { ...node.disk, samples: node.disk.samples | samples };
  }

  write(id: string): void {
    // IDs ascend.
    const bit = 8 >> this.left.writes;
    this.store(id, bit);
    this.step(id, { type: 'write', id: bit, record });
  }

  replicate(id: string, to: string): void {
    const follower = this.follower(id, to);
    this.step(id, { type: 'retry', follower });
    this.step(id, { type: 'turn', follower });
    if (follower.progress.name === 'idle') return;
    const { name, stream } = follower.progress;
    if (name === 'syncing') this.step(id, { type: 'synced', follower, stream, sequence: 0 });
    this.store(to, this.node(id).disk.samples);
    this.learn(to, { type: 'synced' });
    this.step(id, { type: 'stored', follower, stream, throughWrite: follower.lastWrite, throughSequence: 0 });
  }

  handOff(id: string): void {
    const { owner, epoch } = this.entry;
    const machine = this.node(owner).machine as ReplicaState;
    const followers = [...(machine.followers?.values() ?? [])].filter(
      (one) => isAwaited(machine, one) || one.progress.name === 'replicating',
    );
    if (!followers.every(({ node }) => this.isReachable(node))) return;
    for (const to of [owner, ...followers.map(({ node }) => node)])
      this.store(to, this.node(id).disk.samples);
    this.propose({ kind: 'holderDone', shard: 0, epoch, nodeId: id });
  }

  /** From here on the pending handoff makes queries read the node. */
  endGap(id: string): void {
    this.commit({ kind: 'holderFound', nodeId: id, shards: [0] });
    this.gaps = this.gaps.filter((other) => other !== id);
  }

  catchUp(id: string): void {
    const node = this.node(id);
    for (const { shards } of this.tables.slice(node.disk.since - 1))
      this.learn(id, { type: 'formerTable' }, shards[0]);
    if (node.hasLostPower) {
      // A lasting gap covers all earlier writes.
      if (shardsRelyingOn(this.table, id).length > 0) this.acknowledged = 0;
      this.commit({ kind: 'powerLost', nodeId: id });
    }
    Object.assign(node, { life: 'up', hasLostPower: false });
  }

  perform(id: string, { type, node: other }: VerificationTask): void {
    if (type === 'reportLoss') {
      this.commit({ kind: 'shardsDamaged', nodeId: id, shards: [0] });
      this.learn(id, { type: 'lossReported' });
    } else if (type === 'repeatHandoffs')
      this.commit({ kind: 'setTable', table: withNewEpochs(this.table, [0]), members: [] });
    else if (this.left.trustsOnTimeout && !this.isReachable(other)) this.node(id).verification = verified;
    else if (type !== 'compare') {
      this.gaps = [...new Set([...this.gaps, other])].sort();
      this.learn(id, { type: 'gapRecorded', node: other });
    } else if (this.isReachable(other)) {
      const peer = this.node(other);
      const verification = peer.verification.state === 'verified' ? 'verified' : 'unverified';
      const result = comparisonOf(
        { isAhead: true, stamps: stampsOf(peer), verification },
        stampsOf(this.node(id)),
      );
      if (result !== undefined) this.learn(id, { type: 'compared', node: other, result });
    }
  }

  learn(id: string, evidence: Evidence, entry: ShardEntry = this.entry): void {
    this.node(id).verification = verify(this.node(id).verification, id, entry, evidence);
  }

  propose(command: ControlCommand): void {
    if (this.proposals.every((one) => JSON.stringify(one) !== JSON.stringify(command)))
      this.proposals = [...this.proposals, command];
  }

  /** After a split, the model follows the new half. */
  commit(command: ControlCommand): void {
    this.proposals = this.proposals.filter((one) => one !== command);
    // Time passes, so that a join without effect is proposed again.
    const follower =
      command.kind === 'changeInSync' ? this.follower(this.entry.owner, command.nodeId) : undefined;
    if (follower?.joining !== undefined) follower.joining = { ...follower.joining, atMs: -Infinity };
    control.table = this.table;
    control.apply(command);
    const { version, shards } = control.table;
    if (version > this.table.version) this.tables = [...this.tables, { version, shards: shards.slice(-1) }];
  }

  /** Queries here use the newest table, so the waits for those that use an older one end at once. */
  step(id: string, event: Event, monotonicMs = 0): void {
    const node = this.node(id);
    for (const effect of step(node.machine as ReplicaState, event, { monotonicMs, sequence: 0 })) {
      if (effect.type === 'acknowledge') {
        this.acknowledged |= effect.id;
        if (this.entry.inSync.length === 1) node.alone |= effect.id;
      } else if (effect.type === 'after') this.step(id, effect.event);
      else if (effect.type === 'propose') {
        const { follower, joins: isInSync, version } = effect;
        this.propose({
          kind: 'changeInSync',
          nodeId: follower.node,
          isInSync,
          version,
          shards: [0],
          epochs: [follower.epoch],
        });
        this.step(id, { ...effect, type: 'proposed' }, -tableValidMs);
      }
    }
  }

  /** The nodes that reach a leader apply its log. */
  settle(): void {
    // Delaying the proposals of a former epoch any further only multiplies the states.
    for (const command of this.proposals) {
      const epoch = command.kind === 'changeInSync' ? command.epochs[0] : 'epoch' in command && command.epoch;
      if (epoch !== this.entry.epoch) this.commit(command);
    }
    const { table, entry, left } = this;
    for (const node of this.nodes) {
      const { id } = node;
      if (left.lostTails === 0 || left.faults === 0) Object.assign(node, { older: undefined, alone: 0 });
      if (!this.hasQuorum || !this.isReachable(id)) continue;
      for (const { shards } of this.tables.slice((node.machine?.cluster.table ?? table).version - 1))
        this.learn(id, { type: 'table' }, shards[0]);
      const unverified = new Set(isInDoubt(node.verification) ? [0] : []);
      if (node.verification.state === 'verified' && node.disk.since < table.version)
        node.disk = { ...node.disk, since: table.version };
      const { cluster } = node.machine ?? {};
      const gaps = this.gaps.map(
        (one) => ({ cause: 'unverified', fromMs: 0, toMs: 0, nodes: [one] }) as const,
      );
      const knowsGaps = cluster?.gaps?.map(({ nodes }) => nodes).join() === this.gaps.join();
      if (cluster?.table === table && cluster.unverified?.size === unverified.size && knowsGaps) continue;
      const inheritedEpoch = node.machine === undefined ? entry.epoch : undefined;
      node.machine ??= createState(0, id, 0);
      this.step(id, {
        type: 'cluster',
        cluster: { self: id, table, live: [], unverified, gaps },
        inheritedEpoch,
      });
    }
  }
}
