/**
 * A rule group's alerts in the Raft state: one entry per alert, written when the alert changes state and never for an
 * evaluation that changes none. Writes are fenced by the epoch of the shard that places the group.
 */

import type { EntryUpdate, KeyedEntry, ShardFence } from '../../cluster/index.ts';
import { assert, type Clock, errorText, type Logger } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import {
  type Alert,
  type AlertingRule,
  holdMaxMs,
  replicatedAlertsMax,
  type SharedGroupState,
  smallAlertsMax,
} from '../rules/index.ts';
import { inBatches } from './entry_queue.ts';
import { putJson, readJson } from './replication.ts';
import { digest, prefixOf, type RuleStateKeys } from './rule_state_keys.ts';

/** Prometheus' default lifetime. With a short resend delay, a failover under load must not resolve alerts. */
const failoverLifetimeMs = 4 * 60_000;
/** Entries are rewritten daily, so only those of groups that no longer run expire. */
const dayMs = 24 * 3_600_000;
const entryLifetimeMs = 7 * dayMs;

/** The start of a rule's hold is saved in a namespace of its own, because every entry in the group's namespace is read as an alert. */
const holdKey = (prefix: string): string => `hold:${prefix}`;

/** What a node's rule groups need to know of the cluster. */
export interface RuleAuthority {
  /** By shard; null where this node is not the owner. */
  readonly epochs: readonly (number | null)[];
  readonly hasQuorum: boolean;
  /** See QuorumWatch. */
  readonly mayActAlone: boolean;
  /** See QuorumWatch. Default false. */
  readonly isLostEverywhere?: boolean;
  readonly hasOtherMembers: boolean;
}

export interface RuleStateDeps {
  readonly authority: () => RuleAuthority;
  /** The committed entries in these namespaces. */
  readonly load: (namespaces: readonly string[]) => Promise<readonly KeyedEntry[]>;
  readonly commit: (updates: readonly EntryUpdate[], fence: ShardFence) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

interface SavedAlert extends Omit<Alert, 'labels' | 'value' | 'lastSentAtMs' | 'validUntilMs'> {
  readonly labels: readonly string[];
  /** As text, because JSON has no NaN. */
  readonly value: string;
  readonly holder?: string;
}

/** Equals no real signature, so the next save writes or removes the entry. */
const unknownSignature = '';

function signatureOf(alert: Alert, nowMs: number): string {
  const { state, activeAtMs, resolvedAtMs, keepFiringSinceMs, heldSinceMs } = alert;
  return `${state} ${activeAtMs} ${resolvedAtMs} ${keepFiringSinceMs} ${heldSinceMs} ${Math.floor((nowMs - activeAtMs) / dayMs)}`;
}

function toSaved({
  labels,
  value,
  lastSentAtMs,
  validUntilMs,
  awaitedUntilMs,
  isRestored,
  ...rest
}: Alert): SavedAlert {
  return { ...rest, labels: labels.flat, value: String(value) };
}

function fromSaved({ holder: _, ...saved }: SavedAlert): Alert {
  const unsent = { lastSentAtMs: undefined, validUntilMs: undefined };
  return { ...saved, ...unsent, labels: Labels.fromSortedFlat(saved.labels), value: Number(saved.value) };
}

export const savedAlertOf = (entry: KeyedEntry): Alert => fromSaved(readJson(entry));

/** `holder` is the consumer that the entry is charged to when the space is full. */
export const alertEntry = (
  key: string,
  alert: Alert,
  holder: string | undefined,
  nowMs: number,
): EntryUpdate => putJson('rule', key, { ...toSaved(alert), holder }, nowMs + entryLifetimeMs);

export class ReplicatedRuleState implements SharedGroupState {
  readonly #deps: RuleStateDeps;
  readonly #shard: () => number;
  readonly #currentKeys: () => RuleStateKeys;
  #keys: RuleStateKeys | undefined;
  /** The key prefix of each rule's entries. */
  #prefixes = new Map<AlertingRule, string>();
  /** The committed signatures, by key prefix and label set. */
  readonly #saved = new Map<string, Map<string, string>>();
  /** The committed signatures of the rules' holds, by their keys. */
  readonly #savedHolds = new Map<string, string | undefined>();
  /** The shard epoch for which the alerts in memory are current. */
  #epoch: number | undefined;
  #mayHaveDetached = false;
  #hasWarned = false;

