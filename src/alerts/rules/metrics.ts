/** The rule engine's metrics, under Prometheus' names. */
import { Counter, Gauge, type Observations, RecentSummary, type Registry } from '../../lib/base/index.ts';

const perGroup = ['rule_group'] as const;
type GroupLabel = (typeof perGroup)[number];

export interface RuleMetrics {
  readonly evaluations: Counter<GroupLabel>;
  readonly evaluationFailures: Counter<GroupLabel>;
  readonly evaluationDuration: Observations;
  readonly groupDuration: Observations;
  readonly iterations: Counter<GroupLabel>;
  readonly iterationsMissed: Counter<GroupLabel>;
  readonly interval: Gauge<GroupLabel>;
  readonly lastEvaluation: Gauge<GroupLabel>;
  readonly lastDuration: Gauge<GroupLabel>;
  readonly rules: Gauge<GroupLabel>;
  readonly lastSamples: Gauge<GroupLabel>;
  /** Rules that kept their state because their query's answer was incomplete. */
  readonly held: Counter<GroupLabel>;
  readonly incomplete: Counter<GroupLabel>;
  readonly delayed: Counter<GroupLabel>;
  readonly deferred: Counter<GroupLabel>;
  readonly backfilled: Counter<GroupLabel>;
  readonly leftEmpty: Counter<GroupLabel>;
  readonly alertSendFailures: Counter<GroupLabel>;
  readonly expansions: Counter;
  readonly expansionFailures: Counter;
}

export function createRuleMetrics(registry: Registry): RuleMetrics {
  const registers = [registry];
  const counter = (name: string, help: string): Counter<GroupLabel> =>
    new Counter({ name, help, labelNames: perGroup, registers });
  const gauge = (name: string, help: string): Gauge<GroupLabel> =>
    new Gauge({ name, help, labelNames: perGroup, registers });
  const summary = (name: string, help: string): Observations =>
    new RecentSummary(registry, { name, help, quantiles: [0.5, 0.9, 0.99] }).of();
  return {
    evaluations: counter('prometheus_rule_evaluations_total', 'Rule evaluations.'),
    evaluationFailures: counter('prometheus_rule_evaluation_failures_total', 'Rule evaluations that failed.'),
    evaluationDuration: summary('prometheus_rule_evaluation_duration_seconds', 'Duration of one rule.'),
    groupDuration: summary('prometheus_rule_group_duration_seconds', 'Duration of one rule group.'),
    iterations: counter(
      'prometheus_rule_group_iterations_total',
      'Scheduled rule group evaluations, including missed ones.',
    ),
    iterationsMissed: counter(
      'prometheus_rule_group_iterations_missed_total',
      'Rule group evaluations missed because of a slow evaluation.',
    ),
    interval: gauge('prometheus_rule_group_interval_seconds', 'Interval of a rule group.'),
    lastEvaluation: gauge(
      'prometheus_rule_group_last_evaluation_timestamp_seconds',
      'When a rule group was last evaluated.',
    ),
    lastDuration: gauge(
      'prometheus_rule_group_last_duration_seconds',
      'Duration of the last group evaluation.',
    ),
    rules: gauge('prometheus_rule_group_rules', 'Rules of a group.'),
    lastSamples: gauge(
      'prometheus_rule_group_last_evaluation_samples',
      'Samples of the last group evaluation.',
    ),
    held: counter(
      'torchring_rule_evaluations_held_total',
      'Rule evaluations that held their state because data was incomplete.',
    ),
    incomplete: counter(
      'torchring_rule_evaluations_incomplete_total',
      'Alerting rule evaluations that used incomplete data because the hold had ended.',
    ),
    delayed: counter(
      'torchring_rule_resolutions_delayed_total',
      'Resolutions that were delayed because samples were missing, counted for each alert and evaluation.',
    ),
    deferred: counter(
      'torchring_rule_evaluations_deferred_total',
      "Rule evaluations that were left out because the rule's alerts take longer than its interval.",
    ),
    backfilled: counter(
      'torchring_rule_steps_backfilled_total',
      'Missed recording rule steps that were evaluated afterwards.',
    ),
    leftEmpty: counter(
      'torchring_rule_steps_left_empty_total',
      'Missed recording rule steps that were not evaluated afterwards.',
    ),
    alertSendFailures: counter(
      'torchring_rule_alert_send_failures_total',
      'Failed deliveries of alerts to the alert leader.',
    ),
    expansions: new Counter({
      name: 'prometheus_template_text_expansions_total',
      help: 'The total number of template text expansions.',
      registers,
    }),
    expansionFailures: new Counter({
      name: 'prometheus_template_text_expansion_failures_total',
      help: 'The total number of template text expansion failures.',
      registers,
    }),
  };
}

/** Removes a group's metrics when it leaves this node. */
export function forgetGroup(metrics: RuleMetrics, group: string): void {
  const { evaluationDuration, groupDuration, expansions, expansionFailures, ...ofGroups } = metrics;
  for (const metric of Object.values(ofGroups)) metric.remove(group);
}
