/** A comparison as text: the details first, so that the summary stays on the screen. */
import { formatDuration } from '../../lib/model/index.ts';
import { type Comparison, hasDifferences, hasEvidence } from './compare.ts';
import { hasAgreed, isMuchSlower, type Outcome, type QueryReport } from './queries.ts';
import type { Difference } from './setting.ts';

const shownMax = 10;
const lineLengthMax = 240;
const slowestShown = 3;

const number = (value: number): string => value.toLocaleString('en-US');
const duration = (ms: number): string =>
  ms < 1000 ? `${ms.toFixed(ms < 10 ? 1 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;

/** Titles, queries and errors may contain line breaks and terminal escapes. */
function oneLine(text: string, isWhole: boolean): string {
  const line = text.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  return isWhole || line.length <= lineLengthMax ? line : `${line.slice(0, lineLengthMax)}...`;
}

function section(title: string, entries: readonly Difference[], isWhole: boolean): string[] {
  if (entries.length === 0) return [];
  const shown = isWhole ? entries : entries.slice(0, shownMax);
  return [
    title,
    ...shown.flatMap(({ subject, details }) => [
      `  ${oneLine(subject, isWhole)}`,
      ...details.map((detail) => `      ${oneLine(detail, isWhole)}`),
    ]),
    ...(shown.length < entries.length
      ? [`  ... and ${entries.length - shown.length} more; --all lists them`]
      : []),
    '',
  ];
}

function table(rows: readonly (readonly string[])[]): string[] {
  const width = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows.map(([name = '', a = '', b = '', remark = '']) =>
    [name.padEnd(width(0)), a.padStart(width(1)), b.padStart(width(2)), remark].join('  ').trimEnd(),
  );
}

const outcomeTexts: Readonly<Record<Outcome, string>> = {
  equal: 'equal',
  close: 'close',
  different: 'different',
  history: 'need more history',
  empty: 'empty on both',
  failed: 'failed on both',
};

function summary(comparison: Comparison): string[] {
  const { targets, rules, alerts, series, queries } = comparison;
  const parts = Object.entries({ Targets: targets, Rules: rules, Alerts: alerts, Series: series }).flatMap(
    ([name, part]) => {
      if (part === null) return [];
      const count = part.differences.length;
      return [
        [
          name,
          ...part.counts.map(number),
          count === 0 ? 'same' : `${number(count)} difference${count === 1 ? '' : 's'}`,
        ],
      ];
    },
  );
  const timed = queries.filter(hasAgreed);
  const times = [0, 1].map((side) => timed.map(({ ms }) => ms[side] ?? 0).sort((a, b) => a - b));
  const timeRow = (name: string, figure: (sorted: number[]) => number | undefined): string[] => [
    name,
    ...times.map((sorted) => duration(figure(sorted) ?? 0)),
  ];
  const timeRows = [
    timeRow('Query time, total', (sorted) => sorted.reduce((sum, ms) => sum + ms, 0)),
    timeRow('Query time, median', (sorted) => sorted[sorted.length >> 1]),
    timeRow('Query time, longest', (sorted) => sorted.at(-1)),
  ];
  const outcomes = Object.entries(outcomeTexts).flatMap(([outcome, text]) => {
    const count = queries.filter((query) => query.outcome === outcome).length;
    return count === 0 ? [] : [`${number(count)} ${text}`];
  });
  return [
    ...table([['', 'A', 'B'], ...parts, ...(timed.length === 0 ? [] : timeRows)]),
    '',
    `Queries: ${outcomes.join(', ') || 'none; name rule files or dashboards after the URLs'}`,
  ];
}

function conclusion(comparison: Comparison): string {
  if (hasDifferences(comparison)) return 'The servers differ.';
  if (!hasEvidence(comparison)) return 'Neither server has data to compare in this range.';
  const { queries } = comparison;
  if (queries.some(({ outcome }) => outcome === 'history'))
    return 'No differences found, except in queries that need more history; --all lists them.';
  return queries.length > 0 && !queries.some(hasAgreed)
    ? 'No differences found. No query returned data, so the queries prove nothing.'
    : 'No differences found.';
}

const withExpr = ({ subject, expr, details }: QueryReport): Difference => ({
  subject,
  details: [expr, ...details],
});

/** Queries whose results differ only in the same labels are one entry. */
function differing(queries: readonly QueryReport[]): Difference[] {
  const groups = Map.groupBy(
    queries.filter(({ outcome }) => outcome === 'different'),
    (query) => query.labelDifference ?? query,
  );
  return [...groups].map(([key, all]) => {
    const first = withExpr(all[0] as QueryReport);
    if (all.length === 1) return first;
    return {
      subject: `${number(all.length)} queries differ only in that ${key}; --all lists them`,
      details: [`The first is ${first.subject}`, ...first.details],
    };
  });
}

/** `isWhole`: nothing is left out or cut short. */
export function reportText(comparison: Comparison, isWhole: boolean): string {
  const { servers, start, end, stepMs, exact, tolerance, lagMs, notes, queries } = comparison;
  const having = (outcome: Outcome): Difference[] =>
    queries.filter((query) => query.outcome === outcome).map(withExpr);
  const slower = queries
    .filter(({ ms, outcome }) => outcome !== 'failed' && isMuchSlower(ms))
    .sort((x, y) => y.ms[1] - y.ms[0] - (x.ms[1] - x.ms[0]))
    .slice(0, isWhole ? undefined : slowestShown)
    .map((query) =>
      withExpr({ ...query, details: [`A ${duration(query.ms[0])}, B ${duration(query.ms[1])}`] }),
    );
  const variables = comparison.dashboards.map(({ title, variables: values }) => ({
    subject: title,
    details: Object.entries(values).map(([name, texts]) => `${name} = ${texts.join(', ')}`),
  }));
  const allowance = `allowing ${Number((tolerance * 100).toFixed(6))}% and a lag of ${formatDuration(lagMs)}`;
  return [
    `A  ${servers[0]}`,
    `B  ${servers[1]}`,
    `From ${start} to ${end} in steps of ${formatDuration(stepMs)}, ${exact ? 'exactly' : allowance}`,
    '',
    ...section(
      'Notes',
      notes.map((subject) => ({ subject, details: [] })),
      isWhole,
    ),
    ...section('Dashboard variables', isWhole ? variables : [], isWhole),
    ...section('Queries that failed on both servers', having('failed'), isWhole),
    ...section('Queries that need more history', isWhole ? having('history') : [], isWhole),
    ...section('Queries that are much slower on B', slower, isWhole),
    ...section('Targets that differ', comparison.targets?.differences ?? [], isWhole),
    ...section('Rules that differ', comparison.rules?.differences ?? [], isWhole),
    ...section('Alerts that differ', comparison.alerts?.differences ?? [], isWhole),
    ...section('Series that differ', comparison.series?.differences ?? [], isWhole),
    ...section('Queries that differ', isWhole ? having('different') : differing(queries), isWhole),
    ...summary(comparison),
    conclusion(comparison),
  ].join('\n');
}
