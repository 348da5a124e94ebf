/** "What changed?" and "Why is this empty?". Each request runs ordinary queries, and counts as one. */
import type { FastifyInstance } from 'fastify';
import { metadataCall } from '../../actors/index.ts';
import type { CallOptions } from '../../lib/calls/index.ts';
import { type ExploreSpec, exploreCall } from '../../query/explore/index.ts';
import {
  badParam,
  blaming,
  clientSignal,
  needs,
  Params,
  partialResponseOf,
  permitOf,
  rangeOf,
  sendResponse,
} from '../../server/api/index.ts';
import { partialResponseFor } from '../backends/partial_response.ts';
import { type NodeApi, started } from './node_api.ts';

const rangeMsDefault = 15 * 60_000;
const limitDefault = 20;

type Task = ExploreSpec['task'];

export function exploreRoutes(app: FastifyInstance, node: NodeApi): void {
  const { clock, flags, settings } = node;
  /** `subject` is the parameter with the selector or the query. */
  const route = (
    url: string,
    subject: string,
    taskOf: (params: Params, options: CallOptions) => Promise<Task>,
  ) =>
    app.route({
      ...needs.viewer,
      method: ['GET', 'POST'],
      url,
      async handler(request, reply) {
        const [params, permit, signal] = [
          Params.of(request),
          permitOf(request),
          clientSignal(request, reply),
        ];
        const { scope, consumer } = permit;
        const partialResponse = partialResponseFor(
          { ...permit, ...partialResponseOf(params) },
          flags.queryPartialResponse,
        );
        const task = await taskOf(params, { signal, scope });
        const spec = { task, scope, consumer, partialResponse, limits: settings.limits };
        const text = `${task.kind}(${params.text(subject) ?? ''})`;
        const response = started(node).queries.read(exploreCall, spec, text, signal, permit);
        await sendResponse(reply, await blaming(subject, response));
      },
    });
  route('/explore/changes', 'match[]', async (params, options) => {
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
    // A metric whose metadata is on an unreachable node is typed by its name and its values.
    const { results } = await started(node).calls.all(metadataCall, {}, options);
    const types = new Map(results.map(({ metric, type }) => [metric, type]));
    return { kind: 'changes', selector, startMs, endMs, limit, types };
  });
  route('/explore/empty', 'query', async (params) => {
    const instant = params.text('start') === undefined;
    const timeMs = params.timeMs('time', Math.floor(clock.nowMs()));
    const range = instant ? { startMs: timeMs, endMs: timeMs, stepMs: 1 } : rangeOf(params);
    return { kind: 'empty', expr: params.text('query') ?? '', ...range, instant };
  });
}
