/** "What changed?" and "Why is this empty?". Each request runs ordinary queries, and counts as one. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Clock } from '../../../lib/base/index.ts';
import { needs, permitOf } from '../access.ts';
import type { QueryOptions, Reply } from '../backend.ts';
import { badParam, blaming, Params } from '../params.ts';
import { clientSignal, sendResponse } from '../respond.ts';
import { partialResponseOf, rangeOf } from './query_routes.ts';

type Caller = Omit<QueryOptions, 'timeoutMs'>;

export interface ExploreBackend {
  changes(
    task: { selector: string; startMs: number; endMs: number; limit: number },
    caller: Caller,
    signal: AbortSignal,
  ): Promise<Reply>;
  explainEmpty(
    task: { expr: string; startMs: number; endMs: number; stepMs: number; instant: boolean },
    caller: Caller,
    signal: AbortSignal,
  ): Promise<Reply>;
}

const rangeMsDefault = 15 * 60_000;
const limitDefault = 20;

const callerOf = (request: FastifyRequest, params: Params): Caller => ({
  ...permitOf(request),
  ...partialResponseOf(params),
});

export function registerExploreRoutes(app: FastifyInstance, backend: ExploreBackend, clock: Clock): void {
  const route = (
    url: string,
    ask: (params: Params, caller: Caller, signal: AbortSignal) => Promise<Reply>,
  ): void => {
    app.route({
      ...needs.viewer,
      method: ['GET', 'POST'],
      url,
      async handler(request, reply) {
        const params = Params.of(request);
        await sendResponse(reply, await ask(params, callerOf(request, params), clientSignal(request, reply)));
      },
    });
  };
  route('/explore/changes', (params, caller, signal) => {
    const [selector, second] = params.all('match[]');
    if (selector === undefined || second !== undefined)
      throw badParam('match[]', 'one selector is required, such as {job="shop"}');
    const nowMs = Math.floor(clock.nowMs());
    // Cut the range off at the present, or every series would seem to have stopped.
    const endMs = Math.min(nowMs, params.timeMs('end', nowMs));
    const startMs = params.timeMs('start', endMs - rangeMsDefault);
    if (startMs >= endMs || startMs < 0)
      throw badParam('start', 'it must be between 1970 and the end, and not in the future');
    const limit = params.count('limit') || limitDefault;
    return blaming('match[]', backend.changes({ selector, startMs, endMs, limit }, caller, signal));
  });
  route('/explore/empty', (params, caller, signal) => {
    const instant = params.text('start') === undefined;
    const timeMs = params.timeMs('time', Math.floor(clock.nowMs()));
    const range = instant ? { startMs: timeMs, endMs: timeMs, stepMs: 1 } : rangeOf(params);
    const task = { expr: params.text('query') ?? '', ...range, instant };
    return blaming('query', backend.explainEmpty(task, caller, signal));
  });
}
