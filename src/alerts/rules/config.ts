// Parses the groups of a rule file. The caller supplies the checks for expressions and templates.

import {
  type Decoder,
  decode,
  decodeYaml,
  decodeYamlDocuments,
  type Fields,
  type Report,
  type Scope,
  type YamlNode,
} from '../../lib/config/index.ts';
import { isValidLabelName, isValidMetricName, metricTypes, tenantProblem } from '../../lib/model/index.ts';
import { ParseError } from '../../lib/promql/index.ts';
import type { Confinement } from './confinement.ts';
import { withObjects, withoutObjects } from './kubernetes_objects.ts';
import { type Slo, type SloGroup, sloGroups, sloId } from './slo/slo_rules.ts';
import { checkQueries, isSlothFile, slothFile } from './slo/sloth_file.ts';
import type { PartialDataPolicy } from './types.ts';

const { field, string, int, bool, duration, list, checked, optional } = decode;

/** A rule's text: a recording rule has `record` set, an alerting rule `alert`; never both. */
export interface RuleConfig {
  readonly record: string;
  readonly alert: string;
  readonly expr: string;
  readonly forMs: number;
  readonly keepFiringForMs: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly metadata?: RuleMetadata;
}

/** Describes the results of a recording rule. */
interface RuleMetadata {
  readonly help: string;
  readonly type: string;
  readonly unit: string;
  /** The type and the unit become labels of the results. */
  readonly setsLabels?: true;
}

/** A group as it was written. The rules API stores it as JSON in Raft and in backups, so later releases must be able to read it. */
export interface GroupDefinition {
  readonly name: string;
  /** 0: the global evaluation interval applies. */
  readonly intervalMs: number;
  /** undefined: the global rule_query_offset applies. */
  readonly queryOffsetMs: number | undefined;
  /** The maximum number of series or alerts per rule. 0: no limit. */
  readonly limit: number;
  readonly labels: Readonly<Record<string, string>>;
  /** Absent: hold. */
  readonly partialData?: PartialDataPolicy;
  /** Evaluations are at whole multiples of the interval. */
  readonly isAligned?: true;
  /** The offset fields as written, if the group uses Mimir's `evaluation_delay`: clients compare what they read back. */
  readonly writtenOffsets?: {
    readonly evaluationDelayMs: number;
    readonly queryOffsetMs: number | undefined;
  };
  readonly tenant?: string | undefined;
  /** The tenants that the group reads, in place of its own. */
  readonly sourceTenants?: readonly string[];
  readonly rules: readonly RuleConfig[];
}

export interface RuleGroupConfig extends GroupDefinition {
  /** The path of the rule file as configured, the ID of a Kubernetes object, or see `apiFile`. */
  readonly file: string;
  /** `file` names a Kubernetes object, so it is the same on all nodes. */
  readonly isObject?: true;
  /** Present if the group comes from the rules API. */
  readonly namespace?: string;
  /** The named team that owns it. */
  readonly team?: string | undefined;
  /** Keeps the IDs of teams apart: the name of the team that created the group. It stays when the owner changes. */
  readonly qualifier?: string | undefined;
  /** Set by the node, from the group's tenant and owners. */
  readonly confinement?: Confinement | undefined;
}

/** Validators for expressions and templates. Each returns an error message, or undefined. */
export interface RuleFileChecks {
  readonly validateExpr: (text: string) => string | undefined;
  readonly validateTemplate: (text: string) => string | undefined;
  /** Whether a valid expression has results without the label. */
  readonly dropsLabel?: (expr: string, label: string) => boolean;
  /** The feature `type-and-unit-labels` is on. */
  readonly hasTypeLabels?: boolean;
  /** Limits the total length of all strings, which YAML aliases can expand far beyond the file. Default: no limit. */
  readonly charactersMax?: number;
  /** Gets what is valid but has no effect. */
  readonly warn?: (message: string) => void;
  /** Labels that the node sets on all results, whatever an SLO's labels say. */
  readonly enforcedLabels?: readonly string[];
  /** Extra validation by the caller. `report` takes the name of a group field or the index of a rule. */
  readonly validateGroup?: (
    group: GroupDefinition,
    report: (message: string, at: string | number) => void,
  ) => void;
}

/** A rule or group, with a function that reports errors at its line. */
interface Placed<T> {
  readonly value: T;
  readonly report: Report;
}

function placed<T extends object>(fields: Parameters<typeof decode.object<T>>[0]): Decoder<Placed<T>> {
  return decode.section<T, Placed<T>>(fields, (value, report) => ({ value, report }));
}

const ruleMetadata = decode.object<Omit<RuleMetadata, 'setsLabels'>>({
  help: field('help', string),
  type: field(
    'type',
    checked(string, (type) =>
      type === '' || metricTypes.has(type) ? undefined : `invalid metric type "${type}" in recording rule`,
    ),
  ),
  unit: field('unit', string),
});

