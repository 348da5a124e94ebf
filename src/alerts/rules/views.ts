/** Rules and alerts as `/api/v1/rules` and `/api/v1/alerts` show them, field for field as Prometheus. */

import { formatFloatE, formatGoTime, scopeText } from '../../lib/model/index.ts';
import type { Alert } from './alert.ts';
import type { RuleGroupConfig } from './config.ts';
import { type RuleGroup, ruleGroupKey } from './group.ts';
import { apiFile } from './group_ids.ts';
import type { Rule } from './rule.ts';
import type { RuleHealth } from './types.ts';

export interface AlertView {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly state: string;
  readonly activeAt: string;
  readonly keepFiringSince?: string;
  readonly value: string;
}

interface RuleStatusView {
  readonly health: RuleHealth;
  readonly lastError?: string;
  readonly evaluationTime: number;
  readonly lastEvaluation: string;
}

export interface AlertingRuleView extends RuleStatusView {
  readonly state: string;
  readonly name: string;
  readonly query: string;
  readonly duration: number;
  readonly keepFiringFor: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly alerts: readonly AlertView[] | null;
  readonly type: 'alerting';
}

export interface RecordingRuleView extends RuleStatusView {
  readonly name: string;
  readonly query: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly type: 'recording';
}

export interface RuleGroupView {
  readonly name: string;
  /** The namespace, for a group from the rules API. */
  readonly file: string;
  /** Absent for a group from a file. */
  readonly source?: 'operator' | 'api';
  readonly tenant?: string;
  readonly team?: string;
  readonly qualifier?: string;
  /** Those of the group's owners. */
  readonly selectors?: string;
  readonly sourceTenants?: readonly string[];
  /** In seconds; absent unless the group sets one. */
  readonly queryOffset?: number;
  readonly rules: readonly (AlertingRuleView | RecordingRuleView)[];
  readonly interval: number;
  readonly limit: number;
  readonly evaluationTime: number;
  readonly lastEvaluation: string;
}

function alertView(alert: Alert): AlertView {
  const keep = alert.keepFiringSinceMs;
  return {
    labels: alert.labels.toRecord(),
    annotations: alert.annotations,
    state: alert.state,
    activeAt: formatGoTime(alert.activeAtMs),
    ...(keep === undefined ? {} : { keepFiringSince: formatGoTime(keep) }),
    value: formatFloatE(alert.value),
  };
}

/** The pending and firing ones. */
export function activeAlertViews(alerts: readonly Alert[]): AlertView[] {
  return alerts.filter((alert) => alert.resolvedAtMs === undefined).map(alertView);
}

function statusView(rule: Rule): RuleStatusView {
  const { health, lastError, evaluationDurationMs, lastEvaluationMs } = rule.status;
  return {
    health,
    ...(lastError === '' ? {} : { lastError }),
    evaluationTime: evaluationDurationMs / 1000,
    lastEvaluation: formatGoTime(lastEvaluationMs),
  };
}

function ruleView(rule: Rule): AlertingRuleView | RecordingRuleView {
  const query = rule.config.expr;
  const labels = rule.labels.toRecord();
  if (rule.type === 'recording') {
    return {
      name: rule.name,
      query,
      labels,
      ...statusView(rule),
      type: 'recording',
    };
  }
  return {
    state: rule.state,
    name: rule.name,
    query,
    duration: rule.config.forMs / 1000,
    keepFiringFor: rule.config.keepFiringForMs / 1000,
    labels,
    annotations: rule.config.annotations,
    alerts: [],
    ...statusView(rule),
    type: 'alerting',
  };
}

/** Without alerts, which view_parts.ts adds. */
export function ruleGroupView(group: RuleGroup): RuleGroupView {
  return {
    name: group.config.name,
    file: group.config.file,
    rules: group.rules.map(ruleView),
    interval: group.schedule.intervalMs / 1000,
    limit: group.config.limit,
    evaluationTime: group.evaluationDurationMs / 1000,
    lastEvaluation: formatGoTime(group.lastEvaluationMs),
  };
}

/** Adds where the group comes from. */
export function withOrigin(view: RuleGroupView, config: RuleGroupConfig): RuleGroupView {
  const { file, namespace, isObject, tenant, team, qualifier, confinement, sourceTenants, queryOffsetMs } =
    config;
  return {
    ...view,
    file: namespace ?? file,
    ...(isObject && { source: 'operator' }),
    ...(namespace !== undefined && { source: 'api' }),
    ...(tenant !== undefined && { tenant }),
    ...(team && { team }),
    ...(qualifier && { qualifier }),
    ...(sourceTenants && { sourceTenants }),
    ...(queryOffsetMs ? { queryOffset: queryOffsetMs / 1000 } : {}),
    ...(confinement?.selectors && { selectors: scopeText(confinement.selectors) }),
  };
}

/** The `ruleGroupKey` of the view's group. */
export const keyOfView = ({ source, tenant, file, name, qualifier }: RuleGroupView): string =>
  ruleGroupKey(source === 'api' ? apiFile(tenant, file, qualifier) : file, name);
