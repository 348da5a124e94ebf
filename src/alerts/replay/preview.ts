/** When a file's alerts would have fired if it had been loaded at the start of the range, and who would have been notified. */
import { CodedError } from '../../lib/base/index.ts';
import { formatDuration, formatFloatE, metricNameLabel, scopeText } from '../../lib/model/index.ts';
import { AlertingRule, alertsForStateMetric, alertsMetric, confiner, readsOf } from '../rules/index.ts';
import { AlertPeriods, type Period } from './alert_periods.ts';
import type { Evaluations } from './evaluations.ts';
import { previewNotifications } from './notifications.ts';
import type { PeriodView, PreviewView, RulePreview } from './preview_view.ts';
import type { ReplayedRule } from './replayed_rules.ts';
import { RecordedSeries } from './step_vectors.ts';

/** A preview evaluates each rule at most this often, which covers more than a week at an interval of 1 s. */
const evaluationsMax = 1_000_000;
const labelCharactersMax = 64 << 20;
const checkedSteps = 10;
const periodsMax = 200_000;
/** The alerting rules of a file share these equally. Counts cover the other periods too. */
const listedMax = { periods: 2_000, characters: 8 << 20 };

const seconds = (ms: number | undefined): number | null => (ms === undefined ? null : ms / 1000);

export async function preview(all: readonly ReplayedRule[], evaluations: Evaluations): Promise<PreviewView> {
  const { startMs, endMs, alertmanager } = evaluations.spec;
  const alerting = all.filter(({ config }) => config.alert !== '');
  for (const rule of alerting) checkRule(rule, evaluations);
  const rules: RulePreview[] = [];
  const left = { periods: periodsMax, characters: labelCharactersMax };
  let periods: Period[] = [];
  for (const rule of alerting) {
    const result = await previewRule(rule, evaluations, left, 1 / alerting.length);
    rules.push(result.view);
    left.periods -= result.fired.length;
    periods = periods.concat(result.fired);
  }
  for (const rule of all) if (rule.config.record !== '') await checkRecording(rule, evaluations);
  const notified = alertmanager && (await previewNotifications(periods, alertmanager, evaluations));
  return {
    start: startMs / 1000,
    end: endMs / 1000,
    rules,
    ...(notified ?? { receivers: null, notifications: [], notificationsOmitted: 0 }),
  };
}

function checkRule(
  { group, config, schedule: { intervalMs }, selectors }: ReplayedRule,
  evaluations: Evaluations,
): void {
  const { startMs, endMs } = evaluations.spec;
  if (endMs - startMs > evaluationsMax * intervalMs)
    throw new CodedError(
      'bad_data',
      `a preview covers up to ${evaluationsMax} evaluations, which is ${formatDuration(evaluationsMax * intervalMs)} for group "${group.name}"; choose a shorter range`,
    );
  if (
    selectors
      .flat()
      .some(
        ({ name, value }) => name === metricNameLabel && [alertsMetric, alertsForStateMetric].includes(value),
      )
  )
    evaluations.warn(`${config.alert} reads the alerts that really fired, not those of this preview`);
}

/** Finds the errors of a rule that no alert reads. */
async function checkRecording(rule: ReplayedRule, evaluations: Evaluations): Promise<void> {
  const endMs = evaluations.spec.endMs - rule.queryOffsetMs;
  const range = { startMs: endMs - checkedSteps * rule.schedule.intervalMs + 1, endMs };
  evaluations.noteFailure(rule, await evaluations.record(rule, new RecordedSeries(), range));
}

