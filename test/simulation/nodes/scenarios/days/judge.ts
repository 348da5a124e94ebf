/** Compares what a server stored and paged on a day with the reference. */
import {
  type Day,
  editTimes,
  type Group,
  isWithin,
  type Job,
  killTimes,
  type Rule,
  type Source,
} from './day.ts';
import { type Delay, dueMs, stateDelays } from './delays.ts';
import { discoveryIntervalMs, evaluatedMetric } from './files.ts';
import type { Fleet, Page, Reading } from './fleet.ts';
import {
  alertKey,
  type Ending,
  type Evaluation,
  evaluateRule,
  type State,
  type Timelines,
} from './reference.ts';
import { expectedPages, type SentAlert } from './reference_pages.ts';

export interface StoredSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [seconds: number, value: string])[];
}

export interface Judged {
  readonly fleet: Fleet;
  /** The result of `storedQuery`. */
  readonly stored: readonly StoredSeries[];
  /** The longest that it takes to store a sample, or to start a scrape or a rule's query. */
  readonly raceMs: number;
  /** The pages come from the real Alertmanager. */
  readonly isAlertmanager?: boolean;
}

/** Selects what is compared, when run at `timeMs` of the day. */
export const storedQuery = (timeMs: number): string =>
  `{__name__=~"up|ALERTS|${evaluatedMetric}"}[${timeMs + 1}ms]`;

export interface Verdict {
  /** At most one for each target and rule. */
  readonly differences: readonly string[];
  readonly counts: { scrapes: number; states: number; pages: number };
}

/** The end of a day is not judged, because its scrapes and pages may still be under way. This is above any scrape timeout. */
export const unjudgedMs = 15_000;
/** Below the 2.5 s between a flush and the nearest evaluation. */
const pageToleranceMs = 2_000;
/** Prometheus applies new targets every 5 s, and a reload takes time too. */
const applyMs = 7_000;

const at = (timeMs: number): string => `${(timeMs / 1000).toFixed(3)} s`;

class Judge {
  readonly #judged: Judged;
  readonly #day: Day;
  readonly #endMs: number;
  /** Up to this time, everything must be exactly as in the reference. */
  readonly #exactUntilMs: number;
  readonly #counts = { scrapes: 0, states: 0, pages: 0 };
  /** By job and instance. */
  readonly #readings = new Map<string, Map<string, Reading[]>>();

  constructor(judged: Judged) {
    this.#judged = judged;
    this.#day = judged.fleet.day;
    this.#endMs = this.#day.durationMs - unjudgedMs;
    this.#exactUntilMs = Math.min(this.#endMs, ...this.#day.events.map(({ atMs }) => atMs - unjudgedMs));
  }

