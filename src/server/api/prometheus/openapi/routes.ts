/** The routes of Prometheus' API that Torchring serves below /api/v1, with their parameters and results. */
import { fields, flag, integer, listOf, named, oneOfTexts, type Schema, text } from './schemas.ts';

export interface Parameter {
  readonly name: string;
  readonly description: string;
  readonly schema: Schema;
  readonly required?: true;
}

export interface Route {
  readonly path: string;
  readonly summary: string;
  /** By default, GET alone. A POST or PUT takes the parameters as a form. */
  readonly methods?: readonly ('get' | 'post' | 'put')[];
  readonly parameters?: readonly Parameter[];
  /** The media types of a body that is not a form. */
  readonly takes?: readonly string[];
  /** The schema of `data` in Prometheus' envelope, or the media types of another body. Without it, the status is 204. */
  readonly returns?: Schema | readonly string[];
}

const optional = (name: string, description: string, schema = text): Parameter => ({
  name,
  description,
  schema,
});
const required = (parameter: Parameter): Parameter => ({ ...parameter, required: true });
const timeOf = (name: string, what: string): Parameter =>
  optional(name, `${what}, in RFC 3339 or Unix seconds.`);
const durationOf = (name: string, what: string): Parameter =>
  optional(name, `${what}, such as 30s, or in seconds.`);

const query = required(optional('query', 'A PromQL expression.'));
const [start, end] = [timeOf('start', 'The start of the range'), timeOf('end', 'The end of the range')];
const match = optional('match[]', 'Series selectors, of which one must match.', listOf(text));
const limit = optional('limit', 'The most results to return.', integer);
const metric = optional('metric', 'Only this metric name.');
const scrapePool = optional('scrapePool', 'The name of a scrape job.');
const partial = optional(
  'partial_response',
  'With true, unreachable data gives a warning instead of 503. With false, a known gap gives 503 too.',
  flag,
);
const lookup = [start, end, limit, partial];
const evaluation = [
  durationOf('timeout', 'The deadline of the evaluation'),
  durationOf('lookback_delta', 'How old the last sample of a series may be'),
  optional('stats', 'Adds the statistics of the query.', oneOfTexts('true', 'all')),
  optional('explain', 'Adds the plan of the query.', flag),
  optional('nocache', 'Bypasses the cache of results.', oneOfTexts('1')),
  limit,
  partial,
];
const ruleFilters = [
  optional('type', 'Only alerting rules, or only recording rules.', oneOfTexts('alert', 'record')),
  optional('rule_name[]', 'Only rules with these names.', listOf(text)),
  optional('rule_group[]', 'Only groups with these names.', listOf(text)),
  optional('file[]', 'Only groups from these files.', listOf(text)),
  optional('match[]', "Selectors, of which one must match a rule's labels.", listOf(text)),
  optional('exclude_alerts', 'Leaves out the active alerts.', flag),
  optional('group_limit', 'The most groups on one page.', integer),
  optional('group_next_token', 'The groupNextToken of the previous page.'),
];

const read = ['get', 'post'] as const;
const change = ['post', 'put'] as const;
const protobuf = 'application/x-protobuf';
const yamlText = fields({ yaml: text });

const byGet = (
  path: string,
  summary: string,
  returns: Schema | readonly string[],
  ...parameters: Parameter[]
): Route => ({ path, summary, returns, parameters });
const byGetOrPost = (...words: Parameters<typeof byGet>): Route => ({ ...byGet(...words), methods: read });