type RawRule = Omit<RuleConfig, 'metadata'> & { readonly metadata?: RuleMetadata | undefined };

const rule = placed<RawRule>({
  record: field('record', string),
  alert: field('alert', string),
  expr: field('expr', string),
  forMs: field('for', duration),
  keepFiringForMs: field('keep_firing_for', duration),
  labels: field('labels', decode.map(string)),
  annotations: field('annotations', decode.map(string)),
  metadata: decode.newerField('metadata', optional(ruleMetadata)),
});

interface RawGroup
  extends Pick<GroupDefinition, 'name' | 'intervalMs' | 'queryOffsetMs' | 'limit' | 'labels'> {
  readonly partialData: string;
  readonly partialResponseStrategy: string;
  readonly evaluationDelayMs: number | undefined;
  readonly isAligned: boolean;
  readonly tenant: string | undefined;
  readonly sourceTenants: readonly string[];
  readonly rules: readonly Placed<RawRule>[];
}

const groupFields: Fields<RawGroup> = {
  name: field('name', string),
  intervalMs: field('interval', duration),
  queryOffsetMs: field('query_offset', optional(duration)),
  limit: field('limit', int),
  labels: field('labels', decode.map(string)),
  partialData: field('partial_data', string),
  partialResponseStrategy: field('partial_response_strategy', string),
  evaluationDelayMs: field('evaluation_delay', optional(duration)),
  isAligned: field('align_evaluation_time_on_interval', bool),
  // A field without a value decodes as empty, which must not be mistaken for "no restriction".
  tenant: field<string | undefined>('tenant', string, undefined),
  sourceTenants: field(
    'source_tenants',
    list(checked(string, tenantProblem), { nullItem: 'a tenant is missing' }),
  ),
  rules: field('rules', list(rule, { skipsNull: true })),
};

interface RawFile {
  /** mimirtool's name for the file. */
  readonly namespace: string;
  readonly groups: readonly Placed<RawGroup>[];
}

/**
 * Parses a rule file. As in Prometheus, only the first YAML document is read, unless it has SLOs. Throws a ConfigError that
 * lists every invalid group and rule.
 */
export function parseRuleFile(
  text: string,
  file: string,
  checks: RuleFileChecks,
  options: { readonly ignoreUnknownFields?: boolean } = {},
): readonly RuleGroupConfig[] {
  const decoder = (): Decoder<RuleNamespace> =>
    options.ignoreUnknownFields ? fileDecoder(checks) : withoutObjects(fileDecoder(checks));
  const first = decodeYaml(text, decoder(), { file, ...options }).value;
  if (first.slos === undefined && checks.warn !== undefined && hasFurtherDocuments(text, file))
    checks.warn(
      `rule file ${file} has several YAML documents, and only the first is read; put all groups into one, or use "torchring rules load"`,
    );
  const documents = first.slos ? decodeYamlDocuments(text, decoder(), { file, ...options }) : [first];
  return documents.flatMap(({ groups }) => groups).map((definition) => ({ ...definition, file }));
}

function hasFurtherDocuments(text: string, file: string): boolean {
  if (!/[\r\n](---|\.\.\.)/.test(text)) return false;
  try {
    return decodeYamlDocuments(text, { zero: false, decode: () => true }, { file }).includes(true, 1);
  } catch {
    // The first document is valid, so the error is in a later one.
    return true;
  }
}

/** Reads every document of a rule file, as mimirtool does, and Kubernetes objects too. Throws ConfigError. */
export function parseNamespaces(
  text: string,
  file: string,
  checks: RuleFileChecks,
  options: { readonly ignoreUnknownFields?: boolean } = {},
): RuleNamespace[] {
  const used = { characters: 0 };
  return decodeYamlDocuments(
    text,
    withObjects(() => fileDecoder(checks, used)),
    { file, ...options },
  ).flat();
}

/** Reads a single group, as the rules API takes it. Undefined unless the text has exactly one document. Throws ConfigError. */
export function parseRuleGroup(
  text: string,
  file: string,
  checks: RuleFileChecks,
): GroupDefinition | undefined {
  const used = { characters: 0 };
  const decoder = decode.section<RawGroup, GroupDefinition>(groupFields, (value, report, scope) => {
    if (scope !== undefined) checkGroups([{ value, report }], checks, used);
    return definitionOf(value, checks);
  });
  const [first, second] = decodeYamlDocuments(text, optional(decoder), { file }).filter((one) => one);
  return second === undefined ? first : undefined;
}

export interface ExpandedSlo {
  readonly id: string;
  /** A Sloth file with this SLO alone, as JSON. */
  readonly source: object;
  readonly groups: readonly GroupDefinition[];
}

