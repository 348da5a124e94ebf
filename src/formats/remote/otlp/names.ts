/**
 * Translates OpenTelemetry names to metric and label names as prometheus/otlptranslator does ("Prometheus and
 * OpenMetrics Compatibility" in the OpenTelemetry specification). Depending on the strategy, units and types become
 * suffixes and other characters become underscores.
 */
import type { OtlpMetric } from './model.ts';

export interface NameRules {
  /** Units and `_total`, `_ratio` are added. */
  readonly withSuffixes: boolean;
  /** Characters that are invalid in classic names are kept. */
  readonly allowUtf8: boolean;
  /** A label that begins with one underscore gets `key` before it. */
  readonly sanitizeUnderscore: boolean;
  /** Several underscores in a row stay so in label names. */
  readonly preserveUnderscores: boolean;
}

const units: ReadonlyMap<string, string> = new Map([
  ['d', 'days'],
  ['h', 'hours'],
  ['min', 'minutes'],
  ['s', 'seconds'],
  ['ms', 'milliseconds'],
  ['us', 'microseconds'],
  ['ns', 'nanoseconds'],
  ['By', 'bytes'],
  ['KiBy', 'kibibytes'],
  ['MiBy', 'mebibytes'],
  ['GiBy', 'gibibytes'],
  ['TiBy', 'tibibytes'],
  ['KBy', 'kilobytes'],
  ['MBy', 'megabytes'],
  ['GBy', 'gigabytes'],
  ['TBy', 'terabytes'],
  ['m', 'meters'],
  ['V', 'volts'],
  ['A', 'amperes'],
  ['J', 'joules'],
  ['W', 'watts'],
  ['g', 'grams'],
  ['Cel', 'celsius'],
  ['Hz', 'hertz'],
  ['1', ''],
  ['%', 'percent'],
]);

const perUnits: ReadonlyMap<string, string> = new Map([
  ['s', 'second'],
  ['m', 'minute'],
  ['h', 'hour'],
  ['d', 'day'],
  ['w', 'week'],
  ['mo', 'month'],
  ['y', 'year'],
]);

/** `By/s` gives `bytes` and `per_second`. Text in braces is an annotation and is dropped. */
function unitSuffixes(unit: string): { readonly main: string; readonly per: string } {
  const slash = unit.indexOf('/');
  const mainUnit = (slash < 0 ? unit : unit.slice(0, slash)).trim();
  const perUnit = slash < 0 ? '' : unit.slice(slash + 1).trim();
  const isRemark = (text: string): boolean => text.includes('{') || text.includes('}');
  const main = mainUnit === '' || isRemark(mainUnit) ? '' : (units.get(mainUnit) ?? mainUnit);
  const per = perUnit === '' || isRemark(perUnit) ? '' : (perUnits.get(perUnit) ?? perUnit);
  return { main, per: per === '' ? '' : `per_${per}` };
}

/** Only gauges with unit 1: many counters have that unit without being ratios. */
function isRatio({ unit, kind }: OtlpMetric): boolean {
  return unit === '1' && kind === 'gauge';
}

/** The name of the metric's series, without what histograms and summaries add to it. */
export function metricName(metric: OtlpMetric, { withSuffixes, allowUtf8 }: NameRules): string {
  if (allowUtf8) return withSuffixes ? suffixed(metric) : metric.name;
  const tokens = metric.name.split(withSuffixes ? /[^a-zA-Z0-9:]+/u : /[^a-zA-Z0-9:_]+/u);
  const parts = tokens.filter((token) => token !== '');
  const name = (withSuffixes ? normalized(parts, metric) : parts).join('_');
  return /^[0-9]/.test(name) ? `_${name}` : name;
}

function suffixed(metric: OtlpMetric): string {
  const { main, per } = unitSuffixes(metric.unit);
  const suffixes = [per, metric.isMonotonic ? 'total' : '', isRatio(metric) ? 'ratio' : ''].filter(Boolean);
  const stem = suffixes.reduceRight(withoutSuffix, metric.name);
  return [stem.endsWith(main) ? stem : `${stem}_${main}`, ...suffixes].join('_');
}

/** As in Prometheus, any character before the suffix counts as its delimiter. */
function withoutSuffix(name: string, suffix: string): string {
  return name.endsWith(suffix) && name.length > suffix.length + 1 ? name.slice(0, -suffix.length - 1) : name;
}

/** The unit as metadata has it: `By/s` gives `bytes_per_second`. */
export function unitName(unit: string): string {
  const { main, per } = unitSuffixes(unit);
  return [main, per].map(cleanUnit).filter(Boolean).join('_').replace(/_$/, '');
}

function cleanUnit(unit: string): string {
  return unit
    .replace(/[^a-zA-Z0-9:]/gu, '_')
    .replace(/__+/g, '_')
    .replace(/^_/, '');
}

function normalized(tokens: readonly string[], metric: OtlpMetric): string[] {
  const suffixes = unitSuffixes(metric.unit);
  let main = cleanUnit(suffixes.main);
  let per = cleanUnit(suffixes.per);
  if (tokens.includes(main)) main = '';
  per = per === 'per_' ? '' : per.replace(/_$/, '');
  if (tokens.includes(per)) per = '';
  if (per !== '') main = main.replace(/_$/, '');
  let parts = [...tokens, main, per].filter((part, i) => i < tokens.length || part !== '');
  const atEnd = (suffix: string): void => {
    parts = [...parts.filter((part) => part !== suffix), suffix];
  };
  if (metric.isMonotonic) atEnd('total');
  if (isRatio(metric)) atEnd('ratio');
  return parts;
}

/** The name of the label that an attribute becomes. */
export function labelName(key: string, rules: NameRules): string {
  if (rules.allowUtf8 || key === '') return key;
  let name = key.replace(/[^a-zA-Z0-9]/gu, '_');
  if (!rules.preserveUnderscores) {
    const affix = /^__.*__$/s.test(key) ? '__' : '';
    name = affix + name.slice(affix.length, name.length - affix.length).replace(/__+/g, '_') + affix;
  }
  if (/^[0-9]/.test(name)) return `key_${name}`;
  return rules.sanitizeUnderscore && /^_(?!_)/.test(name) ? `key${name}` : name;
}
