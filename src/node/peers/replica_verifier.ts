/** Gathers the evidence that this node's replicas are complete after a start. src/cluster/ring/verification.ts judges it. */
import type { LocalWorkers } from '../../actors/index.ts';
import {
  type ClusterParts,
  changeGaps,
  type Evidence,
  isLiving,
  type ShardSet,
  type ShardTable,
  splitCount,
  type VerificationTask,
  withNewEpochs,
} from '../../cluster/index.ts';
import { type Clock, delay, errorText, type Logger, type Problem, pause } from '../../lib/base/index.ts';
import { withGap } from '../../lib/model/index.ts';
import { compareStampsCall } from '../../storage/replication/index.ts';
import { type ClusterState, tableValidMs } from '../../storage/shards/index.ts';

/** The comparisons usually take milliseconds. Serving only after them spares a warning, and scrapes by an owner that is behind. */
const graceMs = 1_000;
const retryMs = { atFirst: 20, later: 250 } as const;

interface Parts {
  readonly cluster: ClusterParts<
    'events' | 'members' | 'nodeId' | 'problems' | 'raft' | 'shards' | 'verification'
  >;
  readonly workers: Pick<LocalWorkers, 'each'>;
  /** Called when the workers need a new cluster state. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

type Task = VerificationTask & { readonly shards: ShardSet };

export class ReplicaVerifier {
  readonly #parts: Parts;
  readonly #stopped = new AbortController();
  readonly #running = new Set<string>();
  #isInGrace = true;
  /** When the first committed table arrived. What the replicas may lack was acknowledged before. */
  #beganMs: number | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Returns a function that stops it. */
  start(): () => void {
    const { cluster, clock } = this.#parts;
    const onTable = (): void => {
      if (this.#beganMs !== undefined || cluster.shards.committed === undefined) return;
      this.#beganMs = clock.nowMs();
      // Hooks run while Raft applies entries, which must finish first.
      queueMicrotask(() => void this.#run());
    };
    const stops = [cluster.events.subscribe({ onTable }), cluster.problems.watch(() => this.#problems())];
    return () => {
      this.#stopped.abort();
      for (const stop of stops) stop();
    };
  }

  stateFor(table: ShardTable): Pick<ClusterState, 'unverified' | 'isComparing'> {
    const { replicas } = this.#parts.cluster.verification;
    return replicas.isDone
      ? {}
      : { unverified: new Set(replicas.unverifiedIn(table)), isComparing: this.#isInGrace };
  }

  async #run(): Promise<void> {
    const { cluster, clock, onChange } = this.#parts;
    const [{ verification }, { signal }] = [cluster, this.#stopped];
    const graceEndMs = clock.monotonicMs() + graceMs;
    const isQuick = ({ type, node }: Task): boolean =>
      node === '' || (type === 'compare' && isLiving(cluster.members.get(node)?.state ?? 'dead'));
    while (!verification.replicas.isDone && !signal.aborted) {
      if (
        this.#isInGrace &&
        (clock.monotonicMs() >= graceEndMs || !verification.replicas.tasks().some(isQuick))
      ) {
        this.#isInGrace = false;
        // Only now, because a comparison also finds stores that were restored without the Raft log.
        if (verification.isCleanStop) verification.replicas.learn({ type: 'cleanStop' });
        onChange();
      }
      for (const task of verification.replicas.tasks())
        if (isQuick(task) || !this.#isInGrace) this.#begin(task);
      await pause(clock, this.#isInGrace ? retryMs.atFirst : retryMs.later, signal);
    }
    if (!signal.aborted) await verification.clear();
  }

  #begin(task: Task): void {
    const { cluster, log } = this.#parts;
    const [key, table] = [`${task.type} ${task.node}`, cluster.shards.committed];
    if (table === undefined || this.#running.has(key)) return;
    this.#running.add(key);
    void this.#perform(task, table)
      .catch((error: unknown) =>
        log.debug({ task: key, err: errorText(error) }, 'Failed to verify replicas; retrying'),
      )
      .finally(() => this.#running.delete(key));
  }

  async #perform(task: Task, table: ShardTable): Promise<void> {
    const { cluster, workers, log } = this.#parts;
    const { type, node, shards } = task;
    const own = { shards: shards.numbers, splits: splitCount(table) };
    if (type === 'compare') {
      const compared = workers.each(compareStampsCall, { ...own, node }).map(async (results) => {
        for (const [result, numbers] of await results)
          this.#learn({ type: 'compared', node, result }, { ...shards, numbers });
      });
      await Promise.allSettled(compared);
    } else if (type === 'reportLoss') {
      await cluster.raft.propose({ kind: 'shardsDamaged', nodeId: cluster.nodeId, ...own });
      log.info(
        { shards: own.shards.length },
        'Other replicas have samples that this node lacks; leaving their in-sync sets',
      );
      this.#learn({ type: 'lossReported' }, shards);
    } else if (type === 'repeatHandoffs')
      await cluster.raft.propose({
        kind: 'setTable',
        table: withNewEpochs(table, shards.numbers),
        members: [],
      });
    else await this.#recordGap(task, table);
  }

  async #recordGap({ type, node, shards }: Task, table: ShardTable): Promise<void> {
    const { cluster, clock } = this.#parts;
    const nodes = type === 'recordGap' ? [node] : [];
    const gap = { cause: 'unverified', fromMs: 0, toMs: this.#beganMs ?? 0, nodes, shards } as const;
    const command = changeGaps(cluster.raft.keyed('feature').entries(), (gaps) => withGap(gaps, gap));
    const [shard = 0] = shards.numbers;
    // A node that reports a new disk meanwhile raises the epoch. It must not get to end the gap.
    const fence = { shard, epoch: table.shards[shard]?.epoch ?? 0 };
    if (command !== undefined) await cluster.raft.propose({ ...command, fence });
    if (cluster.shards.committed?.shards[shard]?.epoch !== fence.epoch) return;
    // Until then another node may start a query without knowing of the gap.
    await delay(clock, tableValidMs, this.#stopped.signal);
    this.#learn({ type: 'gapRecorded', node }, shards);
  }

  #learn(evidence: Evidence, shards: ShardSet): void {
    if (this.#stopped.signal.aborted) return;
    this.#parts.cluster.verification.replicas.learn(evidence, shards);
    this.#parts.onChange();
  }

  #problems(): Problem[] {
    const { replicas } = this.#parts.cluster.verification;
    const waiting =
      this.#isInGrace || replicas.isDone ? [] : replicas.tasks().filter(({ type }) => type === 'compare');
    return waiting.map(({ node, shards }) => ({
      code: 'replica_unverified',
      severity: 'warning',
      message: `${shards.numbers.length} of this node's replicas have not been compared with ${node} since the start`,
    }));
  }
}
