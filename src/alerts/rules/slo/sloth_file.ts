/** Reads Sloth's `prometheus/v1` format. `period` is Torchring's addition; Sloth takes it as a flag. */
import {
  type Decoder,
  decode,
  type Report,
  type ScalarNode,
  type YamlNode,
} from '../../../lib/config/index.ts';
import { dayMs, type Slo, type SloAlert, slothVersion, withWindow } from './slo_rules.ts';

const { bool, checked, duration, field, float, list, map, mapEntry, object, optional, section, string } =
  decode;

interface PlacedQuery {
  readonly text: string;
  readonly report: Report;
}

/** An SLO and its queries, each with a function that reports errors at its line. */
export interface PlacedSlo {
  readonly slo: Slo;
  /** A Sloth file with this SLO alone, as JSON. */
  readonly source: object;
  readonly queries: readonly PlacedQuery[];
  readonly report: Report;
}

export const isSlothFile = (node: YamlNode): boolean =>
  node.kind === 'map' &&
  mapEntry(node, 'groups') === undefined &&
  (mapEntry(node, 'slos') ?? mapEntry(node, 'service')) !== undefined;

const camelCased = /^(errorQuery|totalQuery|errorRatioQuery|pageAlert|ticketAlert|sloPlugins)$/;

/** `done` keeps aliases shared, since only the decoder limits their expansion. */
function withSnakeCase(node: YamlNode, done: Map<YamlNode, YamlNode>): YamlNode {
  if (node.kind === 'scalar' || done.has(node)) return done.get(node) ?? node;
  const renamed =
    node.kind === 'list'
      ? { ...node, items: node.items.map((item) => withSnakeCase(item, done)) }
      : {
          ...node,
          entries: node.entries.map(({ key, value }) => ({
            key: camelCased.test(key.text)
              ? { ...key, text: key.text.replace(/[A-Z]/g, '_$&').toLowerCase() }
              : key,
            value: /^(slos|sli|events|raw|alerting)$/.test(key.text) ? withSnakeCase(value, done) : value,
          })),
        };
  done.set(node, renamed);
  return renamed;
}

/** The spec of a PrometheusServiceLevel is a Sloth file without a version, and with fields in camel case. */
export function specAsSlothFile(spec: YamlNode): YamlNode {
  const file = withSnakeCase(spec, new Map());
  if (file.kind !== 'map') return file;
  const scalar = (text: string): ScalarNode => ({
    kind: 'scalar',
    line: spec.line,
    column: spec.column,
    text,
    plain: false,
    tag: '',
  });
  return { ...file, entries: [...file.entries, { key: scalar('version'), value: scalar(slothVersion) }] };
}

const identifier = checked(string, (text) =>
  /^[a-z\d]([\w.-]*[a-z\d])?$/i.test(text)
    ? undefined
    : 'it may contain A-Z, a-z, 0-9, ".", "_" and "-", and must start and end with a letter or digit',
);

const seriesLabels = map(
  string,
  checked(string, (name) =>
    /^sloth_(id|service|slo|window)$/.test(name) ? `the label ${name} is set by the SLO's rules` : undefined,
  ),
);

const period = checked(duration, (ms) =>
  ms % dayMs === 0 && ms >= 7 * dayMs ? undefined : 'the period must be whole days, and at least 7d',
);

const plugin: Decoder<undefined> = {
  zero: undefined,
  decode(node, scope) {
    const id = node.kind === 'map' ? mapEntry(node, 'id') : node;
    const name = JSON.stringify(id?.kind === 'scalar' ? id.text : '');
    const advice = 'write its queries in sli.events, or load the output of "sloth generate"';
    scope.problem(node, `the Sloth plugin ${name} is not supported; ${advice}`);
  },
};
const plugins = object({ chain: field('chain', list(plugin)), overrides: field('overridePrevious', bool) });

function placedQuery(text: string, yamlField: string, report: Report): PlacedQuery {
  if (text === '') report(`${yamlField} is required`);
  return { text, report: (message) => report(message, yamlField) };
}

const events = section(
  { errors: field('error_query', string), total: field('total_query', string) },
  ({ errors, total }: { errors: string; total: string }, report) => {
    if (errors !== '' && errors === total) report('error_query and total_query are the same');
    return [placedQuery(errors, 'error_query', report), placedQuery(total, 'total_query', report)];
  },
);

const raw = section({ ratio: field('error_ratio_query', string) }, ({ ratio }: { ratio: string }, report) => [
  placedQuery(ratio, 'error_ratio_query', report),
]);

const sli = section<Record<'events' | 'raw' | 'plugin', PlacedQuery[] | undefined>, PlacedQuery[]>(
  {
    events: field('events', optional(events)),
    raw: field('raw', optional(raw)),
    plugin: field('plugin', plugin),
  },
  (value, report) => {
    if (value.events && value.raw) report('only one of events and raw may be set');
    return value.events ?? value.raw ?? [];
  },
);

type AlertTexts = Pick<SloAlert, 'labels' | 'annotations'>;
type RawAlert = AlertTexts & { readonly isDisabled: boolean };

