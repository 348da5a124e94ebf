/** Decodes a rule unit test file in promtool's format. */
import { dirname } from 'node:path';
import { decode, decodeYaml } from '../../lib/config/index.ts';
import { type FloatHistogram, Labels, parseTimestamp } from '../../lib/model/index.ts';
import { type Point, parseMetric, parsePoints, parseSequence } from './series_line.ts';

const { field, string, bool, float, duration, list, map, object, fromText } = decode;

export interface ExpectedAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface AlertCase {
  readonly evalTimeMs: number;
  readonly alertname: string;
  readonly alerts: readonly ExpectedAlert[];
}

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
  readonly histogram?: FloatHistogram | undefined;
}

export interface QueryCase {
  readonly evalTimeMs: number;
  readonly expr: string;
  readonly samples: readonly Sample[];
}

interface InputSeries {
  readonly labels: Labels;
  readonly points: Iterable<Point>;
}

export interface RuleTest {
  readonly name: string;
  /** Between input samples; 0 means the evaluation interval. */
  readonly intervalMs: number;
  readonly startMs: number;
  readonly series: readonly InputSeries[];
  readonly alertCases: readonly AlertCase[];
  readonly queryCases: readonly QueryCase[];
  readonly externalLabels: Readonly<Record<string, string>>;
  readonly externalUrl: string;
}

export interface TestFile {
  readonly ruleFiles: readonly string[];
  readonly evaluationIntervalMs: number;
  readonly groupOrder: readonly string[];
  readonly fuzzyCompare: boolean;
  readonly tests: readonly RuleTest[];
}

const defaultIntervalMs = 60_000;

const metric = fromText(Labels.empty, (text) => {
  const { labels, rest } = parseMetric(text.trim().replace(/^([\w:]+)\s+\{/, '$1{'));
  if (rest !== '') throw new Error(`unexpected ${JSON.stringify(rest)} after the series`);
  return labels;
});

const histogram = fromText<FloatHistogram | undefined>(undefined, (text) => {
  const [point, ...rest] = parsePoints(text);
  if (point === undefined) return undefined;
  if (point.kind !== 'histogram' || rest.length > 0) throw new Error('expected exactly one histogram');
  return point.histogram;
});

const inputSeries = object<InputSeries>(
  { labels: field('series', metric), points: field('values', fromText<Iterable<Point>>([], parseSequence)) },
  ({ labels }, report) => {
    if (labels.size === 0) report('series is required', 'series');
  },
);

const expectedAlert = object<ExpectedAlert>({
  labels: field('exp_labels', map(string)),
  annotations: field('exp_annotations', map(string)),
});

const alertCase = object<AlertCase>(
  {
    evalTimeMs: field('eval_time', duration),
    alertname: field('alertname', string),
    alerts: field('exp_alerts', list(expectedAlert)),
  },
  ({ alertname }, report) => {
    if (alertname === '') report('alertname is required', 'alertname');
  },
);

const sample = object<Required<Sample>>({
  labels: field('labels', metric),
  value: field('value', float),
  histogram: field('histogram', histogram),
});

const queryCase = object<QueryCase>({
  evalTimeMs: field('eval_time', duration),
  expr: field('expr', string),
  samples: field('exp_samples', list(sample)),
});

const ruleTest = object<RuleTest>({
  name: field('name', string),
  intervalMs: field('interval', duration),
  startMs: field('start_timestamp', fromText(0, parseTimestamp)),
  series: field('input_series', list(inputSeries)),
  alertCases: field('alert_rule_test', list(alertCase)),
  queryCases: field('promql_expr_test', list(queryCase)),
  externalLabels: field('external_labels', map(string)),
  externalUrl: field('external_url', string),
});

const testFile = object<TestFile>(
  {
    ruleFiles: field('rule_files', list(decode.filePath)),
    evaluationIntervalMs: field('evaluation_interval', duration),
    groupOrder: field('group_eval_order', list(string)),
    fuzzyCompare: field('fuzzy_compare', bool),
    tests: field('tests', list(ruleTest)),
  },
  ({ groupOrder }, report) => {
    const repeated = groupOrder.find((name, index) => groupOrder.indexOf(name) !== index);
    if (repeated !== undefined) report(`group "${repeated}" is listed twice`, 'group_eval_order');
  },
);

/** Throws ConfigError. */
export function parseTestFile(text: string, file: string): TestFile {
  const { value } = decodeYaml(text, testFile, { file, directory: dirname(file) });
  return { ...value, evaluationIntervalMs: value.evaluationIntervalMs || defaultIntervalMs };
}