interface RuleNamespace {
  readonly namespace: string;
  readonly groups: readonly GroupDefinition[];
  /** Present if the groups were expanded from Sloth's format. */
  readonly slos?: readonly ExpandedSlo[];
}

function fileDecoder(checks: RuleFileChecks, used = { characters: 0 }): Decoder<RuleNamespace> {
  const sloIds = new Set<string>();
  const plain = decode.section<RawFile, RuleNamespace>(
    {
      namespace: field('namespace', string),
      groups: field('groups', list(placed(groupFields), { skipsNull: true })),
    },
    ({ namespace, groups }) => {
      checkGroups(groups, checks, used);
      return { namespace, groups: groups.map(({ value }) => definitionOf(value, checks)) };
    },
  );
  const expandSlos = (node: YamlNode, scope: Scope): RuleNamespace => {
    const slos: ExpandedSlo[] = [];
    const isValid = (): boolean => scope.context.problems.length === 0;
    for (const placedSlo of slothFile.decode(node, scope)) {
      const { slo, source, report } = placedSlo;
      if (sloIds.has(sloId(slo)))
        report(
          `SLO "${sloId(slo)}" is repeated in the same file; give each environment a file of its own`,
          'name',
        );
      sloIds.add(sloId(slo));
      checkQueries(placedSlo, checks.validateExpr);
      // One mistake in an SLO is in many of its rules.
      const reportFirst: Report = (message) => (isValid() ? report(message) : undefined);
      const expanded = placedGroups(slo, checks, reportFirst);
      checkGroups(expanded, checks, used);
      if (!isValid()) break;
      slos.push({ id: sloId(slo), source, groups: expanded.map(({ value }) => definitionOf(value, checks)) });
    }
    return { namespace: '', groups: slos.flatMap(({ groups }) => groups), slos };
  };
  return {
    zero: plain.zero,
    decode: (node, scope) => (isSlothFile(node) ? expandSlos(node, scope) : plain.decode(node, scope)),
  };
}

function placedGroups(slo: Slo, { enforcedLabels = [] }: RuleFileChecks, report: Report): Placed<RawGroup>[] {
  // The SLO's rules select their own results by these labels.
  const labels = Object.fromEntries(
    Object.entries(slo.labels).filter(([name]) => !enforcedLabels.includes(name)),
  );
  try {
    return sloGroups({ ...slo, labels }).map((group) => placedGroup(group, report));
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    report(`could not parse expression: ${error.message}`);
    return [];
  }
}

function placedGroup(group: SloGroup, report: Report): Placed<RawGroup> {
  const rules = group.rules.map((one) => ({ value: { ...rule.zero.value, ...one }, report }));
  return { value: { ...decode.object(groupFields).initial(), name: group.name, rules }, report };
}

const strategies: ReadonlyMap<string, PartialDataPolicy> = new Map([
  ['abort', 'hold'],
  ['warn', 'evaluate'],
]);

/** Unused optional fields are absent, so that a group's digest is the same as on nodes of the previous release. */
function definitionOf(raw: RawGroup, { hasTypeLabels }: RuleFileChecks): GroupDefinition {
  const { name, intervalMs, queryOffsetMs, evaluationDelayMs, limit, labels, tenant, sourceTenants } = raw;
  const partialData = isPolicy(raw.partialData)
    ? raw.partialData
    : strategies.get(raw.partialResponseStrategy.toLowerCase());
  return {
    name,
    intervalMs,
    queryOffsetMs: queryOffsetMs || (evaluationDelayMs ?? queryOffsetMs),
    limit,
    labels,
    rules: raw.rules.map(({ value: { metadata, ...rest } }) =>
      metadata ? { ...rest, metadata: { ...metadata, ...(hasTypeLabels && { setsLabels: true }) } } : rest,
    ),
    ...(partialData && { partialData }),
    ...(evaluationDelayMs !== undefined && { writtenOffsets: { evaluationDelayMs, queryOffsetMs } }),
    ...(raw.isAligned && { isAligned: true }),
    ...(tenant !== undefined && { tenant }),
    ...(sourceTenants.length > 0 && { sourceTenants }),
  };
}

const isPolicy = (text: string): text is PartialDataPolicy => text === 'hold' || text === 'evaluate';

function charactersOf({ labels, rules }: RawGroup): number {
  const lengthOf = (texts: readonly string[]): number => texts.reduce((sum, { length }) => sum + length, 0);
  const ofMap = (map: RawGroup['labels']): number => lengthOf(Object.entries(map).flat());
  const inherited = ofMap(labels);
  return rules.reduce(
    (sum, { value }) =>
      sum +
      inherited +
      lengthOf([value.alert, value.record, value.expr]) +
      ofMap(value.labels) +
      lengthOf([value.metadata?.help ?? '', value.metadata?.unit ?? '']) +
      ofMap(value.annotations),
    0,
  );
}

