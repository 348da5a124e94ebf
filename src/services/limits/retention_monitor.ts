/**
 * Polls every node for the data that its retention has kept, and tells this node's workers where replicas
 * differ.
 */
import type { LocalWorkers } from '../../actors/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { type NodeClock, type Problem, repeat, type Timer } from '../../lib/base/index.ts';
import { type RetentionReport, unevenRetention } from '../../storage/shards/index.ts';
import { shorteningProblems } from './agreed_retention.ts';

interface Deps {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly workers: LocalWorkers;
  readonly clock: NodeClock;
  readonly peers: () => readonly string[];
  readonly read: (nodeId: string) => Promise<readonly RetentionReport[]>;
}

const intervalMinMs = 10_000;
/** Keeps the request rate constant in large clusters. */
const intervalPerPeerMs = 1_000;

export class RetentionMonitor {
  readonly #deps: Deps;
  readonly #reports = new Map<string, readonly RetentionReport[]>();
  /** The start time of the process that each report came from. */
  readonly #reportedBy = new Map<string, number | undefined>();
  readonly #pending = new Set<string>();
  #timer: Timer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  start(): void {
    const { clock, peers } = this.#deps;
    const pauseMs = (): number => Math.max(intervalMinMs, peers().length * intervalPerPeerMs);
    this.#timer = repeat(clock, pauseMs, () => this.#poll(() => true));
    this.#poll(() => true);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Polls the peers that have joined or restarted. Polling all would cost N² requests for each change of one member. */
  followMembers(): void {
    const { cluster } = this.#deps;
    this.#poll((id) => id === cluster.nodeId || this.#reportedBy.get(id) !== this.#startOf(id));
  }

  problems(): Problem[] {
    const { cluster, clock } = this.#deps;
    // Only the live node with the lowest ID reports this, because the status merges the problems of all nodes.
    if (this.#deps.peers().some((id) => id < cluster.nodeId)) return [];
    const shards = [...this.#reports.values()].flat().flatMap(({ oldestMs }) => oldestMs);
    const oldestMs = shards.reduce((min, [, timeMs]) => Math.min(min, timeMs), Number.POSITIVE_INFINITY);
    return shorteningProblems(cluster.raft, oldestMs, clock.nowMs());
  }

  #startOf(nodeId: string): number | undefined {
    return this.#deps.cluster.members.get(nodeId)?.meta.startedAtMs;
  }

  #poll(isDue: (nodeId: string) => boolean): void {
    const { cluster, peers, read } = this.#deps;
    const nodeIds = [cluster.nodeId, ...peers()];
    const polls = nodeIds
      .filter((nodeId) => isDue(nodeId) && !this.#pending.has(nodeId))
      .map(async (nodeId) => {
        const startedAtMs = this.#startOf(nodeId);
        this.#pending.add(nodeId);
        this.#reports.set(nodeId, await read(nodeId).finally(() => this.#pending.delete(nodeId)));
        this.#reportedBy.set(nodeId, startedAtMs);
      });
    for (const nodeId of this.#reports.keys()) {
      if (nodeIds.includes(nodeId)) continue;
      this.#reports.delete(nodeId);
      this.#reportedBy.delete(nodeId);
    }
    // The last report of a node that does not respond stays valid.
    void Promise.allSettled(polls).then(() => this.publish());
  }

  publish(): void {
    const { cluster, workers, clock } = this.#deps;
    const table = cluster.shards.table();
    const own = this.#reports.get(cluster.nodeId) ?? [];
    // A witness has no stores, so it uses the reports of its peers.
    const evidence = own.length > 0 ? own : [...this.#reports.values()].flat();
    clock.confirmedUpToMs = Math.max(...evidence.map(({ confirmedMs }) => confirmedMs));
    const nodeBytes = own.reduce((sum, { bytes }) => sum + bytes, 0);
    const uneven = table === undefined ? [] : unevenRetention(table, this.#reports, clock.nowMs());
    for (const worker of workers.running) worker.tell({ type: 'retention', uneven, nodeBytes });
  }
}
