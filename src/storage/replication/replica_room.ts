/** Decides whether a node has the memory for another replica. Otherwise the loss of one node would exhaust all the others. */
import type { MemoryUse, Problem } from '../../lib/base/index.ts';
import type { ClusterView } from '../shards/index.ts';

/** New replicas may fill the memory up to this share, which leaves room for their queries and their new series. */
const shareMax = 0.75;
/** What a node takes without data, and what a replica is assumed to take until the node has one. */
const idleBytes = 150 * 2 ** 20;
const unknownReplicaBytes = 100 * 2 ** 20;

/** The share of the limit that would be in use with `growth` times more data. */
const shareWith = ({ share, limitBytes }: MemoryUse, growth: number): number =>
  share + Math.max(0, share - idleBytes / limitBytes) * growth;

/** A warning if this node could not take its part of a lost node's replicas. `nodes` counts those with data. */
export function headroomProblems(use: MemoryUse, nodes: number, copies: number): Problem[] {
  if (nodes <= copies || shareWith(use, 1 / (nodes - 1)) <= shareMax) return [];
  const message = `The node uses ${Math.round(use.share * 100)}% of its memory limit, so it could not take its part of the replicas of a lost node`;
  return [{ code: 'memory_headroom_low', severity: 'warning', message }];
}

export class ReplicaRoom {
  readonly #view: Pick<ClusterView, 'table' | 'self'>;
  readonly #use: MemoryUse;
  readonly #workers: number;
  /** By shard: whether its new replica was accepted. */
  readonly #asked = new Map<number, boolean>();

  constructor(view: Pick<ClusterView, 'table' | 'self'>, use: MemoryUse, workers: number) {
    this.#view = view;
    this.#use = use;
    this.#workers = workers;
  }

  /** For a shard of which this worker has nothing yet. */
  accepts(shard: number): boolean {
    const { table, self } = this.#view;
    if (table.shards[shard]?.inSync.includes(self) || this.#asked.get(shard) === true) return true;
    const complete = table.shards.filter(({ inSync }) => inSync.includes(self)).length;
    // The other workers are probably receiving as many.
    const underWay = this.#count(true) * this.#workers;
    const { share, limitBytes } = this.#use;
    const expected =
      complete > 0
        ? shareWith(this.#use, (underWay + 1) / complete)
        : share + (underWay * unknownReplicaBytes) / limitBytes;
    this.#asked.set(shard, expected <= shareMax);
    return expected <= shareMax;
  }

  /** While replicas are arriving, a refusal only means that the next must wait. */
  problems(): Problem[] {
    const refused = this.#count(false);
    if (refused === 0 || this.#count(true) > 0) return [];
    const message = `The node has no memory for ${refused} of the replicas that are assigned to it, so it has not taken them`;
    return [{ code: 'replicas_refused', severity: 'error', message }];
  }

  #count(isAccepted: boolean): number {
    const { table, self } = this.#view;
    for (const shard of this.#asked.keys()) {
      const entry = table.shards[shard];
      if (!entry?.replicas.includes(self) || entry.inSync.includes(self)) this.#asked.delete(shard);
    }
    return [...this.#asked.values()].filter((one) => one === isAccepted).length;
  }
}