  /** `keys` returns the keys of the group as it is configured now. */
  constructor(shard: () => number, keys: () => RuleStateKeys, deps: RuleStateDeps) {
    this.#deps = deps;
    this.#shard = shard;
    this.#currentKeys = keys;
  }

  get fence(): ShardFence {
    return { shard: this.#shard(), epoch: this.#epoch ?? 0 };
  }

  get isSuspended(): boolean {
    const { epochs, hasQuorum, mayActAlone } = this.#deps.authority();
    return epochs[this.#shard()] === null || !(hasQuorum || mayActAlone);
  }

  get mustLoadState(): boolean {
    return !this.isSuspended && this.#deps.authority().epochs[this.#shard()] !== this.#epoch;
  }

  get lifetimeMinMs(): number {
    return this.#deps.authority().hasOtherMembers ? failoverLifetimeMs : 0;
  }

  attach(rules: readonly AlertingRule[]): void {
    const keys = this.#currentKeys();
    assert(
      keys.prefixes.length === rules.length,
      'alerting invariant violated: each rule has a key for its alerts',
    );
    this.#keys = keys;
    this.#prefixes = new Map(rules.map((rule, i) => [rule, keys.prefixes[i] as string]));
    this.#mayHaveDetached = true;
  }

  async loadState(): Promise<void> {
    const epoch = this.#deps.authority().epochs[this.#shard()] ?? 0;
    const keys = this.#keys;
    assert(
      keys !== undefined,
      'alerting invariant violated: the rules are attached before their state is loaded',
    );
    const [{ load }, nowMs] = [this.#deps, this.#deps.clock.nowMs()];
    const [entries, holds] = await Promise.all([load(keys.namespaces), load(keys.namespaces.map(holdKey))]);
    const stored = Map.groupBy(entries, ({ key }) => prefixOf(key));
    // Between consecutive epochs there was no other owner, so memory is at least as new as the saved state.
    const isContinued = epoch - 1 === this.#epoch;
    this.#epoch = epoch;
    this.#saved.clear();
    const prefixes = new Set(stored.keys());
    const sources = keys.sources(prefixes);
    for (const prefix of keys.abandoned(prefixes)) this.#read(prefix, stored);
    for (const [i, [rule, prefix]] of [...this.#prefixes].entries()) {
      const alerts = this.#read(sources[i] ?? '', stored);
      const hold = holds.find(({ key, expiresAtMs }) => key === holdKey(prefix) && expiresAtMs > nowMs);
      this.#savedHolds.set(holdKey(prefix), hold === undefined ? undefined : unknownSignature);
      if (!isContinued) {
        rule.replaceAlerts(alerts);
        rule.hold.resume(hold && readJson(hold), nowMs);
      }
      for (const alert of rule.alerts) alert.lastSentAtMs = undefined;
    }
    this.#mayHaveDetached = true;
  }

  #read(prefix: string, stored: ReadonlyMap<string, readonly KeyedEntry[]>): Alert[] {
    const signatures = new Map<string, string>();
    const alerts = (stored.get(prefix) ?? []).map((entry) => {
      const alert = savedAlertOf(entry);
      signatures.set(alert.labels.key(), signatureOf(alert, entry.expiresAtMs - entryLifetimeMs));
      return alert;
    });
    if (alerts.length > 0) this.#saved.set(prefix, signatures);
    return alerts;
  }

  async save(rule: AlertingRule): Promise<boolean> {
    const prefix = this.#prefixes.get(rule);
    if (prefix === undefined || this.mustLoadState) return false;
    const alerts = rule.alerts.filter(({ isUnreplicated }) => !isUnreplicated);
    if (alerts.length < rule.alertCount && !this.#hasWarned)
      this.#deps.log.warn(
        { rule: rule.name, alerts: rule.alertCount, limit: replicatedAlertsMax },
        'Too many alerts to replicate; after a failover the new ones are restored from ALERTS_FOR_STATE',
      );
    this.#hasWarned ||= alerts.length < rule.alertCount;
    // Resolved alerts give way first: they are kept only to be sent again.
    const kept =
      alerts.length > replicatedAlertsMax ? alerts.filter(({ state }) => state !== 'inactive') : alerts;
    return this.#write(prefix, kept.slice(0, replicatedAlertsMax));
  }

  async saveHolds(): Promise<void> {
    if (this.mustLoadState || !this.#mayWrite) return;
    const nowMs = this.#deps.clock.nowMs();
    const updates = new Map<string, EntryUpdate>();
    for (const [{ hold }, prefix] of this.#prefixes) {
      const [key, sinceMs] = [holdKey(prefix), hold.incompleteSinceMs];
      // The entry is rewritten every five minutes, and expires after ten. Otherwise the entry of a cluster that was stopped
      // during a hold would make the first hold after its start end at once.
      const signature = sinceMs === undefined ? undefined : `${sinceMs} ${Math.floor(nowMs / holdMaxMs)}`;
      if (signature === this.#savedHolds.get(key)) continue;
      this.#savedHolds.set(key, signature);
      if (signature === undefined) updates.set(key, { space: 'rule', remove: key });
      else updates.set(key, putJson('rule', key, sinceMs, nowMs + 2 * holdMaxMs));
    }
    if (!(await this.#commit([...updates.values()])))
      for (const key of updates.keys()) this.#savedHolds.set(key, unknownSignature);
  }

  get #mayWrite(): boolean {
    return this.#deps.authority().hasQuorum && !this.isSuspended;
  }

  clear(): Promise<void> {
    this.#prefixes.clear();
    this.#mayHaveDetached = true;
    return this.prune();
  }

  async prune(): Promise<void> {
    if (!this.#mayHaveDetached) return;
    const attached = new Set(this.#prefixes.values());
    const claimed = this.#keys?.claimed();
    const detached = [...this.#saved.keys()].filter((prefix) => !attached.has(prefix));
    // Another group has the same rule, and takes over these entries.
    for (const prefix of detached) if (claimed?.has(prefix)) this.#saved.delete(prefix);
    const unused = detached.filter((prefix) => this.#saved.has(prefix));
    this.#mayHaveDetached = unused.length > 0;
    if (unused.length === 0) return;
    // Alerts whose key has changed are saved under the new one first.
    const saves = await Promise.all([...this.#prefixes.keys()].map((rule) => this.save(rule)));
    if (!saves.includes(false)) await Promise.all(unused.map((prefix) => this.#write(prefix, [])));
  }

  /** Returns whether the Raft state now has exactly these alerts under the prefix. */
  async #write(prefix: string, alerts: readonly Alert[]): Promise<boolean> {
    if (alerts.length === 0 && !this.#saved.has(prefix)) return true;
    if (!this.#mayWrite) return false;
    const nowMs = this.#deps.clock.nowMs();
    const saved = this.#saved.get(prefix) ?? new Map<string, string>();
    const wanted = new Map(alerts.map((alert) => [alert.labels.key(), signatureOf(alert, nowMs)]));
    // A full space evicts from its largest holder, so a storm evicts its own entries and not those of other rules.
    const holder = this.#keys?.consumer ?? (alerts.length > smallAlertsMax ? prefix : undefined);
    const updates: EntryUpdate[] = [];
    for (const alert of alerts) {
      const key = alert.labels.key();
      if (saved.get(key) === wanted.get(key)) continue;
      updates.push(alertEntry(prefix + digest(key), alert, holder, nowMs));
      saved.set(key, unknownSignature);
    }
    for (const key of saved.keys()) {
      if (!wanted.has(key)) updates.push({ space: 'rule', remove: prefix + digest(key) });
    }
    if (updates.length === 0) return true;
    this.#saved.set(prefix, saved);
    if (!(await this.#commit(updates))) return false;
    if (wanted.size === 0) this.#saved.delete(prefix);
    else this.#saved.set(prefix, wanted);
    return true;
  }

  async #commit(all: readonly EntryUpdate[]): Promise<boolean> {
    const { commit, log } = this.#deps;
    const { fence } = this;
    try {
      for (const updates of inBatches(all)) await commit(updates, fence);
      return true;
    } catch (error) {
      log.debug({ err: errorText(error) }, 'Failed to replicate rule state; retrying at the next evaluation');
      return false;
    }
  }
}
