/** Converts between a rule and the editor's fields. */
import type { Labels, Rule, RuleGroup } from '../../api/types.ts';
import { formatMatchers, matchersOf, parseFilter } from '../../lib/matchers.ts';
import { formatDuration, parseDuration } from '../../lib/time.ts';
import { compared, conditionOf, metricsOf } from '../query/expression.ts';
import { readThreshold } from './thresholds.ts';

/** As in a rule file. */
export interface RuleConfig {
  alert?: string;
  record?: string;
  expr: string;
  for?: string;
  keep_firing_for?: string;
  labels?: Labels;
  annotations?: Labels;
}

export interface GroupConfig {
  name: string;
  interval?: string;
  query_offset?: string;
  limit?: number;
  source_tenants?: string[];
  rules: RuleConfig[];
}

/**
 * The fields as the user typed them. `kind` is `alert` or `record`. Without an operator, `value` is the whole
 * condition.
 */
export type Draft = Record<
  | 'kind'
  | 'name'
  | 'value'
  | 'operator'
  | 'threshold'
  | 'for'
  | 'keep'
  | 'labels'
  | 'summary'
  | 'description'
  | 'runbook',
  string
>;

export const nameOf = ({ alert, record }: RuleConfig) => alert ?? record ?? '';
export const isRecording = ({ kind }: Draft) => kind === 'record';

const isNumber = (text: string) => /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(text.trim());
const unlessEmpty = (labels: Labels = {}) => (Object.keys(labels).length > 0 ? labels : undefined);

const durationText = (seconds = 0) => (seconds > 0 ? formatDuration(seconds * 1000) : undefined);

function configOf({ type, name, query, duration, keepFiringFor, labels, annotations }: Rule): RuleConfig {
  return {
    [type === 'alerting' ? 'alert' : 'record']: name,
    expr: query,
    for: durationText(duration),
    keep_firing_for: durationText(keepFiringFor),
    labels: unlessEmpty(labels),
    annotations: unlessEmpty(annotations),
  };
}

export const groupConfigOf = (group: RuleGroup): GroupConfig => ({
  name: group.name,
  interval: durationText(group.interval),
  query_offset: durationText(group.queryOffset),
  limit: group.limit,
  source_tenants: group.sourceTenants,
  rules: group.rules.map(configOf),
});

/** The group's recording rules that the expression reads, directly or through others. Their results may not be stored yet. */
export function recordingRulesFor(expr: string, { rules }: GroupConfig): RuleConfig[] {
  const names = new Set(metricsOf(expr));
  for (const name of names)
    for (const used of rules.flatMap((rule) => (rule.record === name ? metricsOf(rule.expr) : [])))
      names.add(used);
  return rules.filter(({ record = '' }) => names.has(record));
}

type Condition = Pick<Draft, 'value' | 'operator' | 'threshold'>;

function split(expr: string): Condition {
  const { value, operator = '', threshold = '', isPartial } = conditionOf(expr);
  return isNumber(threshold) && !isPartial
    ? { value, operator, threshold }
    : { value: expr.trim(), operator: '', threshold: '' };
}

