/**
 * Chooses the worker that decodes each series of a request: the owner of its shard, as far as the labels as sent can tell.
 * That worker places the decoded series again, so a wrong choice costs a second hop, and nothing else.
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

/** Throws RemoteRequestError. */
export type Cut = (request: Uint8Array, choice: PartChoice) => Parts;

export interface Destination {
  readonly owner: string;
  readonly worker: string;
  /** Those that the part's series are expected in. */
  readonly shards: number[];
}

/** Relabeling that can merge series must see all of them in one decoder, or their collisions would go unreported. */
export const canPlaceAsSent = (sender: WriteRules): boolean =>
  !mayChangeLabel(sender, 'job') && !mayChangeLabel(sender, 'instance');

export class PartPlacement implements PartChoice {
  /** By part. The own part has none. */
  readonly destinations: Map<number, Destination> = new Map();
  readonly #table: ShardTable;
  readonly #placer: SentPlacer;
  readonly #workerOf: (owner: string, shard: number) => string | undefined;
  readonly #mayMerge: boolean;
  /** -1 until the shard has a series. */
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

  /** Cutting the same request again gives the same parts, whatever has become of the table. */
  cut(request: Uint8Array, cut: Cut): Parts {
    this.#placer.forgetTarget();
    return cut(request, this);
  }

  ofTarget(job: SentText, instance: SentText): number | undefined {
    const shard = this.#placer.ofTarget(job, instance);
    return shard === undefined ? undefined : this.#partOf(shard);
  }

  ofSeries(labels: SentLabels): number {
    // Relabeling may change the labels that place this series.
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
