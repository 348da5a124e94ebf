/** A virtual cluster put together: time, the network, targets and nodes. */

import type { NodeRole, ShardEntry, ShardTable } from '../../../../src/cluster/index.ts';
import { delay } from '../../../../src/lib/base/index.ts';
import { type FloatHistogram, gapId, type KnownGap, type Labels } from '../../../../src/lib/model/index.ts';
import { VirtualBucket } from './bucket.ts';
import { Causes } from './causes.ts';
import type { VirtualConfig } from './config.ts';
import { VirtualNetwork } from './network.ts';
import { type NodeParts, type NodeShape, VirtualNode } from './node.ts';
import { VirtualStreams } from './streams.ts';
import { scrapeIntervalMs, VirtualTargets } from './targets.ts';
import { VirtualTransports } from './transport.ts';
import { type Pace, World } from './world.ts';

export interface ClusterShape extends NodeShape {
  readonly seed: number;
  /** The number of nodes with data. */
  readonly nodes: number;
  readonly shards: number;
  readonly copies: number;
  readonly replaceAfterMs?: number;
  /** Default false. */
  readonly hasWitness?: boolean;
  /** Default none. */
  readonly targets?: number;
  readonly scrapeIntervalMs?: number;
  /** Default: drawn from the seed. */
  readonly pace?: Pace;
  /** The bucket's contents, to share them with another cluster. */
  readonly objects?: Map<string, Uint8Array>;
}

const untilMs = 300_000;
const lookMs = 250;
/** Anti-entropy runs five minutes after each quarter of an hour, and repairs within a minute. */
const comparedMs = 25 * 60_000;

export class VirtualCluster {
  readonly world: World;
  readonly network: VirtualNetwork;
  readonly bucket: VirtualBucket;
  readonly targets: VirtualTargets;
  readonly nodes: VirtualNode[] = [];
  /** The actions, the nodes' log lines and the changes of the table. */
  readonly trace: string[] = [];
  /** The checks that failed. */
  readonly faults: string[] = [];
  readonly causes: Causes;
  /** The shards, by their original numbers, whose last replica a fault has destroyed. */
  readonly destroyed: Set<number> = new Set();
  /** Likewise those that a node had alone between a power cut or damage and its report. It cannot prove that it has not served them. */
  readonly inDoubt: Set<number> = new Set();
  /** Likewise those whose handoff waited for a node with a lost disk. The table does not say whether another node has the same samples. */
  readonly awaitedLostDisk: Set<number> = new Set();
  readonly shape: ClusterShape;
  readonly #watchers = new Set<(line: string) => void>();
  readonly #parts: NodeParts;
  /** The newest committed table that any node has used. */
  table: ShardTable = { version: 0, shards: [] };
  /** Every gap that was ever committed, by ID. */
  readonly gaps: Map<string, KnownGap> = new Map();
  /** Counts the tables that have given a shard a new replica. */
  placements = 0;
  #forkedUntilMs = -1;
  #apartMs = 0;
  #reloaded: VirtualConfig = {};

