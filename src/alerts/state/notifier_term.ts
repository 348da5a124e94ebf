/**
 * One period in which this node sends notifications, as the leader or standing in for it. Everything that the
 * dispatcher commits goes through one ordered queue, so an alert's state is committed before an intent that names it.
 */

import type { ClusterParts, EntryUpdate, KeyedEntry } from '../../cluster/index.ts';
import { type Clock, CodedError, type Logger, pause } from '../../lib/base/index.ts';
import {
  deliveredOutcome,
  isPartlyDelivered,
  type LateSend,
  lateSend,
  type NotificationLog,
  type NotificationRecord,
  type NotifyFailure,
  type NotifyRequest,
  type Outcome,
  type Retries,
  type StoredAlert,
} from '../alertmanager/index.ts';
import { AlertRecords } from './alert_records.ts';
import { EntryQueue, fitsCommand } from './entry_queue.ts';
import type { NotificationHistory } from './history.ts';
import { entryFor } from './notification_records.ts';
import { putJson } from './replication.ts';

/**
 * After the term ends, requests in flight continue for this long after the next leader last agreed to wait for them.
 * That leader waits longer before it repeats them.
 */
const graceMs = 3_000;
const holdIntervalMs = 500;

const cancelled: NotifyFailure = {
  reason: 'contextCanceled',
  message: 'this node no longer sends notifications',
};

export interface NotifierTermDeps {
  readonly cluster: ClusterParts<'raft'>;
  readonly history: Pick<NotificationHistory, 'record'>;
  readonly send: (
    request: NotifyRequest,
    signal: AbortSignal,
    retries: Retries,
  ) => Promise<NotifyFailure | undefined>;
  /** Asks the current leader not to repeat these intents yet. Resolves with whether it has agreed; never rejects. */
  readonly holdIntents: (keys: readonly string[]) => Promise<boolean>;
  /** Receives the outcomes and alerts that this term could not commit, for the next leader. */
  readonly handOff: (outcomes: readonly Outcome[], alerts: readonly StoredAlert[]) => void;
  /** Receives the notifications that may have arrived after those of the next leader. */
  readonly reportLate: (sends: readonly LateSend[]) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class NotifierTerm {
  readonly role: 'leader' | 'standIn';
  readonly #deps: NotifierTermDeps;
  readonly #queue: EntryQueue;
  readonly #records = new AlertRecords();
  readonly #requests = new AbortController();
  readonly #retries = new AbortController();
  /** Delivered notifications whose outcome is not committed, by idempotency key. */
  readonly #delivered = new Map<string, Outcome>();
  /** Ended requests, also failed ones, until a commit proves that this node still led. By idempotency key. */
  readonly #unproven = new Map<string, LateSend>();
  /** The alerts that a stand-in has received. */
  readonly #unsaved = new Map<string, StoredAlert>();
  /** The idempotency keys of the requests in flight. */
  readonly #sending = new Set<string>();
  #state: 'open' | 'draining' | 'ended' = 'open';

  constructor(role: NotifierTerm['role'], deps: NotifierTermDeps) {
    this.role = role;
    this.#deps = deps;
    this.#queue = new EntryQueue(
      (updates) => deps.cluster.raft.proposer.proposeAsLeader({ kind: 'updateEntries', updates }),
      deps.clock,
    );
  }

  get isSending(): boolean {
    return this.#sending.size > 0;
  }

  get hasUncommittedOutcomes(): boolean {
    return this.#state !== 'ended' && this.#delivered.size > 0;
  }

  restoreAlerts(): StoredAlert[] {
    return this.#records.restore(this.#deps.cluster.raft.keyed('alert'), this.#deps.clock.nowMs());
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

  /** A stand-in leaves this to the next leader. Rejects when the term ends first. */
  async saveSilences(entries: readonly KeyedEntry[]): Promise<void> {
    if (this.role === 'leader') await this.#queue.write(entries.map((put) => ({ space: 'silence', put })));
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
    if (record.kind !== 'outcome') return;
    this.#delivered.delete(record.key);
    this.#unproven.delete(record.key);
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
    const failure = this.#state === 'open' ? await this.#send(request, onRetry) : cancelled;
    const isUnsent = failure?.reason === 'contextCanceled' && !isPartlyDelivered(request);
    // The intent stays open, and the next leader sends it.
    if (isUnsent && this.#state !== 'open') return new Promise(() => undefined);
    return failure;
  }

  async #send(request: NotifyRequest, onRetry: Retries['onRetry']): Promise<NotifyFailure | undefined> {
    const { send, history } = this.#deps;
    this.#sending.add(request.intent.key);
    try {
      const failure = await send(request, this.#requests.signal, { onRetry, stop: this.#retries.signal });
      if (failure?.reason !== 'contextCanceled') void history.record(request, failure);
      if (failure === undefined || isPartlyDelivered(request)) this.#noteDelivered(request);
      return failure;
    } finally {
      this.#sending.delete(request.intent.key);
      const send = lateSend(request.intent, this.#deps.clock.nowMs());
      if (this.#state === 'ended') this.#deps.reportLate([send]);
      else if (this.role === 'leader') this.#unproven.set(request.intent.key, send);
    }
  }

  #noteDelivered(request: NotifyRequest): void {
    // Uses the intent's time, so that after a long pause it cannot supersede the next leader's notifications.
    const outcome = deliveredOutcome(request, request.intent.createdAtMs);
    if (this.#state === 'ended') this.#deps.handOff([outcome], []);
    else this.#delivered.set(outcome.key, outcome);
  }

  /** Before a shutdown: starts no more requests or retries. */
  drain(): void {
    if (this.#state === 'open') this.#state = 'draining';
    this.#retries.abort();
  }

  /** Cancels the requests and commits that are still in flight. */
  abort(): void {
    this.#queue.close();
    this.#requests.abort();
  }

  /** Resolves when the requests in flight have finished or were cancelled. Never rejects. */
  async end(): Promise<void> {
    const { clock, handOff, holdIntents } = this.#deps;
    this.#state = 'ended';
    this.#queue.close();
    this.#retries.abort();
    handOff([...this.#delivered.values()], [...this.#unsaved.values()]);
    this.#deps.reportLate([...this.#unproven.values()]);
    const { signal } = this.#requests;
    let lapse = clock.after(graceMs, () => this.abort());
    while (this.isSending && !signal.aborted) {
      const untilMs = clock.monotonicMs() + graceMs;
      if (await holdIntents([...this.#sending])) {
        lapse.cancel();
        lapse = clock.after(untilMs - clock.monotonicMs(), () => this.abort());
      }
      await pause(clock, holdIntervalMs, signal);
    }
    lapse.cancel();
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
