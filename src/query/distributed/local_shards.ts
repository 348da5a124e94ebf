import type { Labels, Matcher, PastChangeList } from '../../lib/model/index.ts';
import type { Storage } from '../promql/index.ts';
import type { ExemplarSeries } from './exemplars.ts';
import type { LabelLists } from './replicas.ts';

/** What an executor needs of the shards it answers for. */
export interface LocalShards extends Storage, LabelLists {
  /** The first `limit` in order at most; 0: all. */
  series(matchers: readonly Matcher[], fromMs: number, toMs: number, limit: number): Promise<Labels[]>;
  exemplars(
    anyOf: readonly (readonly Matcher[])[],
    fromMs: number,
    toMs: number,
  ): Promise<readonly ExemplarSeries[]>;
  /** Covers all shards of this thread. */
  readonly pastChanges: PastChangeList;
}
