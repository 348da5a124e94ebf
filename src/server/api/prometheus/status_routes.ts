/** Targets, metadata, rules, alerts and status, for the whole cluster where that makes sense. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { errorText } from '../../../lib/base/index.ts';
import { compareBytes, quoteGo } from '../../../lib/model/index.ts';
import { parseSelector } from '../../../lib/promql/index.ts';
import { needs, type Permit, permitOf } from '../access.ts';
import type {
  MetadataFilter,
  PrometheusBackend,
  RulesFilter,
  Scoped,
  TargetMetadataFilter,
  TargetsFilter,
} from '../backend.ts';
import { ApiError } from '../errors.ts';
import { parseLabelsParam } from '../labels_param.ts';
import { badParam, blaming, Params } from '../params.ts';
import { clientSignal, sendData, sendResponse, sendText } from '../respond.ts';

const targetStates: ReadonlySet<string> = new Set(['active', 'dropped', 'any']);
/** Prometheus' response to an unknown state. */
const noTargets = { activeTargets: [], droppedTargets: [], droppedTargetCounts: null };

/** Undefined when the state is none that a target could have. */
function targetsFilter(params: Params): TargetsFilter | undefined {
  const state = (params.text('state') ?? 'any').toLowerCase();
  const scrapePool = params.text('scrapePool');
  if (!targetStates.has(state)) return undefined;
  return {
    state: state as TargetsFilter['state'],
    ...(scrapePool === undefined ? {} : { scrapePool }),
  };
}

/** An integer, or undefined when it is absent or too small to be a limit. */
function metadataLimit(params: Params, name: string, min: number): number | undefined {
  let limit: number | undefined;
  try {
    limit = params.integer(name);
  } catch (cause) {
    throw new ApiError('bad_data', `${name} must be a number`, { cause });
  }
  return limit !== undefined && limit >= min ? limit : undefined;
}

function metadataFilter(params: Params): MetadataFilter {
  const metric = params.text('metric');
  const limit = metadataLimit(params, 'limit', 0);
  const limitPerMetric = metadataLimit(params, 'limit_per_metric', 1);
  return {
    ...(metric === undefined ? {} : { metric }),
    ...(limit === undefined ? {} : { limit }),
    ...(limitPerMetric === undefined ? {} : { limitPerMetric }),
  };
}

function targetMetadataFilter(params: Params): TargetMetadataFilter {
  const limit = metadataLimit(params, 'limit', 0);
  const matchTarget = params.text('match_target');
  const metric = params.text('metric');
  return {
    ...(metric === undefined ? {} : { metric }),
    ...(limit === undefined ? {} : { limit }),
    ...(matchTarget === undefined ? {} : { matchTarget }),
  };
}

const tsdbEntriesDefault = 10;

function tsdbLimit(params: Params): number {
  try {
    const limit = params.integer('limit') ?? tsdbEntriesDefault;
    if (limit >= 1) return limit;
  } catch (cause) {
    throw new ApiError('bad_data', 'limit must be a positive number', { cause });
  }
  throw new ApiError('bad_data', 'limit must be a positive number');
}

/** Each selector is joined with each one of a restricted user. */
const tsdbSelectorsMax = 100;

/** Narrows what the caller may see to the series of `match[]`. */
function withinMatch(params: Params, permit: Permit): Permit {
  const texts = params.all('match[]');
  if (texts.length === 0) return permit;
  if (texts.length > tsdbSelectorsMax)
    throw badParam('match[]', `there are more than ${tsdbSelectorsMax} selectors`);
  try {
    const selectors = texts.map((text) =>
      parseSelector(text).map(({ type, name, value }) => ({ type, name, value })),
    );
    return {
      ...permit,
      scope: (permit.scope ?? [[]]).flatMap((own) => selectors.map((one) => [...own, ...one])),
    };
  } catch (error) {
    throw badParam('match[]', errorText(error));
  }
}

const groupLimitMax = 2 ** 31 - 1;

/** Pages of rule groups. */
function rulesPage(params: Params): Pick<RulesFilter, 'groupLimit' | 'groupNextToken'> {
  const groupNextToken = params.text('group_next_token');
  if (params.text('group_limit') === undefined) {
    if (groupNextToken === undefined) return {};
    throw badParam(
      'group_next_token',
      'group_limit needs to be present in order to paginate over the groups',
    );
  }
  let groupLimit = 0;
  try {
    groupLimit = Math.min(params.integer('group_limit', 'ParseInt') ?? 0, groupLimitMax);
  } catch (error) {
    throw badParam('group_limit', `group_limit needs to be a valid number: ${errorText(error)}`);
  }
  if (groupLimit <= 0) throw badParam('group_limit', 'group_limit needs to be greater than 0');
  return { groupLimit, ...(groupNextToken === undefined ? {} : { groupNextToken }) };
}