async function previewRule(
  rule: ReplayedRule,
  evaluations: Evaluations,
  left: { readonly periods: number; characters: number },
  share: number,
): Promise<{ view: RulePreview; fired: Period[] }> {
  const { config, group, schedule } = rule;
  const { startMs, endMs } = evaluations.spec;
  const alerting = new AlertingRule({
    ...evaluations.deps.options.outgoing,
    config,
    groupLabels: group.labels,
    confine: confiner(group.confinement),
  });
  const tracker = new AlertPeriods(alerting, left);
  const isEnough = (): boolean => tracker.size > left.periods || left.characters < 0;
  const { pace } = evaluations;
  const { nextMs: _, ...outcome } = await evaluations.replay(rule, {
    startMs,
    endMs,
    isEnough,
    isSteady: () => tracker.isSteady,
    evaluate: (vector, slotMs) => tracker.evaluate(vector, evaluations.contextOf(rule, slotMs), pace),
  });
  if (isEnough())
    throw new CodedError(
      'execution',
      `with ${config.alert}, alerts become active more than ${periodsMax} times, or their labels are too large; choose a shorter range or fewer series`,
    );
  const { fired = [], pending = [] } = Object.groupBy(tracker.periods, ({ firedAtMs }) =>
    firedAtMs === undefined ? 'pending' : 'fired',
  );
  const alerts = await listAlerts(
    [...pending, ...fired].reverse(),
    share,
    async ({ sample, firedAtMs, activeAtMs }) => {
      await pace.pauseIfDue();
      return alerting.annotationsOf(sample, evaluations.contextOf(rule, firedAtMs ?? activeAtMs), pace);
    },
  );
  const reads = readsOf(group.confinement, config.expr);
  const view = {
    group: group.name,
    name: config.alert,
    interval: schedule.intervalMs / 1000,
    selectors: reads && scopeText(reads),
    ...outcome,
    firingCount: fired.length,
    pendingCount: pending.length,
    firingSeconds:
      fired.reduce((sum, { firedAtMs = 0, endedAtMs = endMs }) => sum + endedAtMs - firedAtMs, 0) / 1000,
    periodsOmitted: alerts.reduce((count, { periods }) => count - periods.length, tracker.periods.length),
    alerts,
    unmatchedSelectors:
      tracker.periods.length + outcome.failedEvaluations === 0
        ? await unmatchedSelectors(rule, evaluations)
        : [],
  };
  return { view, fired };
}

/** An alert with a misspelled metric or label would otherwise pass for a quiet one. */
async function unmatchedSelectors(rule: ReplayedRule, evaluations: Evaluations): Promise<string[]> {
  const { query, timeMs, signal } = evaluations.contextOf(rule, evaluations.spec.endMs - rule.queryOffsetMs);
  const unmatched: string[] = [];
  // The second argument of info() need not be a valid selector of its own.
  const selectors = rule.selectors.filter((matchers) => matchers.some((one) => !one.matches('')));
  for (const text of new Set(selectors.map((matchers) => scopeText([matchers]))))
    if ((await query(`count(${text})`, timeMs, signal)).vector.length === 0) unmatched.push(text);
  return unmatched;
}

/** Lists as many of the first periods as fit, by alert and time. */
async function listAlerts(
  periods: readonly Period[],
  share: number,
  annotate: (period: Period) => Promise<PeriodView['annotations']>,
): Promise<RulePreview['alerts']> {
  const listed: { period: Period; view: PeriodView }[] = [];
  let characters = 0;
  for (const period of periods.slice(0, share * listedMax.periods)) {
    const annotations = await annotate(period);
    for (const text of [period.labels.key(), ...Object.entries(annotations).flat()])
      characters += text.length;
    if (characters > share * listedMax.characters) break;
    const { activeAtMs, firedAtMs, endedAtMs, sample } = period;
    listed.push({
      period,
      view: {
        activeAt: activeAtMs / 1000,
        firedAt: seconds(firedAtMs),
        endedAt: seconds(endedAtMs),
        value: formatFloatE(sample.value),
        annotations,
      },
    });
  }
  listed.sort((a, b) => a.view.activeAt - b.view.activeAt);
  return [...Map.groupBy(listed, ({ period }) => period.labels)]
    .sort(([a], [b]) => a.compare(b))
    .map(([labels, ofAlert]) => ({ labels: labels.toRecord(), periods: ofAlert.map(({ view }) => view) }));
}