  constructor(shape: ClusterShape) {
    this.shape = shape;
    const world = new World(shape.seed, shape.pace);
    this.world = world;
    this.causes = new Causes(world.clock);
    this.bucket = new VirtualBucket(world, shape.objects);
    this.network = new VirtualNetwork(world);
    this.targets = new VirtualTargets(shape.targets ?? 0, shape.scrapeIntervalMs ?? scrapeIntervalMs, {
      isConnected: () => this.connectedForMs > scrapeIntervalMs,
      fault: (text) => this.fault(text),
    });
    const [transports, lines] = [new VirtualTransports(this.network), new VirtualStreams(this.network)];
    // Every fourth seed blocks the worker ports, so that scenarios also run through the control threads.
    lines.isBlocked = shape.seed % 4 === 3;
    // Supervision would hide a violated invariant by restarting the actor.
    const log = (line: string): void =>
      line.includes('invariant violated') ? this.fault(line) : this.note(line);
    this.#parts = {
      world,
      transports,
      lines,
      targets: this.targets,
      bucket: this.bucket,
      log,
      onTable: (table) => this.#saw(table),
      onGap: (gap) => {
        if (!this.gaps.has(gapId(gap))) this.note(`gap ${gapId(gap)} ${JSON.stringify(gap)}`);
        this.gaps.set(gapId(gap), gap);
      },
    };
  }

  get withData(): readonly VirtualNode[] {
    return this.nodes.filter(({ isWitness }) => !isWitness);
  }

  /** For how long all running nodes have been able to reach each other and a quorum. */
  get connectedForMs(): number {
    return this.world.clock.monotonicMs() - this.#apartMs;
  }

  node(id: string): VirtualNode {
    const node = this.nodes.find((one) => one.id === id);
    if (node === undefined) throw new Error(`there is no ${id}`);
    return node;
  }

  note(line: string): void {
    this.trace.push(`${(this.world.clock.monotonicMs() / 1000).toFixed(3)} ${line}`);
    for (const watcher of this.#watchers) watcher(line);
  }

  /** Calls `run` at each such line of the trace, until the returned function is called. */
  watch(pattern: RegExp, run: () => void): () => void {
    const watcher = (line: string): void => void (pattern.test(line) && run());
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  /** Call when the node loses its disk although it may be the last replica of some shards. */
  noteDestroyed(id: string): void {
    for (const [shard, { inSync, holders }] of this.table.shards.entries())
      if (inSync.join() === id || holders.includes(id)) this.destroyed.add(shard % this.shape.shards);
    this.#forkedUntilMs = Number.POSITIVE_INFINITY;
  }

  fault(text: string): void {
    this.note(`FAULT ${text}`);
    this.faults.push(text);
  }

  async start(): Promise<void> {
    for (let i = 0; i < this.shape.nodes; i++) this.add('node');
    if (this.shape.hasWitness === true) this.add('witness');
    this.#watchConnection();
    await Promise.all(this.nodes.map((node) => node.start()));
    await this.whole();
  }

  /** Adds a node without starting it. */
  add(role: NodeRole): VirtualNode {
    const { nodes, hasWitness, shards, copies, replaceAfterMs } = this.shape;
    const expect = hasWitness === true ? nodes + 1 : nodes;
    const addressOf = (index: number): string => `10.0.0.${index + 1}:7946`;
    const listenAddress = addressOf(this.nodes.length);
    const options = {
      nodeId: `node-${this.nodes.length + 1}`,
      role,
      listenAddress,
      expect,
      shards,
      copies,
      clusterName: 'c',
      secret: '',
      zone: '',
      version: '0',
      configHash: '',
      dataPath: '',
      httpAddress: '',
      alertmanagerAddress: '',
      ...(replaceAfterMs !== undefined && { replaceAfterMs }),
      join: Array.from({ length: expect }, (_, i) => addressOf(i)).filter((seed) => seed !== listenAddress),
    };
    const node = new VirtualNode(options, { ...this.shape, ...this.#reloaded }, this.#parts);
    this.nodes.push(node);
    return node;
  }

  /** Doubles the shards through any node that can, whatever state the cluster is in. */
  async splitShards(): Promise<void> {
    const from = this.table.shards.length;
    this.note(`====== split ${from} shards`);
    await this.until('the split is committed', async () => {
      const proposed = this.world.oneOf(this.nodes).cluster?.raft.propose({ kind: 'split', from });
      await Promise.race([proposed?.catch(() => undefined), this.pause(1_000)]);
      return this.table.shards.length > from;
    });
  }

  /** Changes the files of all nodes, also of those that are down or join later. */
  async reload(changes: VirtualConfig): Promise<void> {
    this.#reloaded = { ...this.#reloaded, ...changes };
    await Promise.all(this.nodes.map((node) => node.offer(changes)));
    await Promise.all(this.nodes.map((node) => node.settle()));
  }

  /**
   * Whether a shard may have had two owners since then, or one that was not in sync. That lasts until the cluster is
   * found whole.
   */
  wasForkedSince(sinceMs: number): boolean {
    return this.#forkedUntilMs >= sinceMs || this.withData.some((node) => node.wasFrozenSince(sinceMs));
  }

  pause(ms: number): Promise<void> {
    return delay(this.world.clock, ms);
  }

  /** Rejects if the condition is not met in time, or a check fails meanwhile. */
  async until(
    what: string,
    isSo: () => boolean | Promise<boolean>,
    withinMs: number = untilMs,
  ): Promise<void> {
    const endMs = this.world.clock.monotonicMs() + withinMs;
    while (this.faults.length === 0 && !(await isSo())) {
      if (this.world.clock.monotonicMs() > endMs) this.fault(`not within ${withinMs} ms: ${what}`);
      await this.pause(lookMs);
    }
    if (this.faults.length > 0) throw new Error(this.faults[0]);
  }

  /**
   * Waits until every node is up, the voters are complete, every node uses the newest table and has no unlisted data,
   * and every shard is fully replicated. One more node may then be lost.
   */
  async whole(): Promise<void> {
    await this.until('every shard has its copies', () => {
      const copies = Math.min(this.shape.copies, this.withData.length);
      const hasReplicas = ({ replicas, inSync, holders }: ShardEntry): boolean =>
        inSync.length === copies && holders.length === 0 && replicas.every((id) => inSync.includes(id));
      const { length } = this.nodes;
      const voters = this.nodes.filter(({ id, cluster }) => cluster?.members.get(id)?.meta.voter === true);
      return (
        voters.length >= (length >= 5 ? 5 : Math.min(length, 3)) &&
        this.nodes.every((node) => this.#isSettled(node)) &&
        this.table.shards.every(hasReplicas)
      );
    });
    const nowMs = this.world.clock.monotonicMs();
    this.#forkedUntilMs = Math.min(this.#forkedUntilMs, nowMs);
  }

  /**
   * Waits until all replicas of each shard have the same samples up to now. The default `withinMs` leaves
   * time for anti-entropy.
   */
  async converged(withinMs: number = comparedMs, isCompared?: (labels: Labels) => boolean): Promise<void> {
    const nowMs = this.world.clock.nowMs();
    for (let pauseMs = lookMs; this.faults.length === 0; pauseMs = Math.min(pauseMs * 2, 60_000)) {
      await this.pause(pauseMs);
      await this.whole();
      const shard = await this.differingShard(nowMs, isCompared);
      if (shard === undefined) return;
      if (this.world.clock.nowMs() > nowMs + withinMs) this.fault(`the replicas of S${shard} differ`);
    }
    throw new Error(this.faults[0]);
  }

  /** The first shard whose replicas differ up to that time. */
  async differingShard(
    toMs: number,
    isCompared: (labels: Labels) => boolean = () => true,
  ): Promise<number | undefined> {
    for (const [shard, { inSync }] of this.table.shards.entries()) {
      const copies = await Promise.all(inSync.map((id) => this.node(id).copyOf(shard, toMs)));
      const texts = copies.map((copy) =>
        copy
          .filter(({ labels }) => isCompared(labels))
          .map(
            (one) =>
              `${one.labels} ${one.timestamps} ${one.values} ${one.histograms?.toArray().map(contentOf) ?? ''}`,
          ),
      );
      const differing = texts.flatMap((own, i) =>
        own
          .filter((text) => !texts.every((all) => all.includes(text)))
          .map((text) => `${inSync[i]} has ${text}`),
      );
      for (const line of differing) this.note(`S${shard} differs: ${line}`);
      if (differing.length > 0) return shard;
    }
    return undefined;
  }

  #isSettled({ cluster, threads }: VirtualNode): boolean {
    if (threads.some(({ hasEnded }) => hasEnded)) return false;
    if (cluster?.shards.table()?.version !== this.table.version || cluster.raft.lacksQuorum) return false;
    const settled = cluster.members
      .all()
      .filter((one) => one.state === 'alive' && !cluster.members.hasUnlistedData(one));
    return settled.length === this.nodes.length;
  }

  #watchConnection(): void {
    const { clock } = this.world;
    const isApart = this.nodes.some(
      ({ isPaused, cluster }) => isPaused || cluster?.raft.lacksQuorum === true,
    );
    const isStalled = this.causes.has(/^(stall(?!Disk)|crashWorker|sicken)/, clock.monotonicMs());
    if (isApart || isStalled || !this.network.isWhole) this.#apartMs = clock.monotonicMs();
    if (this.withData.some((node) => node.wasFrozenSince(clock.monotonicMs() - lookMs)))
      this.#forkedUntilMs = Number.POSITIVE_INFINITY;
    clock.after(lookMs, () => this.#watchConnection());
  }

  #saw(table: ShardTable): void {
    if (table.version <= this.table.version) return;
    const before = this.table.shards.map(describe);
    for (const [shard, text] of table.shards.map(describe).entries())
      if (text !== before[shard]) this.note(`table ${table.version} S${shard} ${text}`);
    for (const [shard, { owner }] of table.shards.entries())
      if (owner !== (this.table.shards[shard]?.owner ?? owner))
        this.targets.noteNewOwner(shard, table.shards.length);
    if (table.shards.some(({ owner }, shard) => this.table.shards[shard]?.inSync.includes(owner) === false))
      this.#forkedUntilMs = Number.POSITIVE_INFINITY;
    // A worker reports its damage only after the control thread has caught up.
    const owesReport = ({ owesLossReport, disk }: VirtualNode, shard: number): boolean =>
      owesLossReport || disk.losses.some((loss) => loss.shard === shard && loss.state === 'detected');
    for (const [shard, { inSync }] of table.shards.entries())
      if (this.nodes.some((node) => inSync.join() === node.id && owesReport(node, shard)))
        this.inDoubt.add(shard % this.shape.shards);
    for (const [shard, { holders }] of table.shards.entries())
      if (this.nodes.some(({ id, owesDiskReport }) => owesDiskReport && holders.includes(id)))
        this.awaitedLostDisk.add(shard % this.shape.shards);
    const isPlaced = ({ replicas }: ShardEntry, shard: number): boolean =>
      replicas.some(
        (id) => this.table.shards[shard % this.table.shards.length]?.replicas.includes(id) !== true,
      );
    if (table.shards.some(isPlaced)) this.placements++;
    this.table = table;
  }
}

const contentOf = (histogram: FloatHistogram | null): string =>
  histogram === null ? '' : `${histogram.count}/${histogram.sum}/${histogram.positiveBuckets}`;

function describe({ owner, epoch, replicas, inSync, holders, lastLeave }: ShardEntry): string {
  const short = (nodes: readonly string[]): string => nodes.map((node) => node.replace('node-', '')).join('');
  return `owner ${short([owner])} e${epoch} replicas ${short(replicas)} inSync ${short(inSync)} holders ${short(holders)} left ${lastLeave ?? 0}`;
}