function checkGroups(
  groups: readonly Placed<RawGroup>[],
  checks: RuleFileChecks,
  used: { characters: number },
): void {
  const { charactersMax = Number.POSITIVE_INFINITY } = checks;
  const seen = new Set<string>();
  for (const { value, report } of groups) {
    used.characters += charactersOf(value);
    if (used.characters > charactersMax) {
      report(
        `the rules have more than ${charactersMax} characters with their aliases and group labels expanded`,
      );
      return;
    }
    if (value.name === '') report('group name must not be empty', 'name');
    if (seen.has(value.name)) report(`group name "${value.name}" is repeated in the same file`, 'name');
    seen.add(value.name);
    if (value.partialData !== '' && !isPolicy(value.partialData)) {
      report(`partial_data must be "hold" or "evaluate", got "${value.partialData}"`, 'partial_data');
    }
    checkExtensions(value, report);
    checkLabels(value.labels, report);
    for (const [index, placedRule] of value.rules.entries()) {
      const name = placedRule.value.alert || placedRule.value.record;
      const prefix = `group "${value.name}", rule ${index + 1}, "${name}": `;
      checkRule(placedRule.value, (message, at) => placedRule.report(prefix + message, at), checks);
    }
    checks.validateGroup?.(definitionOf(value, checks), (message, at) =>
      typeof at === 'string' ? report(message, at) : value.rules[at]?.report(message),
    );
  }
}

/** The fields of Thanos and Mimir. */
function checkExtensions(
  { partialResponseStrategy: strategy, tenant, ...raw }: RawGroup,
  report: Report,
): void {
  if (strategy !== '' && !strategies.has(strategy.toLowerCase()))
    report(
      `partial_response_strategy must be "abort" or "warn", got "${strategy}"`,
      'partial_response_strategy',
    );
  if (raw.evaluationDelayMs && raw.queryOffsetMs && raw.evaluationDelayMs !== raw.queryOffsetMs)
    report('evaluation_delay is the former name of query_offset; set only one of them', 'evaluation_delay');
  const problem = tenant === undefined ? undefined : tenantProblem(tenant);
  if (problem !== undefined) report(problem, 'tenant');
}

function checkLabels(labels: Readonly<Record<string, string>>, report: Report): void {
  for (const [name, value] of Object.entries(labels)) {
    if (!isValidLabelName(name) || name === '__name__') report(`invalid label name: ${name}`, 'labels');
    if (!value.isWellFormed()) report(`invalid label value: ${value}`, 'labels');
  }
}

function checkRule(config: RawRule, report: Report, checks: RuleFileChecks): void {
  if (config.record !== '' && config.alert !== '') {
    report("only one of 'record' and 'alert' must be set", 'alert');
  }
  if (config.record === '' && config.alert === '') report("one of 'record' or 'alert' must be set");
  if (config.expr === '') report("field 'expr' must be set in rule", 'expr');
  else {
    const problem = checks.validateExpr(config.expr);
    if (problem !== undefined) report(`could not parse expression: ${problem}`, 'expr');
  }
  if (config.record !== '') checkRecording(config, report);
  else if (config.metadata !== undefined) report("invalid field 'metadata' in alerting rule", 'metadata');
  checkLabels(config.labels, report);
  for (const name of Object.keys(config.annotations)) {
    if (!isValidLabelName(name)) report(`invalid annotation name: ${name}`, 'annotations');
  }
  if (config.alert !== '') checkTemplates(config, report, checks);
}

function checkRecording(config: RawRule, report: Report): void {
  if (Object.keys(config.annotations).length > 0) {
    report("invalid field 'annotations' in recording rule", 'annotations');
  }
  if (config.forMs !== 0) report("invalid field 'for' in recording rule", 'for');
  if (config.keepFiringForMs !== 0) {
    report("invalid field 'keep_firing_for' in recording rule", 'keep_firing_for');
  }
  if (!isValidMetricName(config.record)) report(`invalid recording rule name: ${config.record}`, 'record');
  if (/[{}]/.test(config.record)) {
    report(`braces present in the recording rule name; should it be in expr?: ${config.record}`, 'record');
  }
}

function checkTemplates(config: RawRule, report: Report, checks: RuleFileChecks): void {
  for (const [kind, at, texts] of [
    ['label', 'labels', config.labels],
    ['annotation', 'annotations', config.annotations],
  ] as const) {
    for (const [name, text] of Object.entries(texts)) {
      const problem = checks.validateTemplate(text);
      if (problem !== undefined) report(`${kind} "${name}": ${problem}`, at);
    }
  }
}
