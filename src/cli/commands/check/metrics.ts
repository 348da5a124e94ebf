/** `torchring check metrics`: checks an exposition against Prometheus' naming conventions, with promtool's messages. */
import { atOnce, errorText } from '../../../lib/base/index.ts';
import { type ParsedFamily, parseText } from '../../../services/pushgateway/index.ts';
import type { CliOutput } from '../../command.ts';
import { lintExitCode } from './lint.ts';

export interface MetricsOptions {
  readonly extended?: boolean;
  readonly lint: 'all' | 'none';
}

/** Each base unit, and then the units that it should replace. */
const units: readonly (readonly string[])[] = [
  ['amperes'],
  ['bytes', 'bits'],
  ['celsius', 'fahrenheit', 'rankine'],
  ['grams', 'ounces', 'pounds'],
  ['joules', 'calories'],
  ['kelvin', 'kelvins'],
  ['meters', 'inches', 'miles', 'yards'],
  ['metres'],
  ['seconds', 'minutes', 'hours', 'days', 'weeks'],
  ['volts'],
];
/** "mibi" is promtool's spelling. */
const unitPrefix =
  /^(pico|nano|micro|milli|centi|deci|deca|hecto|kilo|mega|giga|tera|peta|(ki|mi|gi|te|pe)bi)/;
const abbreviation = /^([mun]?s|sec|[kmgtp]?b|[mhd])$/;
const camelCase = /[a-z][A-Z]/;

/** Returns the exit code. */
export function checkMetrics(body: Buffer, { extended, lint }: MetricsOptions, output: CliOutput): number {
  if (lint === 'none' && !extended) {
    output.error('error: --lint=none leaves nothing to check without --extended\n');
    return 1;
  }
  let families: ParsedFamily[];
  try {
    families = atOnce(parseText(body, Number.POSITIVE_INFINITY));
  } catch (error) {
    output.error(`error while linting: ${errorText(error)}\n`);
    return 1;
  }
  const findings = (lint === 'none' ? [] : families).flatMap((family) =>
    [...lintName(family), ...lintSuffix(family), ...lintLabels(family)].map(
      (text) => `${family.name} ${text}\n`,
    ),
  );
  output.error(findings.sort().join(''));
  if (extended) output.out(cardinalityTable(families));
  return findings.length > 0 ? lintExitCode : 0;
}

function* lintName({ name, type, help }: ParsedFamily): Generator<string> {
  if (help === undefined) yield 'no help text';
  if (name.includes(':')) yield "metric names should not contain ':'";
  if (camelCase.test(name)) yield "metric names should be written in 'snake_case' not 'camelCase'";
  for (const word of new Set(name.toLowerCase().split('_').slice(1))) {
    if (abbreviation.test(word)) yield 'metric names should not contain abbreviated units';
    if (word === type && type !== 'untyped') yield `metric name should not include type '${type}'`;
  }
  const baseOf = (word: string): string | undefined =>
    units.find((names) => names.includes(word.replace(unitPrefix, '')))?.[0];
  const unit = name.split('_').find(baseOf);
  if (unit !== undefined && unit !== baseOf(unit))
    yield `use base unit "${baseOf(unit)}" instead of "${unit}"`;
}

const suffixOwners: Readonly<Record<string, readonly string[]>> = {
  _total: ['counter'],
  _bucket: ['histogram'],
  _count: ['histogram', 'summary'],
  _sum: ['histogram', 'summary'],
};
const labelOwners = new Map([
  ['le', 'histogram'],
  ['quantile', 'summary'],
]);

function* lintSuffix({ name, type }: ParsedFamily): Generator<string> {
  if (type === 'counter' && !name.endsWith('_total')) yield 'counter metrics should have "_total" suffix';
  for (const [suffix, owners] of Object.entries(suffixOwners))
    if (name.endsWith(suffix) && type !== 'untyped' && !owners.includes(type))
      yield `non-${owners.join(' and non-')} metrics should not have "${suffix}" suffix`;
}

function* lintLabels({ type, metrics }: ParsedFamily): Generator<string> {
  const seen = new Set<string>();
  for (const { labels } of metrics) {
    const key = JSON.stringify(labels);
    if (seen.has(key)) yield 'metric not unique';
    seen.add(key);
    for (const [name] of labels) {
      if (camelCase.test(name)) yield "label names should be written in 'snake_case' not 'camelCase'";
      const owner = labelOwners.get(name) ?? type;
      if (owner !== type && type !== 'untyped') yield `non-${owner} metrics should not have "${name}" label`;
    }
  }
}

function seriesOf({ metrics }: ParsedFamily): number {
  return metrics.reduce((sum, { values }) => {
    const parts = values.histogram?.bucket ?? values.summary?.quantile;
    return sum + (parts === undefined ? 1 : parts.length + 2);
  }, 0);
}

function cardinalityTable(families: readonly ParsedFamily[]): string {
  const counts = families.map((family) => ({ name: family.name, series: seriesOf(family) }));
  const total = counts.reduce((sum, { series }) => sum + series, 0);
  const width = counts.reduce((most, { name }) => Math.max(most, name.length), 'Metric'.length);
  const row = (name: string, series: number | string, share: string): string =>
    `${name.padEnd(width + 4)}${String(series).padEnd(15)}${share.padEnd(14)}\n`;
  return [
    row('Metric', 'Cardinality', 'Percentage'),
    ...counts
      .sort((a, b) => b.series - a.series)
      .map(({ name, series }) => row(name, series, `${((100 * series) / total).toFixed(2)}%`)),
    row('Total', total, '100%'),
  ].join('');
}
