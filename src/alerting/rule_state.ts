/**
 * A rule group's alerts in the Raft state: one entry per alert, written when the alert changes state and never for an
 * evaluation that changes none. Writes are fenced by the epoch of the shard that places the group.
 */
import { hash } from 'node:crypto';
import { type Clock, errorText, type Logger } from '../base/index.ts';
import type { ClusterNode, EntryUpdate, ShardFence } from '../cluster/index.ts';
import { Labels } from '../model/index.ts';
import type { Alert, AlertingRule, SharedGroupState } from '../rules/index.ts';
import { inBatches } from './entry_queue.ts';
import type { QuorumWatch } from './quorum_watch.ts';
import { putJson, readJson } from './replication.ts';

const commitDeadlineMs = 2_000;
/** Prometheus' default lifetime. A short resend delay must not make a failover under load look like a resolve. */
const failoverLifetimeMs = 4 * 60_000;
/** Entries are rewritten daily, so only those of groups that no longer run expire. */
const dayMs = 24 * 3_600_000;
const entryLifetimeMs = 7 * dayMs;

export interface RuleStateDeps {
  readonly cluster: Pick<
    ClusterNode,
    'nodeId' | 'table' | 'members' | 'keyed' | 'propose' | 'isFrozen' | 'isProvisional'
  >;
  readonly quorum: Pick<QuorumWatch, 'mayActAlone'>;
  readonly clock: Clock;
  readonly log: Logger;
}

interface SavedAlert extends Omit<Alert, 'labels' | 'value' | 'lastSentAtMs' | 'validUntilMs'> {
  readonly labels: readonly string[];
  /** As text, because JSON has no NaN. */
  readonly value: string;
}

const digest = (text: string): string => hash('sha256', text, 'base64url').slice(0, 12);

function signatureOf({ state, activeAtMs, resolvedAtMs, keepFiringSinceMs }: Alert, nowMs: number): string {
  return `${state} ${activeAtMs} ${resolvedAtMs} ${keepFiringSinceMs} ${Math.floor((nowMs - activeAtMs) / dayMs)}`;
}

function toSaved({
  labels,
  value,
  lastSentAtMs,
  validUntilMs,
  unconfirmedUntilMs,
  ...rest
}: Alert): SavedAlert {
  return { ...rest, labels: labels.flat, value: String(value) };
}

function fromSaved(saved: SavedAlert): Alert {
  const unsent = { lastSentAtMs: undefined, validUntilMs: undefined };
  return { ...saved, ...unsent, labels: Labels.fromSortedFlat(saved.labels), value: Number(saved.value) };
}

export class ReplicatedRuleState implements SharedGroupState {
  readonly #deps: RuleStateDeps;
  readonly #group: string;
  readonly #shard: number;
  /** The key prefix of each rule's entries. */
  #prefixes = new Map<AlertingRule, string>();
  /**
   * The committed signatures, by key prefix and label set. An empty signature means that the outcome of the write is
   * unknown.
   */
  readonly #saved = new Map<string, Map<string, string>>();
  /** The ownership under which the alerts in memory are current. */
  #epoch: number | undefined;

  constructor(groupId: string, shard: number, deps: RuleStateDeps) {
    this.#deps = deps;
    this.#group = digest(groupId);
    this.#shard = shard;
  }

  get fence(): ShardFence {
    return { shard: this.#shard, epoch: this.#epoch ?? 0 };
  }

  get #hasQuorum(): boolean {
    return !this.#deps.cluster.isFrozen && !this.#deps.cluster.isProvisional;
  }

