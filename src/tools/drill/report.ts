/** The drill's output for people. */
import { seconds } from './context.ts';
import type { Check, Findings, Limits, Verdict } from './verdict.ts';

const number = (value: number): string => value.toLocaleString('en-US');
const notMeasured = 'not measured';

export function elapsedText(ms: number): string {
  const total = Math.floor(ms / 1000);
  return `${String(Math.floor(total / 60)).padStart(3)}:${String(total % 60).padStart(2, '0')}`;
}

export function progressText(findings: Omit<Findings, 'audit' | 'notifications'>): string {
  const { acknowledged, queries, writeOutageMs, scrapeGap, alertFlaps } = findings;
  return [
    `samples ${number(acknowledged)}`,
    `incomplete ${queries.warned + queries.noted} warned, ${queries.silent} silent`,
    `write outage ${seconds(writeOutageMs)}`,
    `scrape gap ${scrapeGap === null ? '-' : seconds(scrapeGap.gapMs)}`,
    `flaps ${alertFlaps ?? '-'}`,
  ].join(' | ');
}

type Row = readonly [name: string, value: string, result?: string];

function rows(findings: Findings, limits: Limits, verdict: Verdict): Row[] {
  const { acknowledged, audit, queries, writeOutageMs, scrapeGap, alertFlaps, notifications } = findings;
  const result = (check: Check, isJudged = true): string => {
    if (verdict.failed.includes(check)) return 'FAILED';
    return isJudged ? 'ok' : '';
  };
  const results = number(queries.complete + queries.warned + queries.noted + queries.silent);
  const lost = `${number(audit.lost)} of ${number(acknowledged)}`;
  const gap = scrapeGap && `${seconds(scrapeGap.gapMs)} at an interval of ${seconds(scrapeGap.intervalMs)}`;
  return [
    ['Acknowledged samples lost', audit.isComplete ? lost : 'unknown', result('lost', audit.isComplete)],
    ['Incomplete results without a warning', `${number(queries.silent)} of ${results}`, result('silent')],
    ['Incomplete results with a warning', number(queries.warned)],
    ['Incomplete results with only an info', number(queries.noted)],
    ['Failed queries', number(queries.failed)],
    [
      'Longest write outage',
      seconds(writeOutageMs),
      result('writeOutage', limits.writeOutageMs !== undefined),
    ],
    [
      'Longest scrape gap',
      gap ?? notMeasured,
      result('scrapeGap', gap !== null && limits.scrapeGapMs !== undefined),
    ],
    ['Alert flaps', String(alertFlaps ?? notMeasured), result('flaps', alertFlaps !== null)],
    ...(notifications === null ? [] : [['Notifications delivered', String(notifications)] as const]),
  ];
}

const failures: Readonly<Record<Check, string>> = {
  lost: 'acknowledged samples were lost',
  silent: 'results were incomplete without a warning',
  flaps: 'the alert flapped',
  writeOutage: 'a write outage exceeded --max-write-outage',
  scrapeGap: 'a scrape gap exceeded --max-scrape-gap',
};

function conclusion({ outcome, failed, undecided }: Verdict, { alertFlaps }: Findings): string {
  if (outcome === 'failed') return `FAILED: ${failed.map((check) => failures[check]).join('; ')}.`;
  if (outcome === 'inconclusive') return `INCONCLUSIVE: ${undecided.join('; ')}.`;
  return `PASSED${alertFlaps === null ? ', but alerts were not tested' : ''}.`;
}

export function reportText(findings: Findings, limits: Limits, verdict: Verdict): string {
  const { audit, scrapeGap, clusterChanges } = findings;
  const table = rows(findings, limits, verdict);
  const [names = 0, values = 0] = [0, 1].map((at) => Math.max(...table.map((row) => row[at]?.length ?? 0)));
  const hasMissedScrape = scrapeGap !== null && scrapeGap.gapMs > 1.5 * scrapeGap.intervalMs;
  return [
    ...table.map(([name, value, result = '']) =>
      `${name.padEnd(names)}  ${value.padEnd(values)}  ${result}`.trimEnd(),
    ),
    '',
    ...(hasMissedScrape ? [`The longest scrape gap was at ${scrapeGap.target}.`] : []),
    ...(audit.lost > 0 && audit.warning !== undefined ? [`The cluster reports: ${audit.warning}`] : []),
    ...(clusterChanges === 0 ? ['The drill saw no node fail, leave or join, and no change of leader.'] : []),
    conclusion(verdict, findings),
  ].join('\n');
}