export const routes: readonly Route[] = [
  byGetOrPost(
    '/query',
    'Evaluate an expression at one time',
    named('QueryResult'),
    query,
    timeOf('time', 'The time of the evaluation'),
    ...evaluation,
  ),
  byGetOrPost(
    '/query_range',
    'Evaluate an expression at each step of a range',
    named('QueryResult'),
    query,
    ...[start, end, durationOf('step', 'The time between evaluations')].map(required),
    ...evaluation,
  ),
  byGetOrPost(
    '/query_exemplars',
    "List the exemplars of an expression's series",
    named('Exemplars'),
    query,
    start,
    end,
    partial,
  ),
  byGetOrPost('/format_query', 'Format an expression', text, query),
  byGetOrPost('/parse_query', 'Get the syntax tree of an expression', fields({ type: text }), query),
  byGetOrPost('/series', 'List label sets', listOf(named('Labels')), required(match), ...lookup),
  byGetOrPost('/labels', 'List label names', listOf(text), match, ...lookup),
  byGet(
    '/label/{name}/values',
    'List the values of a label',
    listOf(text),
    required(optional('name', 'The name of the label.')),
    match,
    ...lookup,
  ),
  byGet(
    '/metadata',
    'List the type, help and unit of metrics',
    named('Metadata'),
    metric,
    limit,
    optional('limit_per_metric', 'The most entries for one metric.', integer),
  ),
  byGet(
    '/targets',
    'List the targets of all nodes',
    named('Targets'),
    scrapePool,
    optional('state', 'Which targets to list.', oneOfTexts('active', 'dropped', 'any')),
  ),
  byGet(
    '/targets/metadata',
    'List the metadata of each target',
    named('TargetMetadata'),
    optional('match_target', "A selector for the targets' labels."),
    metric,
    limit,
  ),
  byGet(
    '/targets/relabel_steps',
    "Show a target's labels after each relabeling rule",
    named('RelabelSteps'),
    required(scrapePool),
    required(optional('labels', 'The discovered labels, as a JSON object.')),
  ),
  byGet('/scrape_pools', 'List the scrape jobs', fields({ scrapePools: listOf(text) })),
  byGet('/scrape_pools/config', 'Get the configuration of a scrape job', yamlText, required(scrapePool)),
  byGet('/rules', 'List the rule groups of all nodes', named('RuleGroups'), ...ruleFilters),
  byGet('/alerts', 'List pending and firing alerts', fields({ alerts: listOf(named('Alert')) })),
  byGet('/alertmanagers', 'List the Alertmanagers that get alerts', named('Alertmanagers')),
  byGet('/status/config', "Get this node's configuration, without secrets", yamlText),
  byGet('/status/flags', "Get this node's flags", named('Flags')),
  byGet('/status/buildinfo', 'Get the version of the API and of Torchring', named('BuildInfo')),
  byGet('/status/runtimeinfo', "Get this node's start time, retention and last reload", named('RuntimeInfo')),
  byGet('/status/tsdb', 'Count the series in the heads of all shards', named('HeadStatistics'), limit, match),
  byGet('/status/tsdb/blocks', 'List the blocks, summed over all shards', named('Blocks')),
  byGet('/status/walreplay', "Count this node's workers that have replayed their WAL", named('WalReplay')),
  byGet(
    '/status/self_metrics',
    "Get this node's own metrics",
    named('MetricFamilies'),
    optional('metric_name_pattern', 'A regular expression that matches the whole name.'),
  ),
  byGet('/features', "List this node's features", named('Features')),
  byGet('/notifications', "List this node's notices for the web UI", named('Notifications')),
  byGet('/notifications/live', 'Follow these notices', ['text/event-stream']),
  byGet(
    '/openapi.yaml',
    'Get this document',
    ['application/yaml'],
    optional('openapi_version', 'The version of OpenAPI.', oneOfTexts('3.1', '3.2')),
  ),
  {
    path: '/admin/tsdb/delete_series',
    summary: 'Delete samples on all nodes',
    methods: change,
    parameters: [required(match), start, end],
  },
  { path: '/admin/tsdb/clean_tombstones', summary: 'Remove deleted samples from the disks', methods: change },
  {
    path: '/admin/tsdb/snapshot',
    summary: 'Write a snapshot on every node',
    methods: change,
    parameters: [optional('skip_head', 'Has no effect: the head is always included.', flag)],
    returns: fields({ name: text }),
  },
  {
    path: '/write',
    summary: 'Receive samples by remote write 1.0 or 2.0',
    methods: ['post'],
    takes: [protobuf],
  },
  {
    path: '/read',
    summary: 'Send samples by remote read',
    methods: ['post'],
    takes: [protobuf],
    returns: [protobuf, 'application/x-streamed-protobuf'],
  },
  {
    path: '/otlp/v1/metrics',
    summary: 'Receive metrics by OTLP',
    methods: ['post'],
    takes: [protobuf, 'application/json'],
    returns: [protobuf, 'application/json'],
  },
];
