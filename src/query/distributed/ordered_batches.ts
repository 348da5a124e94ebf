/**
 * Reads a selection of any size from the cluster in label order. A large one is listed page by page, and the samples of
 * each page are fetched for a few neighbouring series at a time. Other nodes keep no state between the requests.
 */
import { inSlices, type ReadBudget } from '../../lib/base/index.ts';
import { type Labels, LabelsIndex, matchersCovering } from '../../lib/model/index.ts';
import { BatchMemory, BatchTooLargeError, batchBytesOf, isMemoryError } from '../../lib/promql/index.ts';
import type { SelectRequest } from '../promql/index.ts';
import type { ReadLimits } from './cluster_storage.ts';
import { findSeries, findStrings, type LookupResult, type SelectedSeries, selectSeries } from './lookup.ts';
import { mergeSeries } from './merge.ts';
import type { LookupRequest } from './payload.ts';
import type { Replicas } from './replicas.ts';

/** The series that pass any of at least one set of matchers. */
type Selection = Pick<LookupRequest, 'anyOf'> & Pick<SelectRequest, 'fromMs' | 'toMs' | 'newestAt'>;

export interface ClusterRead {
  readonly replicas: Replicas;
  readonly limits: ReadLimits;
  readonly budget: ReadBudget;
}

/** Each page takes a pass over the matching series in the index, so pages are as large as memory allows. */
const pageSeriesMax = 1 << 18;
const memoryPerListedSeries = 2048;
const firstBatchSeries = 64;
const batchSeriesMax = 8192;

/** The matching label sets in order. Each page is charged to the budget until the next is taken. */
export async function* seriesPages(
  { replicas, limits, budget }: ClusterRead,
  request: LookupRequest,
): AsyncGenerator<LookupResult<Labels>> {
  const fitting = Math.ceil((limits.memoryMax || Number.POSITIVE_INFINITY) / memoryPerListedSeries);
  const limit = Math.min(fitting, pageSeriesMax);
  let after: Labels | undefined;
  do {
    const memory = new BatchMemory(budget.charge);
    const page = await findSeries(
      replicas,
      { ...request, limit, after },
      { ...budget, charge: memory.charge },
    );
    yield page;
    memory.release();
    after = page.isCut ? page.values.at(-1) : undefined;
  } while (after !== undefined);
}

/** Each batch is charged to the budget until the next is taken. A selection within `wholeBytesMax` is one batch. */
export async function* selectInBatches(
  read: ClusterRead,
  selection: Selection,
  wholeBytesMax: number = batchBytesOf(read.limits.memoryMax),
): AsyncGenerator<SelectedSeries> {
  const bytesMax = batchBytesOf(read.limits.memoryMax);
  const whole = await selectWithin(read, selection, wholeBytesMax);
  if (whole !== undefined) {
    yield whole;
    whole.memory.release();
    return;
  }
  let size = firstBatchSeries;
  for await (const { values, warnings, unreachable = [] } of seriesPages(read, {
    ...selection,
    takesNeighbours: true,
  })) {
    if (warnings.length > 0) yield { series: [], isIncomplete: true, unreachable };
    for (let from = 0; from < values.length;) {
      const wanted = values.slice(from, from + size);
      const narrowed = { ...selection, anyOf: [matchersCovering(wanted)] };
      if (wanted.length === 1) {
        // The series may have been too large only together with others that have more labels.
        const memory = new BatchMemory(read.budget.charge);
        const names = await findStrings(read.replicas, narrowed, undefined, {
          ...read.budget,
          charge: memory.charge,
        });
        memory.release();
        narrowed.anyOf = [matchersCovering(wanted, names.values)];
      }
      const batch = await selectWithin(read, narrowed, wanted.length > 1 ? bytesMax : undefined);
      if (batch === undefined) {
        size = Math.ceil(wanted.length / 4);
        continue;
      }
      const index = new LabelsIndex();
      for (const labels of wanted) index.add(labels);
      yield { ...batch, series: batch.series.filter(({ labels }) => index.indexOf(labels) >= 0) };
      batch.memory.release();
      from += wanted.length;
      if (batch.memory.peakBytes < bytesMax / 4) size = Math.min(size * 2, batchSeriesMax);
    }
  }
}

/** Undefined if the series take more than `bytesMax`. */
async function selectWithin(
  { replicas, limits, budget }: ClusterRead,
  { anyOf, ...range }: Selection,
  bytesMax: number | undefined,
): Promise<(SelectedSeries & { readonly memory: BatchMemory }) | undefined> {
  const memory = new BatchMemory(budget.charge, bytesMax);
  const bounded = bytesMax === undefined ? limits : { ...limits, memoryMax: bytesMax };
  try {
    const found: SelectedSeries[] = [];
    for (const matchers of anyOf) {
      await budget.pace.pauseIfDue();
      found.push(
        await selectSeries(replicas, { ...range, matchers, stepMs: 0 }, bounded, {
          ...budget,
          charge: memory.charge,
        }),
      );
    }
    const series = await inSlices(mergeSeries(found.map((one) => one.series)), budget.pace);
    const unreachable = found.flatMap((one) => one.unreachable ?? []);
    return { series, memory, unreachable, isIncomplete: found.some(({ isIncomplete }) => isIncomplete) };
  } catch (error) {
    memory.release();
    if (bytesMax !== undefined && (error instanceof BatchTooLargeError || isMemoryError(error)))
      return undefined;
    throw error;
  }
}
