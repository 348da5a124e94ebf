/** Counts the metrics that requests name, and serves the counts in VictoriaMetrics' format. */
import type { FastifyInstance } from 'fastify';
import { errorText } from '../../../lib/base/index.ts';
import { AnchoredRegex } from '../../../lib/model/index.ts';
import { needs } from '../access.ts';
import { badParam, Params } from '../params.ts';
import { clientSignal, sendJson } from '../respond.ts';

export interface MetricUseRecord {
  readonly metricName: string;
  /** In the head. */
  readonly series: number;
  readonly queryRequestsCount: number;
  /** In seconds; 0 without a request. */
  readonly lastRequestTimestamp: number;
  readonly usedByRules: boolean;
  readonly usedByDashboards: boolean;
}

export interface MetricUseBackend {
  /** The query or the selectors of a request that succeeded. */
  note(texts: readonly string[]): void;
  stats(signal: AbortSignal): Promise<{ records: MetricUseRecord[]; sinceMs: number; warnings: string[] }>;
}

const readingRoutes =
  /\/(federate|api\/v1\/(query|query_range|query_exemplars|series|labels|label\/:name\/values))$/;
const limitDefault = 1_000;

/** Here a result from the cache, and one without series, count like any other. */
export function countMetricUse(app: FastifyInstance, backend: MetricUseBackend): void {
  app.addHook('onResponse', (request, reply, done) => {
    if (reply.statusCode === 200 && readingRoutes.test(request.routeOptions.url ?? '')) {
      const params = Params.of(request);
      if (params.text('count_use') !== 'false')
        backend.note([...params.all('query'), ...params.all('match[]')]);
    }
    done();
  });
}

function patternOf(params: Params): AnchoredRegex {
  const pattern = params.text('match_pattern') ?? '';
  try {
    AnchoredRegex.compile(pattern);
    return AnchoredRegex.compile(`.*(?:${pattern}).*`);
  } catch (error) {
    throw badParam('match_pattern', errorText(error));
  }
}

export function registerMetricUseRoute(app: FastifyInstance, backend: MetricUseBackend): void {
  app.get('/status/metric_names_stats', needs.fullViewer, async (request, reply) => {
    const params = Params.of(request);
    const [limit, le, pattern] = [
      params.count('limit') || limitDefault,
      params.count('le'),
      patternOf(params),
    ];
    const { records, sinceMs, warnings } = await backend.stats(clientSignal(request, reply));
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
    return sendJson(reply, JSON.stringify(body));
  });
}