const alertTexts = { labels: field('labels', map(string)), annotations: field('annotations', map(string)) };
const alert = object<RawAlert>({ ...alertTexts, isDisabled: field('disable', bool) });

type RawAlerting = AlertTexts & { name: string; page: RawAlert; ticket: RawAlert };

const alerting = object<RawAlerting>({
  ...alertTexts,
  name: field('name', string),
  page: field('page_alert', alert),
  ticket: field('ticket_alert', alert),
});

const alertsOf = (value: RawAlerting): SloAlert[] =>
  (['page', 'ticket'] as const)
    .filter((severity) => !value[severity].isDisabled)
    .map((severity) => ({
      name: value.name,
      severity,
      labels: { ...value.labels, ...value[severity].labels },
      annotations: { ...value.annotations, ...value[severity].annotations },
    }));

interface RawSlo extends Pick<Slo, 'name' | 'objective' | 'labels'> {
  readonly alerting: RawAlerting;
  readonly description: string;
  readonly queries: readonly PlacedQuery[];
  readonly plugins: unknown;
}

const entry = section<RawSlo, RawSlo & { report: Report }>(
  {
    name: field('name', identifier),
    description: field('description', string),
    objective: field('objective', float),
    labels: field('labels', seriesLabels),
    queries: field('sli', sli),
    alerting: field('alerting', alerting),
    plugins: field('plugins', plugins),
  },
  (value, report) => {
    if (value.name === '') report('name is required');
    // 0.999 is meant as a ratio, and would never alert.
    if (!(value.objective >= 1 && value.objective <= 100))
      report('the objective must be a percentage from 1 to 100, such as 99.9', 'objective');
    if (value.queries.length === 0) report('sli.events or sli.raw is required', 'sli');
    if (alertsOf(value.alerting).some(({ name }) => name === ''))
      report(
        'alerting.name is required, unless page_alert and ticket_alert have "disable: true"',
        'alerting',
      );
    return { ...value, report };
  },
);

interface RawFile extends Pick<Slo, 'service' | 'labels' | 'periodMs'> {
  readonly version: string;
  readonly plugins: unknown;
  readonly slos: readonly (RawSlo & { report: Report })[];
}

/** A comment at the end of a query would hide the parenthesis. */
const enclosed = ({ text }: PlacedQuery): string => `(${text.trim()}${text.includes('#') ? '\n' : ''})`;

const withoutEmpty = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value && JSON.stringify(value) !== '{}'));

function sourceOf({ service, periodMs, labels }: RawFile, slo: RawSlo): object {
  const [first, total] = slo.queries.map(({ text }) => text);
  const { name, page, ticket, ...texts } = slo.alerting;
  const alertSource = ({ isDisabled, ...own }: RawAlert): object =>
    withoutEmpty({ disable: isDisabled, ...own });
  const source = withoutEmpty({
    name: slo.name,
    description: slo.description,
    objective: slo.objective,
    labels: slo.labels,
    sli: total
      ? { events: { error_query: first, total_query: total } }
      : { raw: { error_ratio_query: first } },
    alerting: withoutEmpty({
      name,
      ...texts,
      page_alert: alertSource(page),
      ticket_alert: alertSource(ticket),
    }),
  });
  return withoutEmpty({
    version: slothVersion,
    service,
    period: periodMs && `${periodMs / dayMs}d`,
    labels,
    slos: [source],
  });
}

/** Lazy, because YAML aliases can repeat a long query far more often than the caller's size limit allows. */
function* placedSlos(file: RawFile): Generator<PlacedSlo> {
  const { service, labels } = file;
  const periodMs = file.periodMs || 30 * dayMs;
  for (const written of file.slos) {
    const { name, objective, queries, report, labels: own } = written;
    const alerts = alertsOf(written.alerting);
    const errorRatio = queries.map(enclosed).join('\n/\n');
    const slo = { service, name, objective, periodMs, labels: { ...labels, ...own }, errorRatio, alerts };
    yield { slo, source: sourceOf(file, written), queries, report };
  }
}

/** Has no SLOs if the file has errors. The caller checks the queries with `checkQueries`. */
export const slothFile: Decoder<Iterable<PlacedSlo>> = section<RawFile, Iterable<PlacedSlo>>(
  {
    version: field('version', string),
    service: field('service', identifier),
    labels: field('labels', seriesLabels),
    periodMs: field('period', period),
    plugins: field('slo_plugins', plugins),
    slos: field('slos', list(entry, { nullItem: 'an SLO is empty' })),
  },
  (file, report, scope) => {
    if (file.version !== slothVersion) report(`an SLO file must have version: ${slothVersion}`, 'version');
    if (file.service === '') report('service is required');
    if (file.slos.length === 0) report('at least one SLO is required', 'slos');
    return scope?.context.problems.length === 0 ? placedSlos(file) : [];
  },
);

export function checkQueries(
  { queries }: PlacedSlo,
  validateExpr: (text: string) => string | undefined,
): void {
  for (const { text, report } of queries) {
    const expr = withWindow(text, '5m');
    const problem = validateExpr(expr);
    if (expr === text) report('the query must contain {{.window}}, as in rate(requests_total[{{.window}}])');
    else if (problem !== undefined) report(`could not parse expression: ${problem}`);
  }
}
