/** Counts the metrics that requests name, and serves the counts in VictoriaMetrics' format, and the uses of one metric. */
import type { FastifyInstance } from 'fastify';
import { errorText, Pace } from '../../lib/base/index.ts';
import type { CallOptions } from '../../lib/calls/index.ts';
import { AnchoredRegex } from '../../lib/model/index.ts';
import {
  badParam,
  clientSignal,
  needs,
  Params,
  permitOf,
  sendResponse,
  sendText,
} from '../../server/api/index.ts';
import {
  type MetricKey,
  type MetricUseRecord,
  metricUseCall,
  namedMetrics,
  useRecords,
} from '../../services/usage/index.ts';
import { cardinalityCall } from '../../storage/shards/index.ts';
import { listDashboards } from '../backends/dashboard_list.ts';
import { usesOfMetric } from '../backends/metric_uses.ts';
import { summed } from '../backends/tsdb_status.ts';
import { type NodeApi, onBehalfOf, replyOf, started } from './node_api.ts';

/** Each worker reports this many of its largest metrics. */
const metricsMax = 20_000;

const readingRoutes =
  /\/(federate|api\/v1\/(query|query_range|query_exemplars|series|labels|label\/:name\/values))$/;
const limitDefault = 1_000;

/** Here a result from the cache, and one without series, count like any other. */
export function countMetricUse(app: FastifyInstance, node: NodeApi): void {
  app.addHook('onResponse', (request, reply, done) => {
    if (reply.statusCode === 200 && readingRoutes.test(request.routeOptions.url ?? '')) {
      const params = Params.of(request);
      if (params.text('count_use') !== 'false')
        node.useCounts.note([...params.all('query'), ...params.all('match[]')]);
    }
    done();
  });
}

function patternOf(params: Params): AnchoredRegex {
  const pattern = params.text('match_pattern') ?? '';
  try {
    return AnchoredRegex.ofRequest(() => {
      AnchoredRegex.compile(pattern);
      return AnchoredRegex.compile(`.*(?:${pattern}).*`);
    });
  } catch (error) {
    throw badParam('match_pattern', errorText(error));
  }
}

export function metricUseRoutes(app: FastifyInstance, node: NodeApi): void {
  app.get('/status/metric_uses', needs.viewer, async (request, reply) => {
    const [metric, label] = ['metric', 'label'].map((name) => Params.of(request).text(name));
    if (metric === undefined) throw badParam('metric', 'a metric name is required');
    const pace = new Pace(node.clock, clientSignal(request, reply));
    await sendResponse(
      reply,
      replyOf(await usesOfMetric(node, { metric, label }, permitOf(request).scope, pace), []),
    );
  });
  app.get('/status/metric_names_stats', needs.fullViewer, async (request, reply) => {
    const params = Params.of(request);
    const [limit, le, pattern] = [
      params.count('limit') || limitDefault,
      params.count('le'),
      patternOf(params),
    ];
    const { records, sinceMs, warnings } = await stats(node, onBehalfOf(request, reply));
    const isRare = (record: MetricUseRecord): boolean =>
      le === undefined ||
      (record.queryRequestsCount <= le && !record.usedByRules && !record.usedByDashboards);
    const body = {
      status: 'success',
      statsCollectedSince: Math.floor(sinceMs / 1000),
      statsCollectedRecordsTotal: records.length,
      records: records.filter((record) => isRare(record) && pattern.test(record.metricName)).slice(0, limit),
      ...(warnings.length > 0 && { warnings }),
    };
    return sendText(reply, JSON.stringify(body));
  });
}

async function stats(node: NodeApi, options: CallOptions) {
  const { calls, ruleCatalog } = started(node);
  const [sizes, uses] = await Promise.all([
    calls.all(cardinalityCall, { limit: metricsMax }, options),
    calls.all(metricUseCall, undefined, options),
  ]);
  const seriesByMetric = summed(sizes.results.map((part) => part.seriesByMetric));
  const dashboards: (readonly MetricKey[])[] = [];
  for (const { metrics } of (await listDashboards(node, undefined)).dashboards)
    dashboards.push(await metrics());
  const records = await useRecords(seriesByMetric, {
    counts: uses.results.flatMap(({ counts }) => counts),
    rules: [...ruleCatalog.groups.values()].flatMap(({ rules }) =>
      rules.flatMap(({ expr }) => [...namedMetrics(expr)]),
    ),
    dashboards: dashboards.flat(),
  });
  const sinceMs = Math.min(node.useCounts.report().sinceMs, ...uses.results.map((report) => report.sinceMs));
  return { records, sinceMs, warnings: [...new Set([...sizes.warnings, ...uses.warnings])] };
}
