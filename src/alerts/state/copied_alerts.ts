/**
 * Saves the alerts of a Prometheus as if the cluster's own rules had found them. When the cluster takes over, its groups
 * load them as they do after a move.
 */
import type { EntryUpdate, KeyedEntry } from '../../cluster/index.ts';
import { predecessors } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { type Alert, type RuleGroupConfig, replicatedAlertsMax, smallAlertsMax } from '../rules/index.ts';
import { alertEntry, savedAlertOf } from './rule_state.ts';
import { digest, prefixOf, RuleStateKeys } from './rule_state_keys.ts';

/** An alert that becomes active this soon after a start of Prometheus is taken to have lasted through the restart. */
const restartMsMax = 300_000;
/** An unchanged entry is renewed when it has less time left. */
const lifetimeMinMs = 86_400_000;

type Texts = Readonly<Record<string, string>>;

interface Named {
  readonly file: string;
  readonly group: string;
  readonly name: string;
  readonly labels: Texts;
}

export interface CopiedRule extends Named {
  /** False between a start of Prometheus and the rule's first evaluation, when it lists no alerts. */
  readonly isEvaluated: boolean;
  readonly serverStartedMs: number;
  readonly alerts: readonly {
    readonly labels: Texts;
    readonly annotations: Texts;
    readonly isFiring: boolean;
    readonly value: number;
    readonly activeAtMs: number;
    readonly keepFiringSinceMs: number | undefined;
  }[];
}

interface OwnRule extends Named {
  readonly prefix: string;
  readonly forMs: number;
  readonly intervalMs: number;
}

interface Own {
  readonly groups: readonly RuleGroupConfig[];
  readonly intervalDefaultMs: number;
  /** Those of the space `rule`. */
  readonly entries: readonly KeyedEntry[];
  readonly nowMs: number;
}

function ownRules({ groups, intervalDefaultMs }: Own): OwnRule[] {
  return groups.flatMap((config) => {
    const { prefixes } = new RuleStateKeys({ id: '', config }, () => []);
    return config.rules
      .filter(({ alert }) => alert !== '')
      .map(({ alert, labels, forMs }, i) => ({
        file: config.file,
        group: config.name,
        name: alert,
        labels: { ...config.labels, ...labels },
        prefix: prefixes[i] as string,
        forMs,
        intervalMs: config.intervalMs || intervalDefaultMs,
      }));
  });
}

const identity = ({ name, labels }: Named): string => `${name}\n${Labels.fromRecord(labels).key()}`;
const inGroup = (rule: Named): string => `${rule.group}\n${identity(rule)}`;
const inFile = (rule: Named): string => `${rule.file.split('/').at(-1)}\n${inGroup(rule)}`;

/** `servers` has the alerting rules of each server. A rule gets the alerts of all of them. */
export function copiedAlertUpdates(servers: readonly (readonly CopiedRule[])[], own: Own): EntryUpdate[] {
  const rules = ownRules(own);
  const matches = servers.map((copied) => predecessors<Named>(copied, rules, inFile, inGroup, identity));
  const stored = Map.groupBy(own.entries, ({ key }) => prefixOf(key));
  const updates: EntryUpdate[] = [];
  for (const [prefix, same] of Map.groupBy(rules.entries(), ([, rule]) => rule.prefix)) {
    const [, rule] = same[0] as [number, OwnRule];
    const copied = matches.flatMap((found) =>
      same.flatMap(([i]) => (found[i] as CopiedRule | undefined) ?? []),
    );
    const before = new Map(stored.get(prefix)?.map((entry) => [entry.key, entry]));
    const wanted = wantedAlerts(rule, copied, before);
    for (const [key, alert] of wanted) {
      const entry = before.get(key);
      const isKept =
        entry && entry.expiresAtMs - own.nowMs > lifetimeMinMs && isSame(savedAlertOf(entry), alert);
      if (!isKept)
        updates.push(alertEntry(key, alert, wanted.size > smallAlertsMax ? prefix : undefined, own.nowMs));
    }
    if (copied.some(({ isEvaluated }) => !isEvaluated)) continue;
    for (const key of before.keys()) if (!wanted.has(key)) updates.push({ space: 'rule', remove: key });
  }
  return updates;
}

const isSame = (a: Alert, b: Alert): boolean =>
  a.state === b.state && a.activeAtMs === b.activeAtMs && a.keepFiringSinceMs === b.keepFiringSinceMs;

/** By the key of their entries. */
function wantedAlerts(
  { prefix, forMs, intervalMs }: OwnRule,
  copied: readonly CopiedRule[],
  before: ReadonlyMap<string, KeyedEntry>,
): Map<string, Alert> {
  const wanted = new Map<string, Alert>();
  for (const { alerts, serverStartedMs } of copied) {
    for (const { isFiring, ...listed } of alerts.slice(0, replicatedAlertsMax)) {
      const labels = Labels.fromRecord(listed.labels);
      const key = prefix + digest(labels.key());
      const entry = before.get(key);
      const known = entry && savedAlertOf(entry);
      const hasRestarted =
        known !== undefined && known.state !== 'inactive' && known.activeAtMs < serverStartedMs;
      // A restart of Prometheus begins `for` again. The cluster would then resolve the alert, and page a second time.
      const keepsKnown = hasRestarted && !isFiring && listed.activeAtMs < serverStartedMs + restartMsMax;
      const alert: Alert = keepsKnown
        ? known
        : {
            ...listed,
            labels,
            state: isFiring ? 'firing' : 'pending',
            firedAtMs: isFiring ? listed.activeAtMs + Math.ceil(forMs / intervalMs) * intervalMs : undefined,
            resolvedAtMs: undefined,
            lastSentAtMs: undefined,
            validUntilMs: undefined,
          };
      if (alert.activeAtMs < (wanted.get(key)?.activeAtMs ?? Number.POSITIVE_INFINITY))
        wanted.set(key, alert);
    }
  }
  return wanted;
}
