/**
 * Chooses the worker that decodes each series of a request. It should be the owner of the series' shard, but the choice
 * uses the labels as the client sent them, before relabeling. The chosen worker computes the shard again after
 * decoding, so a wrong choice only costs a second network hop.
 */
import type { ShardTable } from '../../../cluster/index.ts';
import {
  mayChangeLabel,
  mayMergeSeries,
  ownPart,
  type PartChoice,
  type Parts,
  type SentLabels,
  type SentText,
  type WriteRules,
} from '../../../formats/remote/index.ts';
import { SentPlacer } from './sent_placer.ts';

/** Cuts a request into the parts that `choice` assigns its series to. Throws RemoteRequestError. */
export type Cut = (request: Uint8Array, choice: PartChoice) => Parts;

export interface Destination {
  readonly owner: string;
  readonly worker: string;
  /** The shards that the part's series are expected to belong to. */
  readonly shards: number[];
}

/**
 * Whether a request can be cut before it is relabeled. It cannot if relabeling may change `job` or `instance`. Two
 * series from different parts could then get the same labels, and only a decoder that sees both can report that
 * collision.
 */
export const canPlaceAsSent = (sender: WriteRules): boolean =>
  sender.staysAtEntry !== true && !mayChange(sender, 'job') && !mayChange(sender, 'instance');

const mayChange = (sender: WriteRules, name: string): boolean =>
  mayChangeLabel(sender, name) || sender.extraLabels?.some(([extra]) => extra === name) === true;

export class PartPlacement implements PartChoice {
  /** The destination of each part, by the part's index. The part that stays on this worker has no entry. */
  readonly destinations: Map<number, Destination> = new Map();
  readonly #table: ShardTable;
  readonly #placer: SentPlacer;
  readonly #workerOf: (owner: string, shard: number) => string | undefined;
  readonly #mayMerge: boolean;
  /** The index of the part for each shard, or -1 until a series of that shard has been seen. */
  readonly #byShard: Int32Array;
  readonly #byWorker = new Map<string | undefined, number>([[undefined, ownPart]]);

  /** `workerOf` returns the same value for the shards of one worker, and undefined for this worker's. */
  constructor(
    table: ShardTable,
    sender: WriteRules,
    workerOf: (owner: string, shard: number) => string | undefined,
  ) {
    this.#table = table;
    this.#byShard = new Int32Array(table.shards.length).fill(-1);
    this.#placer = new SentPlacer(table, sender);
    this.#workerOf = workerOf;
    this.#mayMerge = mayMergeSeries(sender);
  }

  /** Cutting the same request again gives the same parts, even if the cluster's shard table has changed since. */
  cut(request: Uint8Array, cut: Cut): Parts {
    this.#placer.forgetTarget();
    return cut(request, this);
  }

  ofTarget(job: SentText, instance: SentText): number | undefined {
    const shard = this.#placer.ofTarget(job, instance);
    return shard === undefined ? undefined : this.#partOf(shard);
  }

  ofSeries(labels: SentLabels): number {
    // This series' shard depends on more labels than `job` and `instance`. If relabeling may change those, decode it
    // here.
    return this.#mayMerge ? ownPart : this.#partOf(this.#placer.ofSeries(labels));
  }

  #partOf(shard: number): number {
    const known = this.#byShard[shard] as number;
    return known >= 0 ? known : this.#choosePart(shard);
  }

  #choosePart(shard: number): number {
    const { owner = '' } = this.#table.shards[shard] ?? {};
    const worker = this.#workerOf(owner, shard);
    const part = this.#byWorker.get(worker) ?? this.#byWorker.size;
    if (worker !== undefined && !this.#byWorker.has(worker))
      this.destinations.set(part, { owner, worker, shards: [] });
    this.#byWorker.set(worker, part);
    this.#byShard[shard] = part;
    this.destinations.get(part)?.shards.push(shard);
    return part;
  }
}
