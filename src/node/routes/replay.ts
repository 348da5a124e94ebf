/** Replays rules over stored history. Neither route stores or sends anything. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { replayCall } from '../../actors/index.ts';
import type { ReplaySpec } from '../../alerts/replay/index.ts';
import { type Clock, InputBudget } from '../../lib/base/index.ts';
import { checkYaml } from '../../lib/config/index.ts';
import {
  badParam,
  clientSignal,
  needs,
  Params,
  permitOf,
  sendParts,
  sendResponse,
} from '../../server/api/index.ts';
import { retentionInForce } from '../storage/storage_settings.ts';
import { type NodeApi, withRules } from './node_api.ts';

const rulesBytesMax = 512 * 1024;
const rangeMsDefault = 7 * 86_400_000;

function replayRequest(request: FastifyRequest, clock: Clock) {
  const params = Params.of(request);
  const rules = params.text('rules');
  if (rules === undefined) throw badParam('rules', 'the text of a rule file is required, as a form field');
  if (Buffer.byteLength(rules) > rulesBytesMax)
    throw badParam('rules', `the file is larger than ${rulesBytesMax} bytes; split it`);
  checkYaml(rules, new InputBudget('the rule file'));
  const nowMs = Math.floor(clock.nowMs());
  // Every series is absent in the future, which would fire some alerts and resolve the others.
  const endMs = Math.min(nowMs, params.timeMs('end', nowMs));
  const startMs = params.timeMs('start', endMs - rangeMsDefault);
  if (startMs > endMs || startMs < 0)
    throw badParam('start', 'it must be between 1970 and the end, and not in the future');
  const [file = 'rules', namespace] = [params.text('file'), params.text('namespace')];
  return { rules, file, namespace, startMs, endMs, rule: params.count('rule') };
}

export function replayRoutes(app: FastifyInstance, node: NodeApi): void {
  const replay = (task: ReplaySpec['task'], request: FastifyRequest, reply: FastifyReply) => {
    const params = replayRequest(request, node.clock);
    const { queries, owners, cluster, teamRouting } = withRules(node);
    const { author = {}, ...caller } = permitOf(request);
    const [{ tenantLabel }, { prometheus }] = [owners, node.config()];
    const retention = retentionInForce(prometheus.storage, node.flags, cluster.raft);
    const spec = {
      ...params,
      task,
      author,
      tenantLabel,
      alertmanager: teamRouting.config,
      retention,
      limits: node.settings.limits,
    };
    return queries.read(replayCall, spec, `${task} of ${spec.file}`, clientSignal(request, reply), caller);
  };
  app.post('/rules/preview', needs.ruleViewer, async (request, reply) => {
    await sendResponse(reply, await replay('preview', request, reply));
  });
  // `torchring rules backfill` stores the results through the transfer endpoint.
  app.post('/rules/backfill', needs.ruleViewer, async (request, reply) => {
    const { data } = await replay('backfill', request, reply);
    return sendParts(reply.type('application/octet-stream'), [data]);
  });
}
