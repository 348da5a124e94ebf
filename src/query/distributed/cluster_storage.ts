/**
 * The cluster as a PromQL storage that merges raw series from all nodes. Expressions that cannot be pushed down read
 * through it.
 */

import { Column, decodeSeriesInSteps } from '../../formats/series/index.ts';
import { inSlices } from '../../lib/base/index.ts';
import type { PartsPlan, SeriesColumns, ShardsAt } from '../../lib/model/index.ts';
import { BatchTooLargeError, batchBytesOf, isMemoryError } from '../../lib/promql/index.ts';
import { type EngineLimits, MemoryLimitError, type SelectRequest, type Storage } from '../promql/index.ts';
import type { Attempt, FanOut } from './fan_out.ts';
import { mergeSeries } from './merge.ts';
import { ExecuteKind, encodeSelect } from './payload.ts';
import type { LiesWhole } from './placement_periods.ts';

/** A query's read limits. Without `memoryMax`, or with 0, bytes are unlimited. */
export type ReadLimits = Pick<EngineLimits, 'timeoutMs' | 'memoryMax' | 'isEssential'>;

const textOf = ({ matchers }: SelectRequest): string => `{${matchers.join()}}`;

/** A node with only some samples of a series can neither detect histogram resets nor fold its window. */
const forJoining = (request: SelectRequest): SelectRequest => ({
  ...request,
  unneeded: (request.unneeded ?? 0) & ~Column.buckets,
  fold: undefined,
});

/** Reads raw series of some nodes' shards under one table. */
export class ReplicasStorage implements Storage {
  readonly #attempt: Attempt;
  readonly #sets: readonly ShardsAt[];
  readonly #limits: ReadLimits;

  constructor(attempt: Attempt, sets: readonly ShardsAt[], limits: ReadLimits) {
    this.#attempt = attempt;
    this.#sets = sets;
    this.#limits = limits;
  }

  async select(request: SelectRequest, signal: AbortSignal): Promise<readonly SeriesColumns[]> {
    const { timeoutMs, memoryMax = 0, isEssential } = this.#limits;
    const tellsShards = this.#attempt.calls !== undefined;
    const asked = this.#attempt.assignment.scattered.length === 0 ? request : forJoining(request);
    const payload = (tableVersion: number): Uint8Array =>
      encodeSelect({ tableVersion, deadlineMs: timeoutMs, tellsShards }, asked, memoryMax, isEssential);
    const send = { kind: ExecuteKind.Select, payload, text: textOf(request) };
    const responses = await Promise.all(
      this.#sets.map((at) => {
        const { near, far } = this.#attempt.split([at]);
        const own = Promise.all(near.map((here) => this.#attempt.selectNear(here, asked, signal)));
        return Promise.all([own, this.#attempt.ask(far, send, signal)]);
      }),
    );
    const payloads = responses.flatMap(([, far]) => far);
    // Each node enforced the limit only on its own part.
    const bytes = payloads.reduce((sum, { length }) => sum + length, 0);
    request.charge?.(bytes);
    if (memoryMax > 0 && bytes > memoryMax) throw new MemoryLimitError(memoryMax);
    const lists: (readonly SeriesColumns[])[] = [];
    for (const [own, far] of responses) {
      lists.push(...own);
      for (const payload of far) {
        request.charge?.(-payload.length);
        lists.push(await inSlices(decodeSeriesInSteps(payload, request.charge), request.pace));
      }
    }
    return inSlices(mergeSeries(lists, request.newestAt), request.pace);
  }

  /**
   * This thread's whole shards in small groups, then the moving shards. Each part checks that the table is unchanged.
   */
  parts(plan: PartsPlan): readonly Storage[] {
    const { scattered } = this.#attempt.assignment;
    const { whole = [], moving = [] } = Object.groupBy(this.#sets, (at) =>
      scattered.includes(at) ? 'moving' : 'whole',
    );
    const parts = this.#attempt.partsNear(whole, plan, false);
    if (moving.length === 0 || (parts.length === 0 && whole.length > 0)) return parts;
    return [...parts, this.#movingPart(moving)];
  }

  #movingPart(sets: readonly ShardsAt[]): Storage {
    const shards = [...new Set(sets.flatMap((at) => at.shards))];
    const isDivisible = shards.length > 1;
    const limits = isDivisible
      ? { ...this.#limits, memoryMax: batchBytesOf(this.#limits.memoryMax) }
      : this.#limits;
    const storage = new ReplicasStorage(this.#attempt, sets, limits);
    const fail = (error: unknown): never => {
      throw isDivisible && isMemoryError(error) ? new BatchTooLargeError() : error;
    };
    const ofShard = (shard: number): Storage =>
      this.#movingPart(
        sets.filter((at) => at.shards.includes(shard)).map((at) => ({ ...at, shards: [shard] })),
      );
    return {
      // Merging needs sorted series, which a request with `memory` does not get.
      select: ({ memory: _, ...request }, signal) => storage.select(request, signal).catch(fail),
      split: async () => (isDivisible ? shards.map(ofShard) : []),
    };
  }
}

/** Reads everything, each selection under the newest table. */
export class ClusterStorage implements Storage {
  readonly #fanOut: FanOut;
  readonly #limits: ReadLimits;
  readonly #liesWhole: LiesWhole;

  /** Only selections for which `liesWhole` is true are split into parts; by default none. */
  constructor(fanOut: FanOut, limits: ReadLimits, liesWhole: LiesWhole = () => false) {
    this.#fanOut = fanOut;
    this.#limits = limits;
    this.#liesWhole = liesWhole;
  }

  select(request: SelectRequest, signal: AbortSignal): Promise<readonly SeriesColumns[]> {
    const asked = this.#liesWhole(request.matchers) ? request : forJoining(request);
    return this.#fanOut.underOneTable(signal, [request.matchers], async (attempt) => {
      const { whole, scattered } = attempt.assignment;
      const sets = [...whole, ...scattered];
      const series = await new ReplicasStorage(attempt, sets, this.#limits).select(asked, signal);
      attempt.tellNear(sets, textOf(request));
      return series;
    });
  }

  parts(plan: PartsPlan): readonly Storage[] {
    return plan.selections.every((matchers) => this.#liesWhole(matchers)) ? this.#fanOut.parts(plan) : [];
  }
}