  verdict(): Verdict {
    const differences: (string | undefined)[] = [];
    for (const job of this.#day.jobs) differences.push(...this.#judgeJob(job));
    for (const group of this.#day.groups) differences.push(...this.#judgeGroup(group));
    return { differences: differences.filter((one) => one !== undefined), counts: this.#counts };
  }

  /** The day's samples, with times that count from its start. */
  #stored(
    metric: string,
    label: string,
    value: string,
  ): { labels: StoredSeries['metric']; samples: [number, number][] }[] {
    const { stored, fleet } = this.#judged;
    const series = stored.filter((one) => one.metric['__name__'] === metric && one.metric[label] === value);
    return series.map(({ metric: labels, values }) => ({
      labels,
      samples: values.map(([seconds, text]) => [Math.round(seconds * 1000) - fleet.startMs, Number(text)]),
    }));
  }

  // ---- Scrapes

  #judgeJob(job: Job): (string | undefined)[] {
    const { fleet, raceMs } = this.#judged;
    const ups = this.#stored('up', 'job', job.name);
    const ofJob = new Map<string, Reading[]>();
    this.#readings.set(job.name, ofJob);
    return job.sources.map((source) => {
      const served = fleet.readings.get(source.instance) ?? [];
      if (job.kind === 'pushed') return void ofJob.set(source.instance, served);
      const up = ups.find(({ labels }) => labels['instance'] === source.instance)?.samples ?? [];
      // A target cannot know the timestamp of a scrape, which is slightly before its request.
      const readings = served.map((reading) => ({
        ...reading,
        timeMs: up.find(([timeMs]) => Math.abs(timeMs - reading.timeMs) <= raceMs)?.[0] ?? reading.timeMs,
      }));
      ofJob.set(source.instance, [...readings, ...endingOf(job, source, readings)]);
      const difference = this.#scheduleDifference(job, source, readings) ?? this.#upDifference(readings, up);
      return difference && `target ${source.instance}: ${difference}`;
    });
  }

  /** While it is listed, a target gets one request in each interval. */
  #scheduleDifference(job: Job, { listed }: Source, readings: readonly Reading[]): string | undefined {
    const { intervalMs } = job;
    const { raceMs } = this.#judged;
    const noticeMs = applyMs + (job.kind === 'discovered' ? discoveryIntervalMs : 0);
    const times = readings.map(({ timeMs }) => timeMs).filter((timeMs) => timeMs < this.#exactUntilMs);
    for (const [i, timeMs] of times.entries()) {
      const afterMs = timeMs - (times[i - 1] ?? timeMs - intervalMs);
      if (Math.abs(afterMs - intervalMs) > raceMs) return `scraped at ${at(timeMs)}, after ${at(afterMs)}`;
      if (timeMs > listed.toMs + noticeMs) return `scraped at ${at(timeMs)}, long after its removal`;
    }
    const firstDueMs = listed.fromMs + noticeMs + intervalMs;
    if ((times[0] ?? 0) > firstDueMs) return `not scraped by ${at(firstDueMs)}`;
    const nextDueMs = times.length === 0 ? firstDueMs : (times.at(-1) as number) + intervalMs + raceMs;
    return nextDueMs < Math.min(listed.toMs, this.#exactUntilMs)
      ? `not scraped by ${at(nextDueMs)}`
      : undefined;
  }

  #upDifference(readings: readonly Reading[], up: readonly [number, number][]): string | undefined {
    const texts = (samples: readonly (readonly [number, number])[]): string[] =>
      samples
        .filter(([timeMs]) => timeMs < this.#exactUntilMs)
        .map(([timeMs, value]) => `${value} at ${at(timeMs)}`);
    const expected = texts(readings.map(({ timeMs, levels }) => [timeMs, Number(levels !== undefined)]));
    this.#counts.scrapes += expected.length;
    const difference = listDifference(expected, texts(up));
    return difference && `up ${difference}`;
  }

  // ---- Rules

  #judgeGroup(group: Group): (string | undefined)[] {
    const [series] = this.#stored(evaluatedMetric, 'group', group.name);
    const stored = new Map(series?.samples);
    let [firstMs = Number.POSITIVE_INFINITY] = stored.keys();
    // With a long interval, the first evaluations may have fallen into a failover.
    if (stored.size === 0 && group.intervalMs + applyMs > this.#exactUntilMs && this.#day.events.length > 0)
      return [];
    while (stored.size > 0 && firstMs - group.intervalMs >= this.#exactUntilMs) firstMs -= group.intervalMs;
    if (firstMs > group.intervalMs + applyMs)
      return [`group ${group.name}: not evaluated in its first interval`];
    const evaluations: Evaluation[] = [];
    for (let timeMs = firstMs; timeMs < this.#day.durationMs; timeMs += group.intervalMs) {
      // A reload takes a while, and the stored value says whether it came before the evaluation.
      const edits = editTimes(group).filter((editMs) => editMs <= timeMs);
      const settledMs = edits.findLast((editMs) => editMs <= timeMs - applyMs) ?? 0;
      const editedMs = edits.find((editMs) => editMs >= settledMs && editMs === stored.get(timeMs));
      if (editedMs === undefined && timeMs < this.#exactUntilMs)
        return [`group ${group.name}: the evaluation at ${at(timeMs)} is missing, or has outdated rules`];
      evaluations.push({ timeMs, editedMs: editedMs ?? (edits.at(-1) as number) });
    }
    const differences: (string | undefined)[] = [];
    for (const rule of group.rules) {
      const difference = this.#ruleDifference(group, rule, evaluations);
      differences.push(difference && `rule ${rule.name}: ${difference}`);
    }
    return differences;
  }

  #ruleDifference(group: Group, rule: Rule, evaluations: readonly Evaluation[]): string | undefined {
    const { fleet, raceMs } = this.#judged;
    const delays = stateDelays(this.#day, group, rule);
    const exactUntilMs = Math.min(this.#day.durationMs, ...delays.map(({ fromMs }) => fromMs - unjudgedMs));
    const states = new Map<string, Map<number, State>>();
    for (const { labels, samples } of this.#stored('ALERTS', 'alertname', rule.name)) {
      const own = states.get(alertKey(labels)) ?? new Map<number, State>();
      states.set(alertKey(labels), own);
      for (const [timeMs] of samples) own.set(timeMs, labels['alertstate'] as State);
    }
    const seen = (key: string, timeMs: number): State | undefined =>
      timeMs < exactUntilMs ? (states.get(key)?.get(timeMs) ?? 'inactive') : undefined;
    const readings = this.#readings.get(rule.job) as Map<string, Reading[]>;
    const timelines = evaluateRule(rule, evaluations, { readings, raceMs }, seen);

    for (const [i, { timeMs }] of evaluations.entries())
      for (const key of new Set([...timelines.keys(), ...states.keys()])) {
        const [state, possible = ['inactive']] = [seen(key, timeMs), timelines.get(key)?.[i]];
        if (state === undefined) break;
        if (!possible.includes(state))
          return `${key} is ${state} at ${at(timeMs)}, not ${possible.join(' or ')}${lastReadings(readings, key, timeMs)}`;
        if (state !== 'inactive') this.#counts.states++;
      }

    const pages = fleet.pages.filter(({ groupLabels }) => groupLabels['alertname'] === rule.name);
    this.#counts.pages += pages.length;
    const astray = pages.find(({ receiver }) => receiver !== rule.route.receiver);
    if (astray !== undefined) return `the page at ${at(astray.atMs)} went to ${astray.receiver}`;
    const byGroup = Map.groupBy(pages, ({ groupLabels }) =>
      rule.route.isGrouped ? '' : alertKey(groupLabels),
    );
    if (delays.length === 0 && rule.route.receiver === 'steady')
      return this.#pagesDifference(rule, timelines, evaluations, byGroup);
    const unkept = evaluateRule({ ...rule, keepFiringForMs: 0 }, evaluations, { readings, raceMs }, seen);
    const holds = delays.flatMap((delay) => delay.holds ?? []);
    const held = evaluateRule(rule, evaluations, { readings, raceMs, holds }, seen);
    return (
      this.#repeatedPage(rule, byGroup) ??
      this.#incidentsDifference(rule, delays, { timelines, unkept, held }, evaluations, pages)
    );
  }

  // ---- Pages

  #alertsOf({ alerts }: Page): SentAlert[] {
    const { startMs } = this.#judged.fleet;
    return alerts.map(({ labels, annotations, status, startsAt, endsAt }) => ({
      // The rule's annotation repeats the key.
      key: annotations['summary'] === alertKey(labels) ? alertKey(labels) : JSON.stringify(annotations),
      startsAtMs: Date.parse(startsAt) - startMs,
      endsAtMs: status === 'resolved' ? Date.parse(endsAt) - startMs : undefined,
    }));
  }

  /** The same pages as the reference's, with the same alerts, at the same times. */
  #pagesDifference(
    { route }: Rule,
    timelines: Timelines,
    evaluations: readonly Evaluation[],
    pages: ReadonlyMap<string, readonly Page[]>,
  ): string | undefined {
    const expected = expectedPages(route, timelines, evaluations, {
      endMs: this.#day.durationMs,
      repeatsResolved: this.#judged.isAlertmanager === true,
    });
    for (const group of new Set([...expected.keys(), ...pages.keys()]))
      for (let i = 0; ; i++) {
        const [want, got] = [expected.get(group)?.[i], pages.get(group)?.[i]];
        const [wantMs, gotMs] = [
          want?.atMs ?? Number.POSITIVE_INFINITY,
          got?.atMs ?? Number.POSITIVE_INFINITY,
        ];
        if (Math.min(wantMs, gotMs) >= this.#endMs) break;
        if (want === undefined || gotMs < wantMs - pageToleranceMs)
          return `an extra page at ${at(gotMs)}: ${textsOf(this.#alertsOf(got as Page)).slice(0, 5)}`;
        if (got === undefined || gotMs > wantMs + pageToleranceMs)
          return `no page at ${at(wantMs)} (the next is at ${at(gotMs)}): ${textsOf(want.alerts).slice(0, 5)}`;
        const difference = listDifference(textsOf(want.alerts), textsOf(this.#alertsOf(got)));
        if (difference !== undefined) return `the page at ${at(gotMs)} ${difference}`;
      }
    return undefined;
  }

  /** A page that says nothing new before its `repeat_interval`. */
  #repeatedPage({ route }: Rule, pages: ReadonlyMap<string, readonly Page[]>): string | undefined {
    const contentOf = ({ alerts }: Page): string =>
      `${alerts.map(({ labels, status }) => `${alertKey(labels)} ${status}`).sort()}`;
    for (const own of pages.values())
      for (const [i, page] of own.entries()) {
        const before = own[i - 1];
        if (before === undefined || page.atMs - before.atMs >= route.repeatIntervalMs - pageToleranceMs)
          continue;
        // A leader that is killed while it sends cannot record the outcome. Its successor repeats the request, under the same key.
        const wasKilled = this.#day.events
          .flatMap((event) => killTimes(event, this.#day))
          .some((atMs) => Math.abs(atMs - before.atMs) < pageToleranceMs);
        if (wasKilled && page.idempotencyKey === before.idempotencyKey) continue;
        if (contentOf(page) === contentOf(before))
          return `the page at ${at(page.atMs)} repeats that at ${at(before.atMs)}: ${contentOf(page).slice(0, 200)}`;
      }
    return undefined;
  }

  /**
   * The receiver learns of each incident and its end once and in time, and of nothing else. `unkept` is without
   * `keep_firing_for`. `held` has the states that failed queries allow, in which a pending alert may outlast a hold.
   */
  #incidentsDifference(
    rule: Rule,
    delays: readonly Delay[],
    { timelines, unkept, held }: Record<'timelines' | 'unkept' | 'held', Timelines>,
    evaluations: readonly Evaluation[],
    pages: readonly Page[],
  ): string | undefined {
    const told = new Map<string, { atMs: number; isFiring: boolean }[]>();
    for (const page of pages)
      for (const { key, endsAtMs } of this.#alertsOf(page)) {
        const [changes, isFiring] = [told.get(key) ?? [], endsAtMs === undefined];
        told.set(key, changes);
        if (isFiring !== (changes.at(-1)?.isFiring ?? false)) changes.push({ atMs: page.atMs, isFiring });
      }
    const due = (timeMs: number, isFiring: boolean): number =>
      dueMs(this.#day, rule, delays, timeMs, isFiring) + pageToleranceMs;
    const times = evaluations.map(({ timeMs }) => timeMs);
    const word = (isFiring: boolean): string => (isFiring ? 'firing' : 'resolved');

    for (const key of new Set([...timelines.keys(), ...told.keys()])) {
      const changes = told.get(key) ?? [];
      const mayBe = (isFiring: boolean, i: number, states = timelines): boolean =>
        (states.get(key)?.[i] ?? ['inactive']).some((state) => (state === 'firing') === isFiring);
      // Each change needs its own evaluation as a cause, whose state had not been outdated for too long.
      let cause = -1;
      for (const { atMs, isFiring } of changes.filter((change) => change.atMs < this.#endMs)) {
        const after = cause;
        cause = times.findIndex(
          (timeMs, i) =>
            i > after &&
            timeMs <= atMs &&
            mayBe(isFiring, i, isFiring ? held : timelines) &&
            atMs <= due(times[i + 1] ?? atMs, !isFiring),
        );
        if (cause < 0) return `${key} is paged as ${word(isFiring)} at ${at(atMs)}, which it was not`;
      }
      for (const [i, timeMs] of times.entries())
        for (const isFiring of [true, false]) {
          const byMs = due(timeMs, isFiring);
          // `keep_firing_for` cannot keep an alert whose condition came and went while the rule was not evaluated.
          const mayBeUnseen =
            isFiring && delays.some((one) => !one.isForResolutions && isWithin(timeMs, one));
          // An alert that was pending through a hold may fire when its condition returns. Its resolution is due from then on.
          const states = isFiring ? (mayBeUnseen ? unkept : timelines) : held;
          const lasts = times.every((laterMs, j) => j < i || laterMs > byMs || !mayBe(!isFiring, j, states));
          if (!lasts || byMs >= this.#endMs) continue;
          if ((changes.findLast(({ atMs }) => atMs <= byMs)?.isFiring ?? false) !== isFiring)
            return `${key} is ${word(isFiring)} since ${at(timeMs)}, and not paged as such by ${at(byMs)}`;
        }
    }
    return undefined;
  }
}

/**
 * Prometheus ends the series of a removed target at the time of its next scrape, and writes those markers an interval
 * and a tenth later.
 */
function endingOf({ intervalMs }: Job, { listed }: Source, readings: readonly Reading[]): Ending[] {
  const last = readings.at(-1);
  if (last === undefined || !Number.isFinite(listed.toMs)) return [];
  const timeMs = last.timeMs + intervalMs;
  const writtenMs = timeMs + 1.1 * intervalMs;
  return [{ timeMs, sentMs: writtenMs, doneMs: writtenMs, levels: undefined, isEnding: true }];
}

/** The readings that explain an alert's state at this time, if it has one source. */
function lastReadings(
  readings: ReadonlyMap<string, readonly Reading[]>,
  key: string,
  timeMs: number,
): string {
  const [instance = '', id] = key.split('/');
  const texts = (readings.get(instance) ?? [])
    .filter((reading) => reading.timeMs <= timeMs)
    .slice(-3)
    .map(
      (one) => `${'isEnding' in one ? 'removed' : (one.levels?.[Number(id)] ?? 'down')} at ${at(one.timeMs)}`,
    );
  return texts.length === 0 ? '' : ` (${texts.join(', ')})`;
}

const textsOf = (alerts: readonly SentAlert[]): string[] =>
  alerts.map(
    ({ key, startsAtMs, endsAtMs }) =>
      `${key} from ${at(startsAtMs)}${endsAtMs === undefined ? '' : ` to ${at(endsAtMs)}`}`,
  );

function listDifference(expected: readonly string[], found: readonly string[]): string | undefined {
  const [wanted, had] = [new Set(expected), new Set(found)];
  const lists = {
    lacks: expected.filter((one) => !had.has(one)),
    'has an extra': found.filter((one) => !wanted.has(one)),
  };
  const texts = Object.entries(lists)
    .filter(([, list]) => list.length > 0)
    .map(([what, list]) => `${what} ${list[0]}${list.length > 1 ? ` and ${list.length - 1} more` : ''}`);
  if (texts.length > 0) return texts.join(', and ');
  return expected.length === found.length ? undefined : `has ${found.length} entries, not ${expected.length}`;
}

export const judge = (judged: Judged): Verdict => new Judge(judged).verdict();
