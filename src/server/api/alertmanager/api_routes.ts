/** The routes of /api/v2. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { CodedError, errorText } from '../../../lib/base/index.ts';
import { AnchoredRegex, alertRepetitionsMax, quoteGo } from '../../../lib/model/index.ts';
import { needs, permitOf } from '../access.ts';
import { queuedAs } from '../admission.ts';
import type { AlertmanagerBackend, AlertsQuery, NotificationsQuery } from '../backend.ts';
import { expectedVersion } from '../documents.ts';
import { parseLabelsParam } from '../labels_param.ts';
import { badParam, Params } from '../params.ts';
import { alertsBody, silenceBody } from './body.ts';
import { silencesMatching, withPermit } from './permitted.ts';
import { SchemaError, sendValue } from './respond.ts';
import { noteSilence } from './silence_audit.ts';

const trueWords: ReadonlySet<string> = new Set([
  '1',
  'checked',
  'enabled',
  'ok',
  'on',
  'selected',
  't',
  'true',
  'y',
  'yes',
]);

/** Whether the response includes alerts or silences of that kind; true by default. */
function isWanted(params: Params, name: string): boolean {
  const text = params.text(name);
  return text === undefined || trueWords.has(text.toLowerCase());
}

function alertsQuery(request: FastifyRequest): AlertsQuery {
  const params = Params.of(request);
  const receiver = params.text('receiver');
  if (receiver !== undefined) checkReceiver(receiver);
  return {
    active: isWanted(params, 'active'),
    silenced: isWanted(params, 'silenced'),
    inhibited: isWanted(params, 'inhibited'),
    unprocessed: isWanted(params, 'unprocessed'),
    muted: isWanted(params, 'muted'),
    filter: params.all('filter'),
    receiverMatchers: params.all('receiver_matchers'),
    ...(receiver === undefined ? {} : { receiver }),
  };
}

function notificationsQuery(request: FastifyRequest): NotificationsQuery {
  const params = Params.of(request);
  const [receiver, outcome] = [params.text('receiver'), params.text('outcome')];
  if (receiver !== undefined) checkReceiver(receiver);
  if (outcome !== undefined && !['delivered', 'failed', 'not_sent'].includes(outcome)) {
    throw badParam('outcome', 'must be "delivered", "failed" or "not_sent"');
  }
  const limit = (params.count('limit') ?? 100) || Number.POSITIVE_INFINITY;
  return {
    receiver,
    outcome,
    fingerprint: params.text('fingerprint'),
    sinceMs: params.timeMs('since', 0),
    limit,
  };
}

function wantedSilences(silences: unknown, params: Params): unknown {
  const unwanted = ['active', 'pending', 'expired'].filter((state) => !isWanted(params, state));
  const inState = (silences as { status: { state: string } }[]).filter(({ status }) =>
    unwanted.every((state) => state !== status.state),
  );
  const labels = params.text('alert_labels');
  return labels === undefined ? inState : silencesMatching(inState, parseLabelsParam(labels));
}

function checkReceiver(pattern: string): void {
  try {
    AnchoredRegex.withBudget(alertRepetitionsMax, () => AnchoredRegex.compile(pattern));
  } catch (cause) {
    throw new CodedError('bad_receiver', `failed to parse receiver param: ${errorText(cause)}`, { cause });
  }
}

const uuid = /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i;

function silenceId(request: FastifyRequest): string {
  const { id } = request.params as { id: string };
  if (!uuid.test(id))
    throw new SchemaError(422, 601, `silenceID in path must be of type uuid: ${quoteGo(id)}`);
  return id;
}

/** Alertmanager responds with an empty body when the silence ID is in the path. */
async function unlessNotFound(reply: FastifyReply, act: () => Promise<FastifyReply>): Promise<FastifyReply> {
  try {
    return await act();
  } catch (error) {
    if (error instanceof CodedError && error.code === 'silence_not_found') return reply.code(404).send();
    throw error;
  }
}

/**
 * Alertmanager's API v2, which has no Prometheus envelope: 400 with the reason as a JSON string for an invalid body
 * or filter, and 404 without a body for an unknown silence.
 */
export function registerApiRoutes(app: FastifyInstance, all: AlertmanagerBackend): void {
  const backend = (request: FastifyRequest, version?: string) => withPermit(all, permitOf(request), version);
  // The responses have no field for warnings.
  const catchUp = async (reply: FastifyReply, copy: 'silences' | 'notifications'): Promise<void> => {
    const params = Params.of(reply.request);
    const isAsked = params.text('partial_response') !== undefined;
    const allowsPartial = isAsked ? params.flag('partial_response') : !permitOf(reply.request).refusesPartial;
    await all.catchUp(copy).catch((error: unknown) => {
      if (!allowsPartial || !(error instanceof CodedError) || error.code !== 'unavailable') throw error;
      reply.header('warning', `110 - ${JSON.stringify(error.message)}`);
    });
  };
  app.get('/status', needs.viewer, async (request, reply) =>
    sendValue(reply, await backend(request).status()),
  );
  app.get('/receivers', needs.fullViewer, async (request, reply) =>
    sendValue(reply, await all.receivers(Params.of(request).all('receiver_matchers'))),
  );
  app.get('/alerts', needs.viewer, async (request, reply) =>
    sendValue(reply, await backend(request).alerts(alertsQuery(request))),
  );
  app.get('/alerts/groups', needs.viewer, async (request, reply) =>
    sendValue(reply, await backend(request).alertGroups(alertsQuery(request))),
  );
  app.get('/alerts/delivery', needs.viewer, async (request, reply) => {
    const fingerprint = Params.of(request).text('fingerprint');
    const query = { ...alertsQuery(request), ...(fingerprint === undefined ? {} : { fingerprint }) };
    return sendValue(reply, await backend(request).alertDelivery(query));
  });
  app.get('/notifications', needs.viewer, async (request, reply) => {
    const query = notificationsQuery(request);
    await catchUp(reply, 'notifications');
    return sendValue(reply, await backend(request).notifications(query));
  });
  app.post('/alerts', queuedAs('alerts', needs.writer), async (request, reply) => {
    await backend(request).postAlerts(alertsBody(request));
    return reply.send();
  });
  app.post('/alerts/canary', needs.writer, async (request, reply) => {
    await backend(request).postCanaryAlerts(alertsBody(request));
    return reply.send();
  });
  app.get('/silences', needs.viewer, async (request, reply) => {
    const params = Params.of(request);
    await catchUp(reply, 'silences');
    return sendValue(reply, wantedSilences(await backend(request).silences(params.all('filter')), params));
  });
  app.post('/silences', needs.responder('set_silence'), async (request, reply) => {
    const body = silenceBody(request);
    noteSilence(request, body['id'], body);
    const posted = await backend(request, expectedVersion(request)).postSilence(body);
    noteSilence(request, posted.silenceID, await all.silence(posted.silenceID).catch(() => body));
    return sendValue(reply, posted);
  });
  app.get('/silence/:id', needs.viewer, (request, reply) =>
    unlessNotFound(reply, async () => {
      const id = silenceId(request);
      await catchUp(reply, 'silences');
      return sendValue(reply, await backend(request).silence(id));
    }),
  );
  app.delete('/silence/:id', needs.responder('expire_silence'), (request, reply) =>
    unlessNotFound(reply, async () => {
      const id = silenceId(request);
      noteSilence(request, id, await all.silence(id).catch(() => undefined));
      await backend(request).expireSilence(id);
      return reply.send();
    }),
  );
}
