/**
 * The rules of a service level objective. Series names, labels, default annotations and thresholds are those of Sloth
 * (sloth.dev), so that its dashboards and routes keep working.
 */
import { formatDuration, formatFloat, MatchType, scopeText } from '../../../lib/model/index.ts';
import { joinedRatio } from './joined_sli.ts';

type Texts = Readonly<Record<string, string>>;

export interface SloAlert {
  readonly name: string;
  readonly severity: 'page' | 'ticket';
  readonly labels: Texts;
  readonly annotations: Texts;
}

export interface Slo {
  readonly service: string;
  readonly name: string;
  /** In percent. */
  readonly objective: number;
  readonly periodMs: number;
  readonly labels: Texts;
  /** The share of events that failed, as PromQL with `{{.window}}`. */
  readonly errorRatio: string;
  readonly alerts: readonly SloAlert[];
}

interface SloRule {
  readonly record?: string;
  readonly alert?: string;
  readonly expr: string;
  readonly labels: Texts;
  readonly annotations?: Texts;
}

export interface SloGroup {
  readonly name: string;
  readonly rules: readonly SloRule[];
}

export const dayMs = 86_400_000;
export const slothVersion = 'prometheus/v1';
export const ratioPrefix = 'slo:sli_error:ratio_rate';

const alertWindows = ['5m', '30m', '1h', '2h', '6h', '1d', '3d'];
/** An alert fires if both windows of one of its conditions exceed the burn rate. */
const conditions = {
  page: [
    { burnRate: 14.4, windows: ['5m', '1h'] },
    { burnRate: 6, windows: ['30m', '6h'] },
  ],
  ticket: [
    { burnRate: 3, windows: ['2h', '1d'] },
    { burnRate: 1, windows: ['6h', '3d'] },
  ],
} as const;

export const withWindow = (query: string, window: string): string =>
  query.replace(/\{\{-? *\.window *-?\}\}/g, window);

export const sloId = ({ service, name }: Slo): string => `${service}-${name}`;

/** Without the noise of binary arithmetic: 0.001, not 0.0009999999999999432. */
const decimal = (value: number): string => formatFloat(Number(value.toFixed(14)));
const budgetOf = ({ objective }: Slo): string => decimal(1 - objective / 100);

/** With the SLO's labels, so that it does not read its namesake in another environment. */
export function sloSelector(labels: Texts): string {
  const given = Object.entries(labels).filter(([, value]) => value !== '');
  return scopeText([given.map(([name, value]) => ({ type: MatchType.Equal, name, value }))]);
}

const selectorOf = (slo: Slo, metric: string): string =>
  metric + sloSelector({ sloth_service: slo.service, sloth_slo: slo.name, ...slo.labels });

export const sloGroupNames = (id: string): [burn: string, budget: string] => [
  `slo-burn-${id}`,
  `slo-budget-${id}`,
];

/**
 * The period has a group of its own, so that its long read never delays an alert. Both groups exist whichever alerts are
 * disabled, so loading a changed file leaves no rule behind. Throws ParseError.
 */
export function sloGroups(slo: Slo): SloGroup[] {
  const id = sloId(slo);
  const period = formatDuration(slo.periodMs);
  const recorded = (record: string, expr: string, more: Texts = {}): SloRule => ({
    record,
    expr,
    labels: { sloth_id: id, sloth_service: slo.service, sloth_slo: slo.name, ...slo.labels, ...more },
  });
  const joined = joinedRatio((window) => withWindow(slo.errorRatio, window));
  const ratio = (window: string): SloRule =>
    recorded(ratioPrefix + window, joined?.(window) ?? withWindow(slo.errorRatio, window), {
      sloth_window: window,
    });
  const burnRate = (window: string): string => {
    const [errors, budget] = [selectorOf(slo, ratioPrefix + window), budgetOf(slo)];
    // An objective of 100% has no budget, and without errors it burns none, where 0 / 0 would be NaN.
    return budget === '0' ? `(${errors} > 0) / 0 or ${errors}` : `${errors} / ${budget}`;
  };
  const burnRules = [
    ...alertWindows.map(ratio),
    recorded('slo:current_burn_rate:ratio', burnRate('5m')),
    ...slo.alerts.map((alert) => alertRule(slo, alert)),
  ];
  const budgetRules = [
    recorded('slo:objective:ratio', `vector(${decimal(slo.objective / 100)})`),
    recorded('slo:error_budget:ratio', `vector(${budgetOf(slo)})`),
    recorded('slo:time_period:days', `vector(${slo.periodMs / dayMs})`),
    recorded('sloth_slo_info', 'vector(1)', {
      sloth_mode: 'torchring',
      sloth_objective: formatFloat(slo.objective),
      sloth_spec: slothVersion,
    }),
    // Sloth averages the five-minute ratios here, which ignores the traffic, and is NaN after one idle window.
    ratio(period),
    recorded('slo:period_burn_rate:ratio', burnRate(period)),
    recorded(
      'slo:period_error_budget_remaining:ratio',
      `1 - ${selectorOf(slo, 'slo:period_burn_rate:ratio')}`,
    ),
  ];
  const [burn, budget] = sloGroupNames(id);
  return [
    { name: burn, rules: burnRules },
    { name: budget, rules: budgetRules },
  ];
}

function alertRule(slo: Slo, { name, severity, labels, annotations }: SloAlert): SloRule {
  // Sloth scales the rates for 28 days. A shorter period would then alert on a service that meets its objective with ease.
  const scale = slo.periodMs === 28 * dayMs ? 28 / 30 : 1;
  const alternatives = conditions[severity].map(({ burnRate, windows }) => {
    const threshold = `${decimal(burnRate * scale)} * ${budgetOf(slo)}`;
    return windows
      .map((window) => `max without (sloth_window) (${selectorOf(slo, ratioPrefix + window)} > ${threshold})`)
      .join('\n  and ');
  });
  const subject = '{{$labels.sloth_service}} {{$labels.sloth_slo}} SLO error budget burn rate';
  return {
    alert: name,
    expr: alternatives.join('\nor\n'),
    labels: { sloth_severity: severity, ...labels },
    annotations: {
      title: `(${severity}) ${subject} is too fast.`,
      summary: `${subject} is over expected.`,
      ...annotations,
    },
  };
}
