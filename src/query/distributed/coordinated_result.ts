import type { QueryResult } from '../promql/index.ts';
import type { NodeCall } from './node_calls.ts';

export interface CoordinatedResult extends QueryResult {
  /** True when recent data may be missing, so that a rule must not use the result. */
  readonly isUnsettled: boolean;
  readonly explain?: string;
  readonly nodes?: readonly NodeCall[];
}
