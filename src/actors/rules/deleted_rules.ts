/**
 * Resolves the alerts of a rule that was deleted through the rules API. Those of a rule that leaves its file expire
 * instead, as in Prometheus, because the rule may be on its way to another file or server.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  type Alert,
  type AlertSink,
  type OutgoingOptions,
  posterOf,
  type RuleConfig,
  type RuleGroup,
  type RuleGroupConfig,
  ruleGroupKey,
} from '../../alerts/rules/index.ts';
import { type Clock, delay, errorText, type Logger, retry } from '../../lib/base/index.ts';
import { compileScope, type Labels, matchesAll } from '../../lib/model/index.ts';

/** A tool that moves a rule to another group may delete it first. */
const moveMs = 8_000;
const alertsPerPostMax = 1000;

interface Deps {
  readonly configured: () => readonly RuleGroupConfig[];
  readonly outgoing: OutgoingOptions;
  readonly sendAlerts: AlertSink;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Whether the rule's own labels and its group's confinement allow an alert with these labels. */
function mayRaise(group: RuleGroupConfig, rule: RuleConfig): (labels: Labels) => boolean {
  const { writes, tenant } = group.confinement ?? {};
  const fixed = Object.entries({ ...group.labels, ...rule.labels }).filter(
    ([name, text]) => name !== tenant?.label && !text.includes('{{'),
  );
  const scope = compileScope(writes ?? [[]]);
  return (labels) =>
    fixed.every(([name, text]) => labels.get(name) === text) &&
    scope.some((selector) => matchesAll(selector, labels));
}

/** The firing alerts of the rule that no configured rule will renew. */
function orphansOf(
  rule: RuleGroup['alertingRules'][number],
  ended: RuleGroup,
  configured: readonly RuleGroupConfig[],
): Alert[] {
  const firing = rule.alerts.filter(({ state }) => state === 'firing');
  if (firing.length === 0) return [];
  const heirs = configured.flatMap((group) =>
    group.rules
      .filter(({ alert }) => alert === rule.name)
      .map((config) => {
        const isSameGroup = ruleGroupKey(group.file, group.name) === ended.key;
        const unchanged = ended.alertingRules.find(
          (one) => isSameGroup && isDeepStrictEqual(one.config, config),
        );
        if (unchanged === undefined || unchanged === rule) return mayRaise(group, config);
        // Another rule of the group has shown which alerts it raises.
        const own = new Set(unchanged.alerts.map(({ labels }) => labels.key()));
        return (labels: Labels) => own.has(labels.key());
      }),
  );
  return firing.filter(({ labels }) => !heirs.some((raises) => raises(labels)));
}

/** Call when a group has stopped or been replaced. Never rejects. */
export async function resolveDeletedRules(ended: RuleGroup, deps: Deps): Promise<void> {
  const { clock, outgoing, sendAlerts, log } = deps;
  if (ended.config.namespace === undefined || !ended.alertingRules.some((rule) => rule.alertCount > 0))
    return;
  await delay(clock, moveMs);
  const [configured, resolvedAtMs] = [deps.configured(), clock.nowMs()];
  const posted = ended.alertingRules.flatMap((rule) => {
    const toPosted = posterOf(rule.config.expr, outgoing);
    return orphansOf(rule, ended, configured).flatMap(
      (alert) => toPosted({ ...alert, state: 'inactive', resolvedAtMs }) ?? [],
    );
  });
  try {
    for (let at = 0; at < posted.length; at += alertsPerPostMax)
      await retry(clock, { pauseMs: 1_000, attemptsMax: 3 }, () =>
        sendAlerts(posted.slice(at, at + alertsPerPostMax)),
      );
  } catch (error) {
    const fields = { group: ended.config.name, err: errorText(error) };
    log.warn(fields, 'Failed to resolve the alerts of a deleted rule; they expire in a few minutes');
  }
}