function rulesFilter(params: Params): RulesFilter {
  params.checkForm();
  const alertLabels = params.text('alert_labels');
  const type = params.text('type')?.toLowerCase();
  if (type !== undefined && type !== 'alert' && type !== 'record') {
    throw badParam('type', `not supported value ${quoteGo(type)}`);
  }
  return {
    ...(type === undefined ? {} : { type }),
    ruleNames: params.all('rule_name[]'),
    ruleGroups: params.all('rule_group[]'),
    files: params.all('file[]'),
    excludeAlerts: params.flag('exclude_alerts'),
    match: params.all('match[]'),
    ...(alertLabels !== undefined && { alertLabels: parseLabelsParam(alertLabels).toRecord() }),
    ...rulesPage(params),
  };
}

function scoped<Filter>(filter: Filter, request: FastifyRequest): Filter & Scoped {
  const { scope } = permitOf(request);
  return { ...filter, ...(scope && { scope }) };
}

/** GET routes for targets, rules, alerts, metadata and the configuration. */
export function registerStatusRoutes(
  app: FastifyInstance,
  backend: PrometheusBackend,
  moreBuildInfo: object = {},
): void {
  app.get('/targets', needs.viewer, async (request, reply) => {
    const filter = targetsFilter(Params.of(request));
    if (filter === undefined) return sendData(reply, noTargets);
    return sendResponse(reply, await backend.targets(scoped(filter, request), clientSignal(request, reply)));
  });
  app.get('/scrape_pools', needs.viewer, async (request, reply) => {
    const { scope } = permitOf(request);
    const signal = clientSignal(request, reply);
    return sendData(reply, {
      scrapePools: await (scope ? backend.scrapePoolsIn(scope, signal) : backend.scrapePools()),
    });
  });
  app.get('/metadata', needs.viewer, async (request, reply) => {
    const filter = metadataFilter(Params.of(request));
    await sendResponse(reply, await backend.metadata(scoped(filter, request), clientSignal(request, reply)));
  });
  app.get('/targets/metadata', needs.viewer, async (request, reply) => {
    const filter = targetMetadataFilter(Params.of(request));
    const response = backend.targetMetadata(scoped(filter, request), clientSignal(request, reply));
    await sendResponse(reply, await blaming('match_target', response));
  });
  app.get('/rules', needs.viewer, async (request, reply) => {
    const { consumer } = permitOf(request);
    const filter = { ...rulesFilter(Params.of(request)), ...(consumer !== undefined && { consumer }) };
    await sendResponse(reply, await backend.rules(scoped(filter, request), clientSignal(request, reply)));
  });
  app.get('/alerts', needs.viewer, async (request, reply) => {
    await sendResponse(reply, await backend.alerts(clientSignal(request, reply), permitOf(request)));
  });
  app.get('/alertmanagers', needs.fullViewer, (_request, reply) => sendData(reply, backend.alertmanagers()));
  app.get('/status/config', needs.fullViewer, (_request, reply) =>
    sendData(reply, { yaml: backend.configText() }),
  );
  app.get('/status/flags', needs.fullViewer, (_request, reply) =>
    sendData(reply, sortedByName(backend.flags())),
  );
  app.get('/status/buildinfo', needs.viewer, (_request, reply) =>
    sendData(reply, { ...backend.buildInfo(), ...moreBuildInfo }),
  );
  app.get('/status/runtimeinfo', needs.viewer, async (_request, reply) =>
    sendData(reply, await backend.runtimeInfo()),
  );
  app.get('/status/tsdb', needs.viewer, async (request, reply) => {
    const params = Params.of(request);
    const [limit, permit] = [tsdbLimit(params), withinMatch(params, permitOf(request))];
    await sendResponse(reply, await backend.tsdbStatus(limit, clientSignal(request, reply), permit));
  });
  app.get('/status/walreplay', needs.viewer, (_request, reply) => sendData(reply, backend.walReplay()));
  app.get('/openapi.yaml', needs.viewer, (request, reply) => sendOpenApi(request, reply, backend));
  app.get('/features', needs.viewer, (_request, reply) => sendData(reply, backend.features()));
}

/** By the version of OpenAPI. Each takes a while to print, and never changes. */
const openApiTexts = new Map<string, string>();

async function sendOpenApi(
  request: FastifyRequest,
  reply: FastifyReply,
  backend: PrometheusBackend,
): Promise<FastifyReply> {
  const version = /^3\.2(\.0)?$/.test(Params.of(request).text('openapi_version') ?? '') ? '3.2.0' : '3.1.0';
  const { openApiYaml } = await import('./openapi/document.ts');
  const text = openApiTexts.get(version) ?? openApiYaml(version, backend.buildInfo()['version'] ?? '');
  openApiTexts.set(version, text);
  return sendText(reply, text, 'application/yaml; charset=utf-8');
}

/** Go prints maps in the order of their keys. */
function sortedByName(flags: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(flags).sort(([a], [b]) => compareBytes(a, b)));
}
