/** The schedule of faults: what breaks when is drawn from the seed. */

import { encodeCommand } from '../../src/cluster/control/commands.ts';
import { quorumOf } from '../../src/cluster/raft/progress.ts';
import { RaftLog } from '../../src/cluster/raft/raft_log.ts';
import type { Entry } from '../../src/cluster/raft/types.ts';
import { shuffle } from '../../src/lib/base/index.ts';
import type { FaultKind } from './options.ts';
import type { SimCluster } from './sim_cluster.ts';
import type { SimDisk } from './sim_disk.ts';
import type { SimNode } from './sim_node.ts';

/**
 * A lost voter is replaced within this. A change of voters takes effect before it is committed, so losing a disk
 * during one may lose the quorum, even if most of the previous voters still have theirs.
 */
const replaceMs = 15_000;

export class Nemesis {
  readonly #cluster: SimCluster;
  readonly #faults: Readonly<Record<FaultKind, () => void>> = {
    crash: () => this.#crash(this.#anyNode()),
    crashLeader: () => this.#crash(this.#leader()),
    crashAll: () => this.#crashAll(),
    split: () => this.#split(false),
    oneWayPartition: () => this.#split(true),
    bridge: () => this.#bridge(),
    isolateLeader: () => this.#isolate(this.#leader()),
    slowNetwork: () => this.#slowNetwork(this.#anyNode()),
    slowDisk: () => this.#slowDisk(this.#anyNode()),
    pause: () => this.#pause(this.#anyNode()),
    pauseLeader: () => this.#pause(this.#leader()),
    wipe: () => this.#wipe(this.#anyNode()),
    transfer: () => this.#transfer(this.#leader(), this.#anyNode()),
    resign: () => this.#resign(this.#leader(), this.#anyNode()),
    loneEntries: () => {
      this.#loneEntries = 2;
    },
  };
  #active = true;
  /** So many leaders more die as soon as their first entry is on their own disk, and nowhere else. */
  #loneEntries = 0;
  #replacedMs = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  start(): void {
    if (this.#cluster.options.partitionAtBootstrap) this.#split(false);
    this.#next();
  }

  /**
   * A node wrote entries. Logs that end in different terms, each alone, are how figure 3.7 of the dissertation begins: the next
   * leader must not count what it finds as agreed on.
   */
  afterEntries(node: SimNode, entries: readonly Entry[]): void {
    const isFirst = node.group?.role === 'leader' && entries.at(-1)?.term === node.group.term;
    if (!this.#active || this.#loneEntries === 0 || !isFirst) return;
    this.#loneEntries--;
    this.#crash(node);
  }

  /** A node wrote its term or vote. */
  afterVote(node: SimNode): void {
    this.#maybeCrash(node, this.#cluster.options.crashAfterVoteProbability, 20);
  }

  /** A node began to lead. */
  afterElection(node: SimNode): void {
    this.#maybeCrash(node, this.#cluster.options.crashAfterElectionProbability, 300);
  }

  #maybeCrash(node: SimNode, probability: number, withinMs: number): void {
    const { queue, random } = this.#cluster;
    if (!this.#active || random.next() >= probability) return;
    queue.after(random.next() * withinMs, () => {
      if (this.#active) this.#crash(node);
    });
  }

  /** Nothing breaks any more, everything is repaired. */
  stop(): void {
    this.#active = false;
    this.#cluster.network.calm();
    for (const node of this.#cluster.nodes) {
      node.pause(0);
      node.slowDiskMs = undefined;
      node.start();
    }
  }

  #next(): void {
    const { queue, random, options, network } = this.#cluster;
    queue.after(random.next() * 2 * options.faultEveryMs, () => {
      if (!this.#active) return;
      this.#next();
      // Without healing now and then a run would soon stand still.
      const fault = options.faults[random.below(Math.ceil(options.faults.length * 1.4))];
      if (fault !== undefined) this.#faults[fault]();
      else {
        network.heal();
        this.#cluster.note('the network is whole');
      }
    });
  }

  #anyNode(): SimNode {
    const { random, nodes } = this.#cluster;
    return nodes[random.below(nodes.length)] as SimNode;
  }

  #leader(): SimNode {
    return this.#cluster.nodes.find(({ group }) => group?.role === 'leader') ?? this.#anyNode();
  }

  #crash(node: SimNode): void {
    if (!node.running) return;
    node.crash();
    this.#cluster.note(`${node.id} crashes`);
    this.#startLater(node);
  }

  #crashAll(): void {
    for (const node of this.#cluster.nodes) this.#crash(node);
  }

  #startLater(node: SimNode): void {
    const { queue, random } = this.#cluster;
    // Some come back before the messages have arrived that were on their way to them.
    const downMs = [10, 200, 12_000][random.below(3)] as number;
    queue.after(random.next() * downMs, () => {
      if (!node.running) this.#cluster.note(`${node.id} starts again`);
      node.start();
      if (this.#active) this.#cluster.network.repeatVoteRequests(node.host);
    });
  }

  #wipe(node: SimNode): void {
    const { nowMs } = this.#cluster.queue;
    if (nowMs < this.#replacedMs || !this.#canLoseDisk(node)) return;
    this.#replacedMs = nowMs + replaceMs;
    const { id } = node;
    node.crash();
    node.wipe();
    this.#cluster.note(`${id} loses its disk and becomes ${node.id}`);
    this.#startLater(node);
  }

  /** Only once all other nodes know the group, and while one of them could be elected without this disk. */
  #canLoseDisk(node: SimNode): boolean {
    const others = this.#cluster.nodes.filter((other) => other !== node);
    if (others.some(({ disk }) => disk.bootstrap?.group === undefined)) return false;
    if (!this.#canLoseUnderWay(node, others)) return false;
    return others.some(({ disk }) => {
      const { voters } = new RaftLog(disk.load(), disk.bootstrap?.group?.voters ?? []).config;
      const isVoter = (other: SimNode): boolean => voters.includes(other.disk.bootstrap?.selfId ?? '');
      if (!voters.includes(disk.bootstrap?.selfId ?? '')) return false;
      const votes = others.filter((other) => isVoter(other) && disk.isUpToDateWith(other.disk)).length;
      return votes >= quorumOf(voters.length) || (voters.length === 2 && this.#canInherit(disk, node));
    });
  }

  /**
   * While the leader removes or replaces a voter that is down, all remaining voters may be needed, and no such group
   * survives another lost disk. A change counts from when it is in the leader's log, persisted or not.
   */
  #canLoseUnderWay(node: SimNode, others: readonly SimNode[]): boolean {
    return this.#cluster.nodes.every(({ group }) => {
      const voters = group?.role === 'leader' ? (group.raft?.log.config.voters ?? []) : [];
      const left = others.filter(({ disk }) => voters.includes(disk.bootstrap?.selfId ?? '')).length;
      return (
        voters.length === 0 || left >= quorumOf(voters.length) || this.#canInherit(others[0]?.disk, node)
      );
    });
  }

  /** The survivor of two voters continues with the other's new Raft ID, if it has the whole log. */
  #canInherit(disk: SimDisk | undefined, node: SimNode): boolean {
    const { nodes, options } = this.#cluster;
    return nodes.length === 2 && options.wipedKeepsId && disk?.isUpToDateWith(node.disk) === true;
  }

  /** No fault, but a moment at which two nodes could believe to lead. */
  #transfer(from: SimNode, to: SimNode): void {
    if (from.group?.transfer(to.id) === true) this.#cluster.note(`${from.id} hands over to ${to.id}`);
  }

  /** The node resigns, and may change its mind or die before its vote is removed. */
  #resign(leader: SimNode, node: SimNode): void {
    const command = encodeCommand({ kind: 'resign', nodeId: node.id });
    if (leader.propose(command) !== undefined) this.#cluster.note(`${node.id} wants to go without its vote`);
  }

  #shuffled(): number[] {
    const { nodes, random } = this.#cluster;
    return shuffle(
      nodes.map(({ host }) => host),
      random,
    );
  }

  #split(oneWay: boolean): void {
    const { random, network } = this.#cluster;
    const hosts = this.#shuffled();
    const size = 1 + random.below(hosts.length - 1);
    const [one, other] = [hosts.slice(0, size), hosts.slice(size)];
    if (random.below(2) === 0) network.heal();
    network.partition(one, other, oneWay);
    this.#cluster.note(
      `${names(one)} ${oneWay ? "can't reach" : 'and'} ${names(other)}${oneWay ? '' : ' are split'}`,
    );
  }

  /** Two halves that see each other only through one node. */
  #bridge(): void {
    const hosts = this.#shuffled();
    const bridge = hosts.pop() as number;
    const half = hosts.length >> 1;
    this.#cluster.network.heal();
    this.#cluster.network.partition(hosts.slice(0, half), hosts.slice(half), false);
    this.#cluster.note(
      `${names([bridge])} alone sees both ${names(hosts.slice(0, half))} and ${names(hosts.slice(half))}`,
    );
  }

  #isolate(node: SimNode): void {
    const others = this.#shuffled().filter((host) => host !== node.host);
    this.#cluster.network.partition([node.host], others, false);
    this.#cluster.note(`${node.id} is cut off`);
  }

  #slowNetwork(node: SimNode): void {
    const extraMs = this.#cluster.random.below(2_000);
    this.#cluster.network.slow(node.host, extraMs);
    this.#cluster.note(`messages from and to ${node.id} take ${extraMs} ms more`);
  }

  #slowDisk(node: SimNode): void {
    node.slowDiskMs = node.slowDiskMs === undefined ? this.#cluster.random.below(3_000) : undefined;
    this.#cluster.note(
      `writes of ${node.id} take up to ${node.slowDiskMs ?? this.#cluster.options.persistMaxMs} ms`,
    );
  }

  #pause(node: SimNode): void {
    const { queue, random } = this.#cluster;
    const pauseMs = random.below(8_000);
    node.pause(queue.nowMs + pauseMs);
    this.#cluster.note(`${node.id} stands still for ${pauseMs} ms`);
  }
}

const names = (hosts: readonly number[]): string => hosts.map((host) => `n${host + 1}`).join(',');