export const isCondition = (expr: string) =>
  conditionOf(expr).operator !== undefined || /^\s*absent(_over_time)?\s*\(/.test(expr);

/** A query that is not yet a condition gets a threshold. */
export const conditionFor = (expr: string): Condition =>
  isCondition(expr) ? split(expr) : { value: expr, operator: '>', threshold: '' };

export function draftOf(rule: RuleConfig): Draft {
  const { record, expr, for: hold, keep_firing_for: keep, labels, annotations } = rule;
  const { summary = '', description = '', runbook_url: runbook = '' } = annotations ?? {};
  return {
    kind: record === undefined ? 'alert' : 'record',
    name: nameOf(rule),
    ...(record === undefined
      ? split(String(expr))
      : { value: String(expr).trim(), operator: '', threshold: '' }),
    for: String(hold ?? ''),
    keep: String(keep ?? ''),
    labels: formatMatchers(matchersOf(labels ?? {})),
    summary,
    description,
    runbook,
  };
}

export function newDraft(expr: string, title: string, kind = 'alert'): Draft {
  if (kind === 'record') return draftOf({ record: '', expr });
  const words =
    (title || metricsOf(expr)[0]?.replace(/_(total|bucket|count|sum)$/, '') || '').match(/[\p{L}\d]+/gu) ??
    [];
  const alert = words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('');
  return { ...draftOf({ alert, expr, for: '5m', labels: { severity: 'warning' } }), ...conditionFor(expr) };
}

const joined = ({ value, operator, threshold }: Condition) =>
  operator ? compared(value.trim(), operator, readThreshold(threshold, value).number ?? '') : value.trim();

/** The rule, or the errors by field. Whatever the fields do not cover is kept from `original`. */
export function readDraft(
  draft: Draft,
  original?: RuleConfig,
): { errors: Partial<Draft>; rule?: RuleConfig } {
  const errors: Partial<Draft> = {};
  const { matchers, words } = parseFilter(draft.labels);
  if (!draft.value.trim()) errors.value = 'Enter a query';
  const { error } = readThreshold(draft.threshold, draft.value);
  if (draft.operator && error) errors.threshold = error;
  if (
    isRecording(draft) &&
    !/^([a-zA-Z_:][\w:]*)?$/.test(draft.name.trim()) &&
    draft.name !== original?.record
  )
    errors.name = 'Use letters, digits, _ and :';
  if (words.length > 0 || matchers.some(({ isEqual, isRegex }) => !isEqual || isRegex))
    errors.labels = 'Write each label as name="value"';
  const duration = (field: 'for' | 'keep') => {
    const text = draft[field].replaceAll(' ', '');
    if (/^(0[smh]?)?$/.test(text)) return undefined;
    if (parseDuration(text) === undefined) errors[field] = 'Use a duration such as 5m';
    return text;
  };
  const annotations: Labels = {
    ...original?.annotations,
    summary: draft.summary,
    description: draft.description,
    runbook_url: draft.runbook.trim(),
  };
  for (const name of ['summary', 'description', 'runbook_url'])
    if (!annotations[name]) delete annotations[name];
  const expr = original && joined(draft) === joined(draftOf(original)) ? original.expr : joined(draft);
  const labels = unlessEmpty(Object.fromEntries(matchers.map(({ name, value }) => [name, value])));
  const rule = isRecording(draft)
    ? { ...original, record: draft.name.trim() || 'new:rule', expr, labels }
    : {
        ...original,
        alert: draft.name.trim() || 'NewAlert',
        expr,
        for: duration('for'),
        keep_firing_for: duration('keep'),
        labels,
        annotations: unlessEmpty(annotations),
      };
  return Object.keys(errors).length > 0 ? { errors } : { errors, rule };
}

/** Ignores the order of fields and the spelling of durations. */
export function isSameRule(...pair: [RuleConfig, RuleConfig]): boolean {
  const [a, b] = pair.map(({ alert, record, expr, for: hold, keep_firing_for: keep, labels, annotations }) =>
    JSON.stringify([
      alert,
      record,
      expr,
      [hold, keep].map((text) => parseDuration(String(text))),
      [labels, annotations].map((set) => Object.entries(set ?? {}).sort()),
    ]),
  );
  return a === b;
}

/**
 * Returns the group with `rule` added, or with `original` replaced by it. Without `rule`, `original` is
 * removed. Throws rather than overwrite or duplicate another user's rule.
 */
export function withRule(
  group: GroupConfig,
  rule: RuleConfig | undefined,
  original?: RuleConfig,
): GroupConfig {
  const rules = group.rules ?? [];
  const at = rules.findIndex((one) => original && isSameRule(one, original));
  if (original && at < 0)
    throw new Error(
      'The rule was changed or deleted after you opened it. Reload the page to compare with its current version.',
    );
  if (!rule) return { ...group, rules: rules.filter((_, position) => position !== at) };
  const identity = ({ alert, record, labels }: RuleConfig) =>
    JSON.stringify([alert, record, Object.entries(labels ?? {}).sort()]);
  if (!original && rules.some((one) => identity(one) === identity(rule)))
    throw new Error(`The group ${group.name} already has a rule ${nameOf(rule)} with these labels.`);
  return { ...group, rules: original ? rules.with(at, rule) : [...rules, rule] };
}
