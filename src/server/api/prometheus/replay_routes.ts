/** Replays rules over stored history. Neither route stores or sends anything. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Clock } from '../../../lib/base/index.ts';
import { needs, permitOf } from '../access.ts';
import { badParam, Params } from '../params.ts';
import { clientSignal, sendResponse } from '../respond.ts';
import type { ReplayRequest, RulesBackend } from '../rules_backend.ts';

const rulesBytesMax = 512 * 1024;
const rangeMsDefault = 7 * 86_400_000;

function replayRequest(task: ReplayRequest['task'], request: FastifyRequest, clock: Clock): ReplayRequest {
  const params = Params.of(request);
  const rules = params.text('rules');
  if (rules === undefined) throw badParam('rules', 'the text of a rule file is required, as a form field');
  if (Buffer.byteLength(rules) > rulesBytesMax)
    throw badParam('rules', `the file is larger than ${rulesBytesMax} bytes; split it`);
  const nowMs = Math.floor(clock.nowMs());
  // Every series is absent in the future, which would fire some alerts and resolve the others.
  const endMs = Math.min(nowMs, params.timeMs('end', nowMs));
  const startMs = params.timeMs('start', endMs - rangeMsDefault);
  if (startMs > endMs || startMs < 0)
    throw badParam('start', 'it must be between 1970 and the end, and not in the future');
  const [file = 'rules', namespace] = [params.text('file'), params.text('namespace')];
  return { task, rules, file, namespace, startMs, endMs, rule: params.count('rule') };
}

export function registerReplayRoutes(app: FastifyInstance, backend: RulesBackend, clock: Clock): void {
  const replay = (task: ReplayRequest['task'], ...[request, reply]: Parameters<typeof clientSignal>) =>
    backend.replay(replayRequest(task, request, clock), permitOf(request), clientSignal(request, reply));
  app.post('/rules/preview', needs.ruleViewer, async (request, reply) => {
    await sendResponse(reply, await replay('preview', request, reply));
  });
  // `torchring rules backfill` stores the results through the transfer endpoint.
  app.post('/rules/backfill', needs.ruleViewer, async (request, reply) => {
    const { data } = await replay('backfill', request, reply);
    return reply.type('application/octet-stream').send(data);
  });
}
