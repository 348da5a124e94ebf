/**
 * Checks, while a query reads, that the series of some jobs are in the shards that one placement rule gives them. If no
 * shard objects, no series was split between shards, so evaluating shard by shard was exact.
 */
import { Fold, type Labels, type SeriesColumns } from '../../lib/model/index.ts';
import {
  type JobRule,
  QueryError,
  type SelectRequest,
  type Storage,
  wrappedStorage,
} from '../promql/index.ts';

/** The shard of a series whose job is placed by these labels. */
export type ShardOf = (series: Labels, labels: readonly string[]) => number;

export interface PlacementCheck {
  readonly rules: readonly JobRule[];
  readonly shardOf: ShardOf;
}

/** The times of some samples that another rule has placed. */
export interface Misplaced {
  readonly job: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** The coordinator plans the query again; users never see this error. */
export class MisplacedSeriesError extends QueryError {
  override readonly name = 'MisplacedSeriesError';
  readonly misplaced: Misplaced;

  constructor(misplaced: Misplaced) {
    super('internal', `series of job ${misplaced.job} were placed by another rule`);
    this.misplaced = misplaced;
  }
}

function verify(
  found: SeriesColumns[],
  shard: number,
  { rules, shardOf }: PlacementCheck,
  request: SelectRequest,
): SeriesColumns[] {
  let rule: JobRule | undefined;
  let lastJob: string | undefined;
  let misplaced: { job: string; fromMs: number; toMs: number } | undefined;
  for (const { labels, timestamps, folds, foldRow = 0 } of found) {
    const job = labels.get('job');
    if (job !== lastJob) rule = rules.find((one) => one.job === job);
    lastJob = job;
    if (rule === undefined || (misplaced !== undefined && misplaced.job !== job)) continue;
    const [fromMs, toMs] = [
      timestamps[0] ?? folds?.get(foldRow, Fold.FirstMs) ?? request.fromMs,
      timestamps[timestamps.length - 1] ?? folds?.get(foldRow, Fold.LastMs) ?? request.toMs,
    ];
    const addsNothing = misplaced !== undefined && fromMs >= misplaced.fromMs && toMs <= misplaced.toMs;
    if (addsNothing || shardOf(labels, rule.labels) === shard) continue;
    misplaced = {
      job,
      fromMs: Math.min(fromMs, misplaced?.fromMs ?? fromMs),
      toMs: Math.max(toMs, misplaced?.toMs ?? toMs),
    };
  }
  if (misplaced !== undefined) throw new MisplacedSeriesError(misplaced);
  return found;
}

/** Selecting with the result rejects with MisplacedSeriesError if the check fails. */
export function checkedRequest(request: SelectRequest, check: PlacementCheck | undefined): SelectRequest {
  if (check === undefined) return request;
  return {
    ...request,
    readShard(shard, read) {
      const found = request.readShard?.(shard, read) ?? read();
      return Array.isArray(found)
        ? verify(found, shard, check, request)
        : found.then((series) => verify(series, shard, check, request));
    },
  };
}

export function checkedStorage(storage: Storage, check: PlacementCheck): Storage {
  return wrappedStorage(storage, (inner, request, signal) =>
    inner.select(checkedRequest(request, check), signal),
  );
}
