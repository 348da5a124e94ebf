/** Series, label names and label values over the whole cluster: sorted, without repeats, cut at a limit. */
import { compareBytes, type Labels, type Matcher, type SeriesColumns } from '../../lib/model/index.ts';
import {
  bytesOfSeries,
  decodeLabelSets,
  MemoryLimitError,
  queryMemory,
  type SelectRequest,
} from '../promql/index.ts';
import { ClusterStorage, type ReadLimits } from './cluster_storage.ts';
import { FanOut } from './fan_out.ts';
import { Gaps } from './missing.ts';
import { decodeStrings, ExecuteKind, encodeLookup, type LookupRequest } from './payload.ts';
import type { OpenShards, Replicas } from './replicas.ts';

export interface LookupResult<T> {
  readonly values: readonly T[];
  readonly warnings: readonly string[];
  /** There were more than the limit. */
  readonly isCut: boolean;
}

/** One more than wanted tells whether there are more. */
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
): Promise<{ payloads: Uint8Array[]; warnings: string[] }> {
  const gaps = new Gaps();
  const fanOut = new FanOut(replicas, gaps);
  const payloads = await fanOut.underOneTable(signal, [], (attempt) => {
    const { whole, scattered } = attempt.assignment;
    return attempt.ask([...whole, ...scattered], { kind, payload }, signal);
  });
  return { payloads, warnings: gaps.warnings() };
}

export async function findSeries(
  replicas: Replicas,
  request: LookupRequest,
  signal: AbortSignal,
): Promise<LookupResult<Labels>> {
  const payload = (tableVersion: number): Uint8Array =>
    encodeLookup({ tableVersion, deadlineMs: lookupDeadlineMs }, 'series', withOneMore(request));
  const { payloads, warnings } = await queryAll(replicas, ExecuteKind.Series, payload, signal);
  const byKey = new Map<string, Labels>();
  for (const labels of payloads.flatMap(decodeLabelSets)) byKey.set(labels.key(), labels);
  const sorted = [...byKey.values()].sort((a, b) => a.compare(b));
  return { ...cut(sorted, request), warnings };
}

/** Raw series of all nodes, merged. May also reject with MemoryLimitError. */
export async function selectSeries(
  replicas: Replicas,
  request: SelectRequest,
  limits: ReadLimits,
  signal: AbortSignal,
): Promise<{ readonly series: readonly SeriesColumns[]; readonly isIncomplete: boolean }> {
  const gaps = new Gaps();
  const storage = new ClusterStorage(new FanOut(replicas, gaps), limits);
  const { memoryMax = 0 } = limits;
  const charge = queryMemory(memoryMax || Number.POSITIVE_INFINITY);
  const series = await storage.select({ ...request, charge }, signal);
  if (memoryMax > 0 && bytesOfSeries(series) > memoryMax) throw new MemoryLimitError(memoryMax);
  return { series, isIncomplete: gaps.warnings().length > 0 };
}

/** Label names, or the values of `label` when it is given. */
export async function findStrings(
  replicas: Replicas,
  request: LookupRequest,
  label: string | undefined,
  signal: AbortSignal,
): Promise<LookupResult<string>> {
  const { values, warnings } = await findDistinct(replicas, request, label, signal);
  return { ...cut([...values].sort(compareBytes), request), warnings };
}

/** The same in no order, and not cut at the limit. */
export async function findDistinct(
  replicas: Replicas,
  request: LookupRequest,
  label: string | undefined,
  signal: AbortSignal,
): Promise<{ readonly values: ReadonlySet<string>; readonly warnings: readonly string[] }> {
  const kind = label === undefined ? 'labelNames' : 'labelValues';
  const payload = (tableVersion: number): Uint8Array =>
    encodeLookup({ tableVersion, deadlineMs: lookupDeadlineMs }, kind, withOneMore(request), label);
  const executeKind = label === undefined ? ExecuteKind.LabelNames : ExecuteKind.LabelValues;
  const { anyOf, fromMs, toMs, limit = 0 } = withOneMore(request);
  const findHere = (shards: OpenShards, matchers: readonly Matcher[]): Promise<string[]> =>
    label === undefined
      ? shards.labelNames(matchers, fromMs, toMs, limit)
      : shards.labelValues(label, matchers, fromMs, toMs, limit);
  const gaps = new Gaps();
  const lists = await new FanOut(replicas, gaps).underOneTable(signal, [], async (attempt) => {
    const { near, far } = attempt.split([...attempt.assignment.whole, ...attempt.assignment.scattered]);
    const readHere = async (): Promise<(readonly string[])[]> => {
      const found: (readonly string[])[] = [];
      for (const at of near)
        for (const matchers of anyOf.length === 0 ? [[]] : anyOf)
          found.push(await attempt.readNear(at, (shards) => findHere(shards, matchers), signal));
      return found;
    };
    const [payloads, here] = await Promise.all([
      attempt.ask(far, { kind: executeKind, payload }, signal),
      readHere(),
    ]);
    return [...payloads.map(decodeStrings), ...here];
  });
  const values = new Set<string>();
  for (const list of lists) for (const value of list) values.add(value);
  return { values, warnings: gaps.warnings() };
}
