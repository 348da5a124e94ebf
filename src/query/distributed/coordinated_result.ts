import type { QueryResult } from '../promql/index.ts';
import type { NodeCall } from './node_calls.ts';

export interface CoordinatedResult extends QueryResult {
  /** True when recent data may be missing, so that a rule must not use the result. */
  readonly isUnsettled: boolean;
  /** Some data is missing, however old it is. Reliable for instant queries only. */
  readonly isIncomplete?: boolean;
  readonly explain?: string;
  readonly nodes?: readonly NodeCall[];
}
