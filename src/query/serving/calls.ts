/** The calls that read samples. */

import type { Clock } from '../../lib/base/index.ts';
import { type CallHandlers, type LocalCall, localCall } from '../../lib/calls/index.ts';
import { assertQueryAllowed } from './blocked_queries.ts';
import type { Lookups } from './lookups.ts';
import type { LookupSpec, QuerySpec, ResponseMessage } from './messages.ts';
import type { Queries } from './queries.ts';

export const queryCall: LocalCall<QuerySpec, ResponseMessage> = localCall('query');
export const lookupCall: LocalCall<LookupSpec, ResponseMessage> = localCall('lookup');

export interface ReadParts {
  readonly calls: CallHandlers;
  /** Waits until the worker has reported its data losses and applied all known deletions. */
  readonly whenServing: <T>(read: () => Promise<T>) => Promise<T>;
  readonly queries: Queries;
  readonly lookups: Lookups;
  readonly clock: Clock;
}

export function handleRead<Spec>(
  { calls, whenServing }: ReadParts,
  call: LocalCall<Spec, ResponseMessage>,
  read: (spec: Spec, signal: AbortSignal) => Promise<ResponseMessage>,
): void {
  calls.handle(
    call,
    (spec, { signal }) => whenServing(() => read(spec, signal)),
    ({ data }) => [data.buffer],
  );
}

export function handleQueryCalls(parts: ReadParts): void {
  handleRead(parts, queryCall, async (spec, signal) => {
    if (spec.blocked !== undefined) assertQueryAllowed(spec, parts.queries);
    return parts.queries.answer(spec, signal);
  });
  handleRead(parts, lookupCall, (spec, signal) => parts.lookups.answer(spec, signal));
}
