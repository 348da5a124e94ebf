/** A comparison of two servers from start to end. It only reads. */
import type { Clock } from '../../lib/base/index.ts';
import type { Matcher } from '../../lib/model/index.ts';
import type { Inputs } from './files.ts';
import { choosePeriod } from './period.ts';
import { hasAgreed, type Query, QueryComparer, type QueryReport } from './queries.ts';
import { loadedRules, ruleQueries } from './rules.ts';
import { compareSeries, type SeriesReport } from './series.ts';
import { both, type Client, type Pair, Server } from './server.ts';
import { type Setting, timeText } from './setting.ts';
import {
  compareStates,
  lasting,
  readState,
  type StateReport,
  shippedGroups,
  usualIntervals,
} from './state.ts';
import { type FilledDashboard, fillDashboard, type Overrides } from './variables.ts';

export interface CompareOptions {
  readonly clients: Pair<Client>;
  readonly inputs: Inputs;
  readonly startMs: number | undefined;
  readonly endMs: number | undefined;
  readonly isExact: boolean;
  readonly tolerance: number;
  readonly comparesSeries: boolean;
  readonly ignored: readonly (readonly Matcher[])[];
  readonly variables: Overrides;
  readonly clock: Clock;
  readonly progress: (text: string) => void;
}

/** Null: not compared. */
export interface Comparison {
  readonly servers: Pair<string>;
  readonly start: string;
  readonly end: string;
  readonly stepMs: number;
  readonly exact: boolean;
  readonly tolerance: number;
  readonly lagMs: number;
  readonly notes: readonly string[];
  readonly targets: StateReport | null;
  readonly rules: StateReport | null;
  readonly alerts: StateReport | null;
  readonly series: SeriesReport | null;
  readonly dashboards: readonly Pick<FilledDashboard, 'title' | 'variables'>[];
  readonly queries: readonly QueryReport[];
}

const progressMs = 5_000;

export const hasDifferences = ({ targets, rules, alerts, series, queries }: Comparison): boolean =>
  [targets, rules, alerts, series].some((part) => part !== null && part.differences.length > 0) ||
  queries.some(({ outcome }) => outcome === 'different');

/** Two empty servers, or a range in the future, have no differences either. */
export const hasEvidence = ({ series, queries }: Comparison): boolean =>
  series === null ? queries.some(hasAgreed) : series.counts[0] > 0;

/** Rejects with a message for the operator if the servers cannot be compared. */
export async function compareServers(options: CompareOptions): Promise<Comparison> {
  const { clients, inputs, isExact, tolerance, ignored, clock } = options;
  const servers = [new Server(clients[0], clock), new Server(clients[1], clock)] as const;
  const states = await both(servers, readState);
  const statesReadMs = clock.monotonicMs();
  const { scrapeMs: scrapeIntervalMs, evaluationMs } = usualIntervals(states[0], options);
  const lagMs = scrapeIntervalMs + Math.max(scrapeIntervalMs, evaluationMs);
  const jobsOf = (side: 0 | 1) => new Set(states[side].targets.map(({ labels }) => labels['job'] ?? ''));
  const scrapedJobs = [jobsOf(0), jobsOf(1)] as const;
  const period = await choosePeriod(servers, { ...options, scrapeIntervalMs, lagMs, scrapedJobs });
  const setting = {
    ...period,
    servers,
    isExact,
    tolerance,
    scrapeIntervalMs,
    lagMs,
    ignored,
    progress: throttled(options),
  };
  const rules = inputs.rules.length > 0 ? inputs.rules : loadedRules(states[0].groups);
  const recording = [...loadedRules(states[0].groups), ...rules].filter(({ isAlert }) => !isAlert);
  const recorded = new Map(recording.map(({ name, expr }) => [name, expr]));
  const { dashboards, queries, notes } = await fillDashboards(options, setting);
  const series = options.comparesSeries ? await compareSeries(setting) : null;
  const reports = await new QueryComparer(setting, recorded).compareAll([
    ...rules.flatMap(ruleQueries),
    ...queries,
  ]);
  const state = isExact
    ? undefined
    : await lasting(compareStates(states, setting), statesReadMs, setting, options);
  return {
    servers: [servers[0].name, servers[1].name],
    start: timeText(period.startMs),
    end: timeText(period.endMs),
    stepMs: period.stepMs,
    exact: isExact,
    tolerance,
    lagMs,
    notes: [
      ...period.notes,
      ...inputs.notes,
      ...notes,
      ...(isExact ? [] : shippedNotes(shippedGroups(states))),
    ],
    targets: state?.targets ?? null,
    rules: state?.rules ?? null,
    alerts: state?.alerts ?? null,
    series,
    dashboards,
    queries: reports,
  };
}

const shippedNotes = (groups: readonly string[]): string[] =>
  groups.length === 0
    ? []
    : [`Torchring's own rule groups are only on B, and are not compared: ${groups.join(', ')}`];

function throttled({ clock, progress }: CompareOptions): Setting['progress'] {
  let dueMs = clock.monotonicMs() + progressMs;
  return (what, done, total) => {
    if (clock.monotonicMs() < dueMs) return;
    dueMs = clock.monotonicMs() + progressMs;
    progress(`Compared ${done} of ${total} ${what}`);
  };
}

async function fillDashboards(
  { inputs, variables }: CompareOptions,
  setting: Setting,
): Promise<Pick<Comparison, 'dashboards' | 'notes'> & { queries: Query[] }> {
  const filled: FilledDashboard[] = [];
  for (const dashboard of inputs.dashboards) filled.push(await fillDashboard(dashboard, variables, setting));
  const unused = [...variables.keys()].filter(
    (name) => !filled.some((one) => Object.hasOwn(one.variables, name)),
  );
  return {
    dashboards: filled.map(({ title, variables: values }) => ({ title, variables: values })),
    queries: filled.flatMap(({ queries }) => queries),
    notes: [
      ...unused.map((name) => `--var ${name} has no effect: no query uses $${name}`),
      ...filled.flatMap(({ title, notes }) => notes.map((note) => `${title}: ${note}`)),
    ],
  };
}