  get isSuspended(): boolean {
    const { cluster, quorum } = this.#deps;
    const isOwner = cluster.table()?.shards[this.#shard]?.owner === cluster.nodeId;
    return !isOwner || !(this.#hasQuorum || quorum.mayActAlone);
  }

  get lifetimeMinMs(): number {
    return this.#deps.cluster.members().length > 1 ? failoverLifetimeMs : 0;
  }

  attach(rules: readonly AlertingRule[]): void {
    const seen = new Map<string, number>();
    this.#prefixes = new Map();
    for (const rule of rules) {
      const identity = JSON.stringify([rule.name, rule.labels.flat]);
      const position = seen.get(identity) ?? 0;
      seen.set(identity, position + 1);
      this.#prefixes.set(rule, `${this.#group}/${digest(identity + position)}/`);
    }
    void this.#removeDetached();
  }

  takeOver(): boolean {
    const { cluster } = this.#deps;
    const epoch = cluster.table()?.shards[this.#shard]?.epoch;
    if (this.isSuspended || epoch === undefined || epoch === this.#epoch) return false;
    // Between consecutive epochs there was no other owner, so memory is at least as new as the saved state.
    const isContinued = epoch - 1 === this.#epoch;
    this.#epoch = epoch;
    const loaded = this.#load();
    for (const [rule, prefix] of this.#prefixes) {
      if (!isContinued) rule.replaceAlerts(loaded.get(prefix) ?? []);
      for (const alert of rule.alerts) alert.lastSentAtMs = undefined;
    }
    void this.#removeDetached();
    return true;
  }

  #load(): Map<string, Alert[]> {
    const own = [...this.#deps.cluster.keyed('rule').entries()].filter(({ key }) =>
      key.startsWith(this.#group),
    );
    const loaded = new Map<string, Alert[]>();
    this.#saved.clear();
    for (const [prefix, entries] of Map.groupBy(own, ({ key }) => key.slice(0, key.lastIndexOf('/') + 1))) {
      const signatures = new Map<string, string>();
      const alerts = entries.map((entry) => {
        const alert = fromSaved(readJson(entry));
        signatures.set(alert.labels.key(), signatureOf(alert, entry.expiresAtMs - entryLifetimeMs));
        return alert;
      });
      loaded.set(prefix, alerts);
      this.#saved.set(prefix, signatures);
    }
    return loaded;
  }

  async save(rule: AlertingRule): Promise<void> {
    const prefix = this.#prefixes.get(rule);
    if (prefix !== undefined) await this.#write(prefix, rule.alerts);
  }

  clear(): Promise<void> {
    this.#prefixes.clear();
    return this.#removeDetached();
  }

  async #removeDetached(): Promise<void> {
    const attached = new Set(this.#prefixes.values());
    const detached = [...this.#saved.keys()].filter((prefix) => !attached.has(prefix));
    await Promise.all(detached.map((prefix) => this.#write(prefix, [])));
  }

  async #write(prefix: string, alerts: readonly Alert[]): Promise<void> {
    const { clock } = this.#deps;
    if (alerts.length === 0 && !this.#saved.has(prefix)) return;
    if (!this.#hasQuorum || this.isSuspended) return;
    const nowMs = clock.nowMs();
    const saved = this.#saved.get(prefix) ?? new Map<string, string>();
    const wanted = new Map(alerts.map((alert) => [alert.labels.key(), signatureOf(alert, nowMs)]));
    const updates: EntryUpdate[] = [];
    for (const alert of alerts) {
      const key = alert.labels.key();
      if (saved.get(key) === wanted.get(key)) continue;
      updates.push(putJson('rule', prefix + digest(key), toSaved(alert), nowMs + entryLifetimeMs));
      saved.set(key, '');
    }
    for (const key of saved.keys()) {
      if (!wanted.has(key)) updates.push({ space: 'rule', remove: prefix + digest(key) });
    }
    if (updates.length === 0) return;
    this.#saved.set(prefix, saved);
    if (!(await this.#commit(updates))) return;
    if (wanted.size === 0) this.#saved.delete(prefix);
    else this.#saved.set(prefix, wanted);
  }

  async #commit(all: readonly EntryUpdate[]): Promise<boolean> {
    const { cluster, log } = this.#deps;
    const { fence } = this;
    try {
      for (const updates of inBatches(all))
        await cluster.propose({ kind: 'updateEntries', updates, fence }, commitDeadlineMs);
      return true;
    } catch (error) {
      log.debug({ err: errorText(error) }, 'Failed to replicate rule state; retrying at the next evaluation');
      return false;
    }
  }
}
