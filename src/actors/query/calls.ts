/** The calls about the queries that a node runs. */

import {
  type Calls,
  type ControlCall,
  controlCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import type { CallerUse } from './caller_usage.ts';
import type { QueryActivityReport } from './query_activity.ts';
import type { QueryService } from './query_service.ts';
import type { RunningQuery } from './running_queries.ts';

export type Callers = { readonly users: readonly CallerUse[]; readonly running: readonly RunningQuery[] };

export const callersCall: ControlCall<void, Callers> = controlCall('callers');
export const cancelQueryCall: ControlCall<
  { queryId: string },
  { canceled?: Pick<RunningQuery, 'query' | 'user'> | undefined }
> = controlCall('cancelQuery');
/** The control thread reports the queries of the API, and each worker those of its rules. */
export const activityCall: WorkerCall<void, QueryActivityReport> = workerCall('queries');

export function handleActivityCalls(calls: Calls, queries: QueryService, node: string): void {
  calls.handle(callersCall, () => ({
    users: queries.usage.report(),
    running: queries.cancelable.list(node),
  }));
  calls.handle(cancelQueryCall, ({ queryId }) => ({ canceled: queries.cancelable.cancel(queryId) }));
  calls.handleBeforeWorkers(activityCall, () => [queries.activity.report(node)]);
}
