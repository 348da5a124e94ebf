/** JSON schemas for the `data` of the Prometheus API's responses, with the fields that Torchring adds. */

export type Schema = Readonly<Record<string, unknown>>;

export const text: Schema = { type: 'string' };
export const integer: Schema = { type: 'integer' };
export const flag: Schema = { type: 'boolean' };
const number: Schema = { type: 'number' };
const time: Schema = { type: 'string', format: 'date-time' };

export const listOf = (items: Schema): Schema => ({ type: 'array', items });
export const oneOfTexts = (...values: string[]): Schema => ({ type: 'string', enum: values });
export const named = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` });
const mapOf = (values: Schema): Schema => ({ type: 'object', additionalProperties: values });
const each = (names: string, schema: Schema): Record<string, Schema> =>
  Object.fromEntries(names.split(' ').map((name) => [name, schema]));

export function fields(required: Record<string, Schema>, optional: Record<string, Schema> = {}): Schema {
  return { type: 'object', required: Object.keys(required), properties: { ...required, ...optional } };
}

const pair = (value: Schema): Schema => ({
  type: 'array',
  prefixItems: [{ type: 'number', description: 'Unix time in seconds.' }, value],
  minItems: 2,
  maxItems: 2,
});
const result = (resultType: string, value: Schema): Schema =>
  fields(
    { resultType: oneOfTexts(resultType), result: value },
    { stats: { type: 'object' }, explain: { type: 'string', description: 'The plan, with explain=true.' } },
  );

const labels = named('Labels');
const node: Schema = { type: 'string', description: 'The ID of the node that does this work.' };
const metadata = each('type help unit', text);
const counts = listOf(fields({ name: text, value: integer }));
const urls = listOf(fields({ url: text }));
const evaluation = { evaluationTime: number, lastEvaluation: time };

export const schemas: Readonly<Record<string, Schema>> = {
  Error: fields({ status: oneOfTexts('error'), errorType: text, error: text }),
  Labels: mapOf(text),
  Sample: pair(text),
  HistogramSample: pair(
    fields(each('count sum', text), {
      buckets: listOf({
        type: 'array',
        description: 'Which bounds are inclusive, the lower bound, the upper bound and the count.',
        prefixItems: [integer, text, text, text],
        minItems: 4,
        maxItems: 4,
      }),
    }),
  ),
  QueryResult: {
    oneOf: [
      result(
        'vector',
        listOf(fields({ metric: labels }, { value: named('Sample'), histogram: named('HistogramSample') })),
      ),
      result(
        'matrix',
        listOf(
          fields(
            { metric: labels },
            { values: listOf(named('Sample')), histograms: listOf(named('HistogramSample')) },
          ),
        ),
      ),
      result('scalar', named('Sample')),
      result('string', named('Sample')),
    ],
  },
  Exemplars: listOf(
    fields({ seriesLabels: labels, exemplars: listOf(fields({ labels, value: text, timestamp: number })) }),
  ),
  Metadata: mapOf(listOf(fields(metadata))),
  TargetMetadata: listOf(fields({ target: labels, ...metadata }, { metric: text })),
  Targets: fields(
    {
      activeTargets: listOf(
        fields(
          {
            ...each('discoveredLabels labels', labels),
            ...each('scrapePool scrapeUrl globalUrl lastError scrapeInterval scrapeTimeout', text),
            lastScrape: time,
            lastScrapeDuration: number,
            health: oneOfTexts('up', 'down', 'unknown'),
          },
          { node, ...each('fetchedBy fetchReason', text) },
        ),
      ),
      droppedTargets: listOf(fields({ discoveredLabels: labels, scrapePool: text })),
      droppedTargetCounts: { type: ['object', 'null'], additionalProperties: integer },
    },
    { invalidTargets: listOf(fields({ discoveredLabels: labels, ...each('scrapePool error', text) })) },
  ),
  RelabelSteps: fields({ steps: listOf(fields({ rule: { type: 'object' }, output: labels, keep: flag })) }),
  Alert: fields(
    { ...each('labels annotations', labels), ...each('state value', text) },
    each('activeAt keepFiringSince', time),
  ),
  Rule: fields(
    { type: oneOfTexts('alerting', 'recording'), ...each('name query health', text), ...evaluation },
    {
      ...each('labels annotations', labels),
      ...each('state lastError', text),
      ...each('duration keepFiringFor', number),
      alerts: { type: ['array', 'null'], items: named('Alert') },
    },
  ),
  RuleGroups: fields(
    {
      groups: listOf(
        fields(
          {
            ...each('name file', text),
            rules: listOf(named('Rule')),
            interval: number,
            limit: integer,
            ...evaluation,
          },
          { node, sourceTenants: listOf(text), queryOffset: number },
        ),
      ),
    },
    { groupNextToken: text },
  ),
  Alertmanagers: fields(each('activeAlertmanagers droppedAlertmanagers', urls)),
  BuildInfo: fields(each('version revision branch buildUser buildDate goVersion', text)),
  RuntimeInfo: fields({
    ...each('startTime serverTime lastConfigTime', time),
    ...each('CWD hostname GOGC GODEBUG storageRetention', text),
    ...each('corruptionCount goroutineCount GOMAXPROCS GOMEMLIMIT', integer),
    reloadConfigSuccess: flag,
  }),
  Flags: mapOf(text),
  Features: mapOf(mapOf(flag)),
  HeadStatistics: fields({
    headStats: fields(each('numSeries numLabelPairs chunkCount minTime maxTime', integer)),
    ...each('seriesCountByMetricName labelValueCountByLabelName', counts),
    ...each('memoryInBytesByLabelName seriesCountByLabelValuePair', counts),
  }),
  Blocks: fields({
    blocks: listOf(
      fields({
        ulid: text,
        ...each('minTime maxTime version', integer),
        stats: fields(each('numSamples numSeries', integer)),
        compaction: fields({ level: integer }),
      }),
    ),
  }),
  WalReplay: fields(each('min max current', integer)),
  MetricFamilies: listOf(fields({ ...each('name help type', text), metric: listOf({ type: 'object' }) })),
  Notifications: listOf(fields({ text, date: time, active: flag })),
};
