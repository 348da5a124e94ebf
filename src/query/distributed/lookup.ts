/** Series, label names and label values over the whole cluster: sorted, without repeats, cut at a limit. */

import { decodeLabelSets } from '../../formats/series/index.ts';
import { inSlices, type ReadBudget, type SortedPage, type Steps } from '../../lib/base/index.ts';
import { type Labels, type SeriesColumns, seriesPage, textPage } from '../../lib/model/index.ts';
import { BatchMemory, MemoryScope } from '../../lib/promql/index.ts';
import { bytesOfSeries, type SelectRequest } from '../promql/index.ts';
import { ClusterStorage, type ReadLimits } from './cluster_storage.ts';
import { FanOut } from './fan_out.ts';
import { Gaps, type Missing } from './missing.ts';
import { decodeStrings, ExecuteKind, encodeLookup, type LookupRequest } from './payload.ts';
import type { OpenShards, Replicas } from './replicas.ts';

export interface LookupResult<T> extends Missing {
  readonly values: readonly T[];
  /** There were more than the limit. */
  readonly isCut: boolean;
}

/** Requests one extra result to detect truncation. */
function withOneMore(request: LookupRequest): LookupRequest {
  const { limit = 0 } = request;
  return limit > 0 ? { ...request, limit: limit + 1 } : request;
}

function cut<T>(
  values: readonly T[],
  { limit = 0 }: LookupRequest,
): { values: readonly T[]; isCut: boolean } {
  const isCut = limit > 0 && values.length > limit;
  return { values: isCut ? values.slice(0, limit) : values, isCut };
}

export const lookupDeadlineMs = 30_000;

export async function queryAll(
  replicas: Replicas,
  kind: string,
  payload: (tableVersion: number) => Uint8Array,
  signal: AbortSignal,
): Promise<Missing & { payloads: Uint8Array[] }> {
  const gaps = new Gaps();
  const fanOut = new FanOut(replicas, gaps);
  const payloads = await fanOut.underOneTable(signal, [], (attempt) => {
    const { whole, scattered } = attempt.assignment;
    return attempt.ask([...whole, ...scattered], { kind, payload }, signal);
  });
  return { payloads, ...gaps.missing() };
}

interface Lookup<T> {
  readonly kind: string;
  readonly payload: (tableVersion: number) => Uint8Array;
  readonly decode: (payload: Uint8Array, charge: ReadBudget['charge']) => Steps<T[]>;
  readonly findHere: (shards: OpenShards, budget: ReadBudget) => Promise<T[]>;
}

/** Merges the lists of all workers into `page`, one at a time. */
async function gather<T>(
  replicas: Replicas,
  lookup: Lookup<T>,
  page: Pick<SortedPage<T>, 'add' | 'sorted'>,
  budget: ReadBudget,
): Promise<Omit<LookupResult<T>, 'isCut'>> {
  const { signal, pace, charge } = budget;
  const gaps = new Gaps();
  const [payloads, ...lists] = await new FanOut(replicas, gaps).underOneTable(signal, [], (attempt) => {
    const { near, far } = attempt.split([...attempt.assignment.whole, ...attempt.assignment.scattered]);
    const memory = new BatchMemory(charge);
    const findHere = (shards: OpenShards): Promise<T[]> =>
      lookup.findHere(shards, { ...budget, charge: memory.charge });
    const here = near.map((at) => attempt.readNear(at, findHere, signal));
    return Promise.all([attempt.ask(far, lookup, signal), ...here]).finally(() => memory.release());
  });
  const received = payloads.reduce((sum, { length }) => sum + length, 0);
  charge(received);
  for (const list of lists) await inSlices(page.add(list), pace);
  for (const payload of payloads) {
    const memory = new MemoryScope(charge);
    const list = await inSlices(lookup.decode(payload, memory.charge), pace);
    memory.resize(0);
    await inSlices(page.add(list), pace);
  }
  charge(-received);
  return { values: await inSlices(page.sorted(), pace), ...gaps.missing() };
}

export async function findSeries(
  replicas: Replicas,
  request: LookupRequest,
  budget: ReadBudget,
): Promise<LookupResult<Labels>> {
  const asked = withOneMore(request);
  const lookup: Lookup<Labels> = {
    kind: ExecuteKind.Series,
    payload: (tableVersion) => encodeLookup({ tableVersion, deadlineMs: lookupDeadlineMs }, 'series', asked),
    decode: decodeLabelSets,
    findHere: (shards, own) => shards.series(asked, own),
  };
  const { values, ...missing } = await gather(
    replicas,
    lookup,
    seriesPage({ limit: asked.limit, charge: budget.charge }),
    budget,
  );
  return { ...cut(values, request), ...missing };
}

/** Label names, or the values of `label` when it is given. */
export async function findStrings(
  replicas: Replicas,
  request: LookupRequest,
  label: string | undefined,
  budget: ReadBudget,
): Promise<LookupResult<string>> {
  const asked = withOneMore(request);
  const part = label === undefined ? 'labelNames' : 'labelValues';
  const lookup: Lookup<string> = {
    kind: label === undefined ? ExecuteKind.LabelNames : ExecuteKind.LabelValues,
    payload: (tableVersion) =>
      encodeLookup({ tableVersion, deadlineMs: lookupDeadlineMs }, part, asked, label),
    decode: decodeStrings,
    findHere: (shards, own) => shards.labels(label, asked, own),
  };
  const { values, ...missing } = await gather(
    replicas,
    lookup,
    textPage({ limit: asked.limit, charge: budget.charge }),
    budget,
  );
  return { ...cut(values, request), ...missing };
}

export interface SelectedSeries extends Pick<Missing, 'unreachable'> {
  readonly series: readonly SeriesColumns[];
  readonly isIncomplete: boolean;
}

/** Raw series of all nodes, merged. `limits` apply in the other workers. The result stays charged to the budget. */
export async function selectSeries(
  replicas: Replicas,
  request: SelectRequest,
  limits: ReadLimits,
  { signal, pace, charge }: ReadBudget,
): Promise<SelectedSeries & Pick<Gaps, 'isUnsettled'>> {
  const gaps = new Gaps();
  const storage = new ClusterStorage(new FanOut(replicas, gaps), limits);
  const memory = new MemoryScope(charge);
  const series = await storage.select({ ...request, charge: memory.charge, pace }, signal);
  memory.resize(bytesOfSeries(series));
  const { warnings, ...missing } = gaps.missing();
  return { series, ...missing, isIncomplete: warnings.length > 0, isUnsettled: gaps.isUnsettled };
}
