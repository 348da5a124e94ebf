import type { ReadBudget } from '../../lib/base/index.ts';
import type { PastChangeList } from '../../lib/model/index.ts';
import type { Storage } from '../promql/index.ts';
import type { ExemplarSeries } from './exemplars.ts';
import type { LookupRequest } from './payload.ts';
import type { LabelLists } from './replicas.ts';

/** What an executor needs of the shards it answers for. */
export interface LocalShards extends Storage, LabelLists {
  exemplars(request: LookupRequest, budget: ReadBudget): Promise<readonly ExemplarSeries[]>;
  /** Covers all shards of this thread. */
  readonly pastChanges: PastChangeList;
}
