/**
 * One period in which this node sends notifications, as the leader or standing in for it. Everything that the
 * dispatcher commits goes through one ordered queue, so an alert's state is committed before an intent that names it.
 */
import {
  deliveredOutcome,
  type NotificationLog,
  type NotificationRecord,
  type NotifyFailure,
  type NotifyRequest,
  type Outcome,
  type StoredAlert,
} from '../alertmanager/index.ts';
import { type Clock, CodedError, delay, type Logger } from '../base/index.ts';
import type { ClusterNode, EntryUpdate } from '../cluster/index.ts';
import { AlertRecords } from './alert_records.ts';
import { EntryQueue, fitsCommand } from './entry_queue.ts';
import type { NotificationHistory } from './history.ts';
import { entryFor } from './notification_records.ts';
import { putJson } from './replication.ts';

/** How long requests in flight may continue after the term. The next leader waits longer before it repeats them. */
const graceMs = 3_000;
const drainPollMs = 20;

export interface NotifierTermDeps {
  readonly cluster: Pick<ClusterNode, 'keyed' | 'proposer'>;
  readonly history: Pick<NotificationHistory, 'record'>;
  readonly send: (
    request: NotifyRequest,
    signal: AbortSignal,
    onRetry: (message: string) => void,
  ) => Promise<NotifyFailure | undefined>;
  /** Receives the outcomes and alerts that this term could not commit, for the next leader. */
  readonly handOff: (outcomes: readonly Outcome[], alerts: readonly StoredAlert[]) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class NotifierTerm {
  readonly role: 'leader' | 'standIn';
  readonly #deps: NotifierTermDeps;
  readonly #queue: EntryQueue;
  readonly #records = new AlertRecords();
  readonly #requests = new AbortController();
  /** Delivered notifications whose outcome is not committed, by idempotency key. */
  readonly #delivered = new Map<string, Outcome>();
  /** The alerts that a stand-in has received. */
  readonly #unsaved = new Map<string, StoredAlert>();
  #sending = 0;
  #state: 'open' | 'draining' | 'ended' = 'open';

  constructor(role: NotifierTerm['role'], deps: NotifierTermDeps) {
    this.role = role;
    this.#deps = deps;
    this.#queue = new EntryQueue(
      (updates) => deps.cluster.proposer.proposeAsLeader({ kind: 'updateEntries', updates }),
      deps.clock,
    );
  }

  restoreAlerts(): StoredAlert[] {
    return this.#records.restore(this.#deps.cluster.keyed('alert'), this.#deps.clock.nowMs());
  }

  /** Resolves once a new leader would know these alerts. Rejects when the term ends first. */
  async saveAlerts(alerts: readonly StoredAlert[], removed: readonly string[]): Promise<void> {
    const { clock } = this.#deps;
    if (this.role === 'standIn') {
      for (const alert of alerts) this.#unsaved.set(alert.fingerprint, alert);
      for (const fingerprint of removed) this.#unsaved.delete(fingerprint);
    } else {
      await this.#queue.write(this.#records.updatesFor(alerts, removed, clock.nowMs()));
    }
  }

  /** Rejects at once on a stand-in, and on a leader when the term ends. */
  async commit(record: NotificationRecord, log: NotificationLog): Promise<void> {
    if (this.role === 'standIn') {
      if (record.kind === 'outcome') {
        this.#delivered.delete(record.key);
        this.#deps.handOff([record], []);
      }
      throw new CodedError('no_leader', 'there is no quorum');
    }
    const update = this.#updateFor(record, log);
    if (update !== undefined) await this.#queue.write([update]);
    if (record.kind === 'outcome') this.#delivered.delete(record.key);
  }

  #updateFor(record: NotificationRecord, log: NotificationLog): EntryUpdate | undefined {
    // A new leader takes the alerts of an intent from the replicated ones.
    const put = entryFor(withoutAlerts(record), log);
    if (put === undefined) return undefined;
    if (fitsCommand({ space: 'notification', put })) return { space: 'notification', put };
    const { key } = put;
    this.#deps.log.warn(
      { group: key.slice(0, 500) },
      'Alert group is too large for the replicated notification log; a new leader may repeat its notification. Split it with group_by',
    );
    // Committing an empty entry still proves that this node leads.
    return putJson('notification', key, { version: 1 }, 0);
  }

  async notify(
    request: NotifyRequest,
    onRetry: (message: string) => void,
  ): Promise<NotifyFailure | undefined> {
    // The intent stays open, and the next leader sends it.
    if (this.#state !== 'open') return new Promise(() => undefined);
    this.#sending++;
    try {
      const failure = await this.#deps.send(request, this.#requests.signal, onRetry);
      void this.#deps.history.record(request, failure);
      if (failure === undefined) this.#noteDelivered(request);
      return failure;
    } finally {
      this.#sending--;
    }
  }

  #noteDelivered(request: NotifyRequest): void {
    // Dated by its intent: after a long pause it must not outrank what the next leader has sent since.
    const outcome = deliveredOutcome(request, request.intent.createdAtMs);
    if (this.#state === 'ended') this.#deps.handOff([outcome], []);
    else this.#delivered.set(outcome.key, outcome);
  }

  /** Before a shutdown: starts no more requests, and waits briefly for those in flight and their outcomes. */
  async drain(): Promise<void> {
    const { clock } = this.#deps;
    if (this.#state === 'open') this.#state = 'draining';
    const endMs = clock.monotonicMs() + graceMs;
    while (this.#sending + this.#delivered.size > 0 && clock.monotonicMs() < endMs)
      await delay(clock, drainPollMs);
    this.#queue.close();
    this.#requests.abort();
  }

  end(): void {
    this.#state = 'ended';
    this.#queue.close();
    this.#deps.handOff([...this.#delivered.values()], [...this.#unsaved.values()]);
    if (this.#sending > 0 && !this.#requests.signal.aborted)
      this.#deps.clock.after(graceMs, () => this.#requests.abort());
  }
}

function withoutAlerts(record: NotificationRecord): NotificationRecord {
  if (record.kind === 'outcome') return record;
  const { intent } = record;
  return {
    ...record,
    intent: { ...intent, alerts: [], alertsOmitted: intent.alertsOmitted + intent.alerts.length },
  };
}
