/**
 * A rule group's state as plain data (version 1), so that it can move to another node or survive a reload:
 * alerts, and the last slot for the schedule.
 */
import { predecessors } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import type { Alert } from './alert.ts';
import { AlertingRule } from './alerting_rule.ts';
import { SnapshotFormatError } from './errors.ts';
import type { Rule } from './rule.ts';

export const groupSnapshotVersion = 1;

export interface AlertSnapshot extends Omit<Alert, 'labels'> {
  readonly labels: Readonly<Record<string, string>>;
}

export interface RuleSnapshot {
  readonly type: 'alerting' | 'recording';
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly expr: string;
  readonly alerts: readonly AlertSnapshot[];
}

export interface GroupSnapshot {
  readonly version: number;
  readonly intervalMs: number;
  readonly lastSlotMs: number | null;
  readonly rules: readonly RuleSnapshot[];
}

export function writeSnapshot(state: {
  rules: readonly Rule[];
  lastSlotMs: number | undefined;
  intervalMs: number;
}): GroupSnapshot {
  return {
    version: groupSnapshotVersion,
    intervalMs: state.intervalMs,
    lastSlotMs: state.lastSlotMs ?? null,
    rules: state.rules.map((rule) => ({
      type: rule.type,
      name: rule.name,
      labels: rule.labels.toRecord(),
      expr: rule.config.expr,
      alerts:
        rule instanceof AlertingRule
          ? rule.alerts.map((alert) => ({ ...alert, labels: alert.labels.toRecord() }))
          : [],
    })),
  };
}

type RuleIdentity = Pick<RuleSnapshot, 'type' | 'name' | 'labels' | 'expr'>;

const identity = ({ type, name, labels }: RuleIdentity): string => JSON.stringify([type, name, labels]);

/** Gives each rule its state. Rules are matched by type, name and labels; equal ones by expression, or else in order. */
export function readSnapshot(snapshot: GroupSnapshot, rules: readonly Rule[]): void {
  if (snapshot.version !== groupSnapshotVersion) {
    throw new SnapshotFormatError(`version ${snapshot.version} is not known here`);
  }
  const before = predecessors<RuleIdentity>(
    snapshot.rules,
    rules.map(({ type, name, labels, config }) => ({
      type,
      name,
      labels: labels.toRecord(),
      expr: config.expr,
    })),
    (rule) => identity(rule) + rule.expr,
    identity,
  ) as (RuleSnapshot | undefined)[];
  for (const [i, rule] of rules.entries()) {
    const from = before[i];
    if (from !== undefined && rule instanceof AlertingRule) rule.replaceAlerts(from.alerts.map(readAlert));
  }
}

/** JSON drops undefined fields; they come back here. */
function readAlert(alert: AlertSnapshot): Alert {
  return {
    labels: Labels.fromRecord(alert.labels),
    annotations: alert.annotations,
    state: alert.state,
    value: alert.value,
    activeAtMs: alert.activeAtMs,
    firedAtMs: alert.firedAtMs,
    resolvedAtMs: alert.resolvedAtMs,
    lastSentAtMs: alert.lastSentAtMs,
    validUntilMs: alert.validUntilMs,
    keepFiringSinceMs: alert.keepFiringSinceMs,
  };
}
