/** Lists SLOs, and reads, saves and deletes the stored ones as Sloth files. */
import type { FastifyInstance } from 'fastify';
import {
  authorOf,
  badParam,
  clientSignal,
  expectedVersion,
  needs,
  noteChange,
  Params,
  permitOf,
  sendData,
  sendResponse,
  sendText,
  toYaml,
  yamlBodyText,
} from '../../server/api/index.ts';
import { listSlos } from '../backends/slo_list.ts';
import { acceptDocuments } from './document_bodies.ts';
import { type NodeApi, replyOf, withRules } from './node_api.ts';

type ById = { Params: { namespace: string; id: string } };

/** An SLO is parsed on the control thread. */
const bytesMax = 128 * 1024;
const catchUpDeadlineMs = 1_000;

export function sloRoutes(api: FastifyInstance, node: NodeApi): void {
  api.get('/slos', needs.viewer, async (request, reply) => {
    const isCurrent = await withRules(node).cluster.raft.catchUp(catchUpDeadlineMs);
    const slos = await listSlos(node, permitOf(request), clientSignal(request, reply));
    const warnings = isCurrent
      ? []
      : ['this node cannot reach the leader, so recent changes to SLOs may be missing'];
    await sendResponse(reply, replyOf({ slos }, warnings));
  });
  api.register(async (stored) => registerStored(stored, node));
}

function registerStored(api: FastifyInstance, node: NodeApi): void {
  acceptDocuments(api, {
    bytesMax,
    tooLarge: `the SLO file is larger than ${bytesMax >> 10} KiB`,
    refusal: node.flags.webEnableRulesApi
      ? undefined
      : 'the rules API is disabled; start the node with --web.enable-rules-api',
  });
  api.get<ById>('/slos/:namespace/:id', needs.ruleViewer, async (request, reply) => {
    const { namespace, id } = request.params;
    const { source, version } = await withRules(node).ruleEditor.getSlo(authorOf(request), namespace, id);
    reply.header('etag', `"${version}"`);
    if (request.headers.accept !== 'application/yaml') return sendData(reply, source);
    return sendText(reply, toYaml(source), 'application/yaml');
  });
  api.post<ById>('/slos/:namespace', needs.editor('save_slo'), async (request, reply) => {
    const { namespace } = request.params;
    // The header alone is ignored without tenants, as in the rules API.
    const { tenant } = authorOf(request);
    if ((Params.of(request).text('tenant') ?? tenant) !== tenant)
      throw badParam(
        'tenant',
        'it must be that of X-Scope-OrgID, and the policy file needs a tenants section',
      );
    const { ids, warnings } = await withRules(node).ruleEditor.saveSlos(
      authorOf(request),
      namespace,
      yamlBodyText(request),
      expectedVersion(request),
    );
    noteChange(request, { namespace, slo: ids.join() });
    await sendResponse(reply, replyOf({ ids }, warnings));
  });
  api.delete<ById>('/slos/:namespace/:id', needs.editor('delete_slo'), async (request, reply) => {
    const { namespace, id } = request.params;
    noteChange(request, { namespace, slo: id });
    await withRules(node).ruleEditor.deleteSlo(authorOf(request), namespace, id, expectedVersion(request));
    return sendData(reply, { id });
  });
}
