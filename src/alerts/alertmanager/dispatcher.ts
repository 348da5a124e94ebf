/**
 * The dispatcher routes alerts into groups. It flushes a group after group_wait, then every group_interval, and
 * notifies each integration that has not been sent the group's current state. It is a pure state machine (events and
 * time in, effects out) and runs on the leader only. The replicated notification log records what was sent, so a new
 * leader, built from that log and the replicated alerts, neither repeats nor loses a notification.
 */

import type { OnRefusal } from '../../lib/base/index.ts';
import type { Labels } from '../../lib/model/index.ts';
import { renewalOf } from './acknowledgements.ts';
import { AggregationGroup, groupId, groupKey } from './aggregation_group.ts';
import { isResolved, type StoredAlert } from './alert.ts';
import { AlertStore, sourceOf } from './alert_store.ts';
import type { AlertmanagerConfig } from './config.ts';
import { decideNotification } from './dedup.ts';
import {
  type DispatcherEffect,
  type DispatcherEvent,
  type NotifyFailure,
  type NotifyRequest,
  warning,
} from './effects.ts';
import { type OnFault, rethrow } from './faults.ts';
import { FlushSchedule } from './flush_schedule.ts';
import { GroupTable, groupsMax } from './group_table.ts';
import { InheritedIntents } from './inherited_intents.ts';
import { correctionOf, type LateSend, spans } from './late_sends.ts';
import { type LoggedIntegration, withLogKeys } from './log_slots.ts';
import type { AlertmanagerMetrics } from './metrics.ts';
import { Muting } from './muting.ts';
import {
  type IntegrationKey,
  type Intent,
  entryKey as integrationId,
  type LogEntry,
  type NotificationLog,
  type NotificationRecord,
  type Outcome,
} from './notification_log.ts';
import { isPartlyDelivered } from './partial_delivery.ts';
import { PendingOutcomes } from './pending_outcomes.ts';
import { type Integration, type IntegrationStatus, integrationsByReceiver } from './receivers.ts';
import {
  alertsOfIntent,
  deadlineMs,
  deliveredOutcome,
  fingerprintsByState,
  isComplete,
  newRequest,
  requestFor,
} from './requests.ts';
import { RouteNode } from './route.ts';
import { isShadowed } from './shadow.ts';
import type { Silence } from './silence.ts';

export interface DispatcherOptions {
  readonly config: AlertmanagerConfig;
  /** The node applies committed records to it; the dispatcher only reads it. */
  readonly log: NotificationLog;
  readonly silences: readonly Silence[];
  /**
   * No group is flushed before this delay: alerts must be restored first, or partial groups and inhibited alerts
   * would be sent.
   */
  readonly startDelayMs: number;
  /** How long the previous leader gets to report the outcomes of its open intents before they are sent again. */
  readonly resumeDelayMs?: number;
  /** 0 or absent: no limit. */
  readonly perAlertnameLimit?: (() => number) | undefined;
  /** For the texts of all alerts. */
  readonly alertBytesMax?: number | undefined;
  /** Retention of notification log entries. */
  readonly retentionMs?: number | undefined;
  /** Without a quorum: notify anyway (a duplicate is better than a loss), or hold notifications back. */
  readonly onQuorumLoss: 'notify' | 'hold';
  readonly metrics?: AlertmanagerMetrics;
  readonly onRefusal?: OnRefusal | undefined;
  /** Default: the exception is thrown. */
  readonly onFault?: OnFault | undefined;
}

export const defaultStartDelayMs = 5_000;
/** Resolved alerts stay in the store this long, for inhibition and merging. */
const resolvedRetentionMs = 15 * 60_000;
const gcIntervalMs = { usual: 60_000, crowded: 10_000 } as const;
/**
 * The most groups that one tick flushes, and the number of uncommitted intents at which flushes wait. A storm thus
 * advances only as fast as Raft commits, and no flush waits for a receiver.
 */
const batchMax = 16;

type Phase = 'inherited' | 'intent' | 'sending' | 'outcome';

/** A notification under way. */
interface InFlight {
  readonly request: NotifyRequest;
  /** The group that began it. Undefined if another leader began it. */
  readonly groupId: string | undefined;
  phase: Phase;
  /** A flush of its group has left out this integration, because the notification was still running. */
  hasBlockedFlush?: boolean;
  /** Reported meanwhile, and compared with the outcome. */
  lateSends?: LateSend[];
}

export class Dispatcher {
  readonly #options: DispatcherOptions;
  readonly #onFault: OnFault;
  #config: AlertmanagerConfig;
  #root: RouteNode;
  #muting: Muting;
  #silences: readonly Silence[];
  #integrations: ReadonlyMap<string, readonly Integration[]>;
  readonly #alerts: AlertStore;
  #groups = new GroupTable();
  #schedule = new FlushSchedule();
  /** The keys of the notifications whose first record is being committed. */
  readonly #starting = new Set<string>();
  readonly #inFlight = new Map<string, InFlight>();
  /** The key in `#inFlight` for each integration and group, which has at most one notification in flight. */
  readonly #running = new Map<string, string>();
  readonly #uncommitted = new PendingOutcomes();
  #slotCount = 0;
  #startAtMs = 0;
  readonly #inherited: InheritedIntents;
  #lastGcMs = 0;
  /** When resolved alerts last had to give way before their retention had passed. */
  #crowdedGcMs = Number.NEGATIVE_INFINITY;
  /**
   * The alerts that other leaders have announced as firing, since the store lacks those that were not replicated.
   * Each is kept as long as a resolved alert, from the time at which it was learned of or last refused.
   */
  readonly #announcedBefore = new Map<string, number>();

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#onFault = options.onFault ?? rethrow;
    this.#inherited = new InheritedIntents(options.resumeDelayMs ?? 0);
    this.#alerts = new AlertStore(options.perAlertnameLimit ?? (() => 0), options.alertBytesMax);
    this.#config = options.config;
    this.#silences = options.silences;
    this.#root = new RouteNode(options.config.route);
    this.#muting = new Muting(options.config, options.silences, this.#onFault);
    this.#integrations = integrationsByReceiver(options.config);
  }

  /** Called once, on becoming the leader. Completes the notifications that have an intent but no outcome. */
  start(nowMs: number, alerts: readonly StoredAlert[] = []): DispatcherEffect[] {
    this.#startAtMs = nowMs + this.#options.startDelayMs;
    this.#lastGcMs = nowMs;
    const { entries, intents } = this.#options.log.snapshot();
    const announced = new Set(
      [...entries, ...intents].flatMap(({ groupKey, firing }) => firing.map((each) => each + groupKey)),
    );
    for (const { firing } of [...entries, ...intents])
      for (const each of firing) this.#announcedBefore.set(each, nowMs);
    for (const alert of alerts) {
      this.#muting.inhibitor.put(this.#alerts.put(alert, nowMs));
      this.#forRoutes(alert.labels, (route, labels) => {
        // A resolved alert matters only to groups that have announced it as firing.
        const isOver =
          isResolved(alert, nowMs) && !announced.has(alert.fingerprint + groupKey(route, labels));
        return isOver ? [] : this.#insert(alert, route, labels, nowMs);
      });
    }
    for (const intent of intents) this.#forReceiver(intent, () => this.#inherit(intent, nowMs));
    return this.#resume(nowMs);
  }

  get config(): AlertmanagerConfig {
    return this.#config;
  }

  get muting(): Muting {
    return this.#muting;
  }

  get alerts(): readonly StoredAlert[] {
    return [...this.#alerts.values()];
  }

  alert(fingerprint: string): StoredAlert | undefined {
    return this.#alerts.get(fingerprint);
  }

  get groups(): readonly AggregationGroup[] {
    return [...this.#groups.values()];
  }

  /** The IDs of the acknowledgements that the leader should expire. */
  endedAcknowledgements(nowMs: number): string[] {
    return this.#muting.acknowledgements.ended(this.#alerts, nowMs);
  }

  /** The time of the next tick that has work; undefined if there is none until another event. */
  nextDueMs(): number | undefined {
    const resumeMs = this.#inherited.nextDueMs;
    const flushMs = this.#starting.size < batchMax ? this.#schedule.nextDueMs : undefined;
    return flushMs === undefined ? resumeMs : Math.min(flushMs, resumeMs ?? flushMs);
  }

  step(event: DispatcherEvent, nowMs: number): DispatcherEffect[] {
    switch (event.kind) {
      case 'alerts':
        return this.#receive(event.alerts, nowMs);
      case 'tick':
        return this.#tick(nowMs);
      case 'config':
        return this.#reconfigure(event.config, nowMs);
      case 'silences':
        this.#silences = event.silences;
        this.#muting.setSilences(event.silences);
        return [];
      case 'committed':
        return this.#committed(event.record, nowMs);
      case 'commitFailed':
        return this.#commitFailed(event.record, nowMs);
      case 'told':
        return this.#told(event.outcome, nowMs);
      case 'sentLate':
        return this.#sentLate(event.send, nowMs);
      case 'stillSending':
        this.#inherited.postpone(event.keys, nowMs);
        return [];
      case 'retrying':
        this.#noteError(event.key, event.message);
        return [];
      case 'clockStepped':
        this.#clockStepped(event.stepMs);
        return [];
      case 'paused':
        this.#replace(this.#alerts.extend(event.durationMs, nowMs));
        return [];
      case 'notified':
        return this.#notified(event.key, event.failure, nowMs);
    }
  }

  #receive(reports: readonly StoredAlert[], nowMs: number): DispatcherEffect[] {
    const { metrics } = this.#options;
    const alerts: StoredAlert[] = [];
    const effects: DispatcherEffect[] = [{ kind: 'saveAlerts', alerts, removed: [] }];
    const removals = this.#alerts.isCrowded ? this.#collectGarbage(nowMs) : [];
    const resolved = reports.filter((report) => isResolved(report, nowMs)).length;
    metrics?.received.inc({ status: 'resolved' }, resolved);
    metrics?.received.inc({ status: 'firing' }, reports.length - resolved);
    for (const report of reports) {
      if (this.#alerts.isOvertaken(report) || this.#hasGivenWay(report, nowMs)) continue;
      const limit = this.#alerts.exceededLimit(report, nowMs);
      if (limit === undefined) alerts.push(this.#accept(report, nowMs, effects));
      else {
        (limit === 'total' ? metrics?.limited : metrics?.limitedByName)?.inc();
        if (this.#announcedBefore.has(report.fingerprint))
          this.#announcedBefore.set(report.fingerprint, nowMs);
        this.#options.onRefusal?.(limit === 'total' ? 'alerts' : 'alerts_per_name', sourceOf(report));
      }
    }
    return [...removals, ...effects];
  }

  /** Senders repeat a resolved alert, which would take its room back and be announced again. */
  #hasGivenWay(report: StoredAlert, nowMs: number): boolean {
    if (this.#alerts.get(report.fingerprint) || this.#announcedBefore.has(report.fingerprint)) return false;
    return isResolved(report, nowMs) && Math.abs(nowMs - this.#crowdedGcMs) < resolvedRetentionMs;
  }

  #accept(report: StoredAlert, nowMs: number, effects: DispatcherEffect[]): StoredAlert {
    const before = this.#alerts.get(report.fingerprint);
    // Merging would extend the acknowledgement to the new incident.
    if (before && this.#muting.acknowledgements.isSuperseded(before, report, nowMs))
      this.#alerts.delete(before);
    const alert = this.#alerts.put(report, nowMs);
    this.#muting.inhibitor.put(alert);
    // Senders repeat a resolved alert for 15 minutes; it must not return to groups that have announced it.
    const isRepeat =
      before !== undefined &&
      isResolved(before, nowMs) &&
      isResolved(alert, nowMs) &&
      alert.startsAtMs <= before.endsAtMs;
    if (isRepeat) for (const group of this.#groupsWith(alert)) group.alerts.set(alert.fingerprint, alert);
    else
      effects.push(
        ...this.#forRoutes(alert.labels, (route, labels) => this.#insert(alert, route, labels, nowMs)),
      );
    return alert;
  }

  /** Visits each route of an alert with the labels of its group there. An exception leaves out only that route. */
  #forRoutes<T>(labels: Labels, visit: (route: RouteNode, groupLabels: Labels) => T | T[]): T[] {
    return this.#root.match(labels, this.#onFault).flatMap((route) => {
      try {
        return visit(route, route.groupLabels(labels));
      } catch (error) {
        this.#onFault(`Failed to group alerts for the receiver ${route.options.receiver}`, error);
        return [];
      }
    });
  }

  /** Undefined after an exception. The group's next flush tries again. */
  #forReceiver<T>({ receiver }: { readonly receiver: string }, work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.#onFault(`Failed to notify the receiver ${receiver}`, error);
      return undefined;
    }
  }

  #groupsWith({ labels, fingerprint }: StoredAlert): AggregationGroup[] {
    const groups = this.#forRoutes(labels, (route, own) => this.#groups.get(groupId(route, own)) ?? []);
    return groups.filter((group) => group.alerts.has(fingerprint));
  }

  /** Shifts timers and the lifetimes of firing alerts, because they measure elapsed time. */
  #clockStepped(stepMs: number): void {
    this.#startAtMs += stepMs;
    this.#inherited.shift(stepMs);
    for (const [each, heardMs] of this.#announcedBefore) this.#announcedBefore.set(each, heardMs + stepMs);
    for (const group of this.#groups.values()) group.nextFlushMs += stepMs;
    this.#schedule = new FlushSchedule(this.#groups.values());
    this.#replace(this.#alerts.shift(stepMs));
  }

  #replace(alerts: Iterable<StoredAlert>): void {
    for (const alert of alerts) {
      this.#muting.inhibitor.put(alert);
      for (const group of this.#groupsWith(alert)) group.alerts.set(alert.fingerprint, alert);
    }
  }

  #insert(alert: StoredAlert, route: RouteNode, labels: Labels, nowMs: number): DispatcherEffect[] {
    const existing = this.#groups.get(groupId(route, labels));
    if (existing !== undefined) {
      existing.alerts.set(alert.fingerprint, alert);
      return [];
    }
    const group = new AggregationGroup(route, labels, 0);
    group.nextFlushMs = this.#firstFlushMs(group, alert, nowMs);
    const consumer = route.options.team?.id ?? sourceOf(alert);
    if (!this.#groups.add(group, consumer)) {
      this.#options.onRefusal?.('alert_groups', consumer);
      this.#options.metrics?.limited.inc();
      return [warning('alert refused: too many aggregation groups', { groupsMax })];
    }
    group.alerts.set(alert.fingerprint, alert);
    this.#schedule.add(group);
    this.#options.metrics?.groups.set(this.#groups.size);
    return [];
  }

  /**
   * A group in the notification log keeps its schedule. A new one waits group_wait, unless its alert is already
   * older.
   */
  #firstFlushMs(group: AggregationGroup, alert: StoredAlert, nowMs: number): number {
    const { groupWaitMs, groupIntervalMs } = group.route.options;
    const earliest = Math.max(nowMs, this.#startAtMs);
    let lastMs: number | undefined;
    for (const { target } of this.#loggedIntegrations(group)) {
      const entry = this.#entry(target);
      // An entry without firing alerts belongs to an earlier incident.
      if (entry === undefined || entry.firing.length === 0) continue;
      lastMs = Math.max(lastMs ?? entry.timestampMs, entry.timestampMs);
    }
    if (lastMs !== undefined && lastMs + groupIntervalMs > nowMs)
      return Math.max(earliest, lastMs + groupIntervalMs);
    if (alert.startsAtMs + groupWaitMs < nowMs) return earliest;
    return Math.max(earliest, nowMs + groupWaitMs);
  }

  #tick(nowMs: number): DispatcherEffect[] {
    const effects = this.#resume(nowMs);
    for (const record of this.#uncommitted.takeUnproposed(batchMax))
      effects.push({ kind: 'persistOutcome', record });
    for (let flushed = 0; flushed < batchMax && this.#starting.size < batchMax; flushed++) {
      const group = this.#schedule.takeDue(nowMs);
      if (group === undefined) break;
      group.nextFlushMs = nowMs + group.route.options.groupIntervalMs;
      this.#forReceiver(group.route.options, () => this.#flush(group, nowMs, effects));
      if (group.idle) this.#groups.delete(group.id);
      else this.#schedule.add(group);
    }
    this.#options.metrics?.groups.set(this.#groups.size);
    return [...effects, ...this.#collectGarbage(nowMs)];
  }

  /** Removes the resolved alerts that every receiver knows of: at once if new ones need their room. */
  #collectGarbage(nowMs: number): DispatcherEffect[] {
    const { isCrowded } = this.#alerts;
    const sinceMs = Math.abs(nowMs - (isCrowded ? this.#crowdedGcMs : this.#lastGcMs));
    if (sinceMs < (isCrowded ? gcIntervalMs.crowded : gcIntervalMs.usual)) return [];
    this.#lastGcMs = nowMs;
    if (isCrowded) this.#crowdedGcMs = nowMs;
    for (const [fingerprint, heardMs] of this.#announcedBefore)
      if (nowMs - heardMs > resolvedRetentionMs) this.#announcedBefore.delete(fingerprint);
    const removed: string[] = [];
    for (const alert of this.#alerts.values()) {
      const isRecent = Math.max(alert.endsAtMs, alert.updatedAtMs) > nowMs - resolvedRetentionMs;
      const isKept = isCrowded ? !isResolved(alert, nowMs) : isRecent;
      if (isKept || this.#groupsWith(alert).length > 0) continue;
      this.#alerts.delete(alert);
      this.#muting.inhibitor.forget(alert);
      this.#announcedBefore.delete(alert.fingerprint);
      removed.push(alert.fingerprint);
    }
    return [{ kind: 'saveAlerts', alerts: [], removed }];
  }

  /** Adds to `effects` as it goes, so that the notifications that have begun before an exception are still sent. */
  #flush(group: AggregationGroup, nowMs: number, effects: DispatcherEffect[]): void {
    const { options } = group.route;
    this.#dropAnnounced(group, nowMs);
    const all = [...group.alerts.values()];
    const alerts = this.#muting.filter(all, options, nowMs, (reason, count) =>
      this.#options.metrics?.suppressed.inc({ reason }, count),
    );
    // An alert that has timed out is saved as resolved before that is announced, or the next leader would revive it.
    const ended = all.filter((alert) => isResolved(alert, nowMs));
    if (ended.length > 0) effects.push({ kind: 'saveAlerts', alerts: ended, removed: [] });
    const waiting: string[] = [];
    let blocked = false;
    if (alerts.length > 0) {
      for (const logged of this.#loggedIntegrations(group)) {
        // Decided again when the outcome of the running notification is known.
        const running = this.#flightTo(integrationId(logged.target));
        if (running !== undefined) {
          running.hasBlockedFlush = true;
          blocked = true;
          continue;
        }
        const key = this.#decide(group, logged, alerts, nowMs, effects);
        if (key !== undefined) waiting.push(key);
      }
    }
    group.beginFlush(waiting, blocked, nowMs);
  }

  /**
   * A resolved alert usually leaves its group when its notification ends. It stays if another leader began that, or if it
   * was posted again meanwhile, and would be announced once more. One that began after the notification is a new incident.
   */
  #dropAnnounced(group: AggregationGroup, nowMs: number): void {
    let ended = [...group.alerts.values()].filter((alert) => isResolved(alert, nowMs));
    const integrations = ended.length === 0 ? [] : this.#loggedIntegrations(group);
    if (integrations.length === 0) return;
    for (const { target } of integrations) {
      const entry = this.#entry(target);
      if (!entry || this.#running.has(integrationId(target)) || isPartlyDelivered(entry)) return;
      const told = new Set(entry.resolved);
      ended = ended.filter((one) => told.has(one.fingerprint) && one.startsAtMs <= entry.timestampMs);
    }
    for (const { fingerprint } of ended) group.alerts.delete(fingerprint);
  }

  /** Begins a notification of one integration and returns its key; undefined if there is nothing to send. */
  #decide(
    group: AggregationGroup,
    logged: LoggedIntegration,
    unmuted: readonly StoredAlert[],
    nowMs: number,
    effects: DispatcherEffect[],
  ): string | undefined {
    const { integration, target } = logged;
    const entry = this.#entry(target);
    const { alerts, known, repeats } = this.#muting.acknowledgements.select(unmuted, entry, nowMs);
    if (alerts.length === 0) return undefined;
    const { firing, resolved } = fingerprintsByState(alerts, nowMs);
    const { repeatIntervalMs, groupIntervalMs } = group.route.options;
    const decision = decideNotification({
      entry: known,
      firing: new Set(firing),
      resolved: new Set(resolved),
      sendResolved: integration.sendResolved,
      repeatIntervalMs: repeats ? repeatIntervalMs : Number.POSITIVE_INFINITY,
      nowMs,
    });
    this.#options.metrics?.decisions.inc({ integration: integration.integration, reason: decision.reason });
    if (!decision.notify) {
      group.errors?.delete(integrationId(target));
      const record = !repeats && entry && renewalOf(entry, groupIntervalMs, nowMs);
      if (record) effects.push({ kind: 'persistOutcome', record });
      return undefined;
    }
    const request = newRequest(group, logged, { ...decision, alerts, entry }, nowMs);
    const { intent } = request;
    // Only resolved alerts, with send_resolved off: the log entry drops its firing alerts, and nothing is sent.
    const quiet = request.alerts.length === 0;
    this.#begin({ request, groupId: group.id, phase: quiet ? 'outcome' : 'intent' });
    const effect: DispatcherEffect = quiet
      ? { kind: 'persistOutcome', record: deliveredOutcome(request, nowMs, this.#options.retentionMs) }
      : { kind: 'persistIntent', record: { kind: 'intent', intent } };
    effects.push(effect);
    this.#starting.add(intent.key);
    return intent.key;
  }

  #begin(flight: InFlight): void {
    const { intent } = flight.request;
    this.#inFlight.set(intent.key, flight);
    this.#running.set(integrationId(intent), intent.key);
    this.#slotCount = Math.max(this.#slotCount, intent.index + 1);
  }

  #loggedIntegrations({ route, key }: AggregationGroup): LoggedIntegration[] {
    return withLogKeys(this.#integrations.get(route.options.receiver) ?? [], key, {
      count: Math.max(this.#options.log.slotCount, this.#slotCount),
      occupant: (slot) => this.#flightTo(integrationId(slot))?.request.intent ?? this.#entry(slot),
    });
  }

  #entry(target: IntegrationKey): LogEntry | undefined {
    return this.#uncommitted.entry(integrationId(target)) ?? this.#options.log.entry(target);
  }

  #committed(record: NotificationRecord, nowMs: number): DispatcherEffect[] {
    if (record.kind === 'outcome') {
      this.#uncommitted.delete(record.key);
      return this.#conclude(record.key, isComplete(record), nowMs);
    }
    this.#starting.delete(record.intent.key);
    const flight = this.#inFlight.get(record.intent.key);
    if (flight?.phase !== 'intent') return [];
    flight.phase = 'sending';
    return [{ kind: 'notify', request: flight.request }];
  }

  /** Takes over a notification that another leader began. */
  #inherit(intent: Intent, nowMs: number): void {
    const request = requestFor(intent, alertsOfIntent(intent, this.#alerts), this.#entry(intent), nowMs);
    // Without its alerts there is nothing to send; the group's next flush decides anew.
    if (request.alerts.length === 0) return;
    this.#begin({ request, groupId: undefined, phase: 'inherited' });
    this.#inherited.add(intent.key, nowMs);
  }

  #resume(nowMs: number): DispatcherEffect[] {
    return this.#inherited.takeDue(nowMs, batchMax).flatMap((key): DispatcherEffect[] => {
      const flight = this.#inFlight.get(key);
      if (flight?.phase !== 'inherited') return [];
      flight.phase = 'sending';
      const { intent } = flight.request;
      const fields = { receiver: intent.receiver, groupKey: intent.groupKey, key };
      const message = 'Completing a notification that another leader began';
      return [
        { kind: 'log', level: 'info', message, fields },
        { kind: 'notify', request: { ...flight.request, deadlineMs: deadlineMs(intent, nowMs) } },
      ];
    });
  }

  #commitFailed(record: NotificationRecord, nowMs: number): DispatcherEffect[] {
    if (record.kind === 'outcome') {
      const begun = this.#inFlight.get(record.key)?.request.intent;
      const intent = begun ?? record.entry;
      if (intent !== undefined) this.#uncommitted.keep(integrationId(intent), record);
      const effects = this.#conclude(record.key, isComplete(record), nowMs);
      if (begun === undefined) return effects;
      // Logged once, however often the record is proposed.
      const fields = { receiver: begun.receiver, groupKey: begun.groupKey };
      return [warning('Failed to commit the outcome of a notification; retrying', fields), ...effects];
    }
    const { key, receiver } = record.intent;
    this.#starting.delete(key);
    const flight = this.#inFlight.get(key);
    if (flight === undefined || flight.phase !== 'intent') return [];
    const fields = { receiver, groupKey: record.intent.groupKey };
    if (this.#options.onQuorumLoss === 'hold') {
      return [
        warning('notification held back: its intent could not be committed', fields),
        ...this.#conclude(key, false, nowMs),
      ];
    }
    flight.phase = 'sending';
    return [
      warning('notifying without a committed intent, it may be sent twice', fields),
      { kind: 'notify', request: { ...flight.request, deadlineMs: deadlineMs(record.intent, nowMs) } },
    ];
  }

  /** Applies an outcome from another node, unless the notification log has an entry that is at least as new. */
  #told(outcome: Outcome, nowMs: number): DispatcherEffect[] {
    const { entry } = outcome;
    if (entry === undefined) return [];
    const known = this.#entry(entry);
    if (known !== undefined && known.timestampMs >= entry.timestampMs) return [];
    this.#uncommitted.keep(integrationId(entry), outcome);
    for (const each of entry.firing) this.#announcedBefore.set(each, nowMs);
    const flight = this.#flightTo(integrationId(entry));
    return flight?.phase === 'inherited' ? this.#conclude(flight.request.intent.key, true, nowMs) : [];
  }

  /** The notification in flight for an `integrationId`. */
  #flightTo(id: string): InFlight | undefined {
    return this.#inFlight.get(this.#running.get(id) ?? '');
  }

  #sentLate(send: LateSend, nowMs: number): DispatcherEffect[] {
    const { entry: late } = send;
    const flight = this.#flightTo(integrationId(late));
    if (flight !== undefined) {
      // A slow receiver may respond to the newer notification long after it has acted on it.
      const endedAtMs = spans(send, flight.request.intent.createdAtMs) ? Infinity : send.endedAtMs;
      flight.lateSends = [...(flight.lateSends ?? []), { entry: late, endedAtMs }];
      return [];
    }
    const known = this.#entry(late);
    if (known === undefined || !spans(send, known.timestampMs)) return [];
    const stored = (fingerprints: readonly string[]): StoredAlert[] =>
      fingerprints.flatMap((each) => this.#alerts.get(each) ?? []);
    const [{ labels } = {}] = stored([...late.firing, ...known.firing]);
    if (labels === undefined) return [];
    const [route] = this.#forRoutes(labels, (one, own) =>
      one.options.receiver === late.receiver && groupKey(one, own) === late.groupKey ? one : [],
    );
    if (route === undefined) return [];
    const groupLabels = route.groupLabels(labels);
    const resolved = stored(late.firing).filter((alert) => isResolved(alert, nowMs));
    const ended = this.#muting.filter(resolved, route.options, nowMs, () => undefined);
    const record = correctionOf(
      send,
      known,
      ended.map(({ fingerprint }) => fingerprint),
      nowMs,
    );
    if (record === undefined) return [];
    // A copy, or a flush that is still under way would remove the alert as announced.
    const effects = ended.flatMap((alert) => this.#insert({ ...alert }, route, groupLabels, nowMs));
    const group = this.#groups.get(groupId(route, groupLabels));
    if (group === undefined) return effects;
    this.#uncommitted.keep(integrationId(late), record);
    this.#flushSoon(group, nowMs);
    const fields = { receiver: late.receiver, groupKey: late.groupKey };
    return [
      warning('An outdated notification may have arrived late; sending the current state again', fields),
    ];
  }

  #flushSoon(group: AggregationGroup, nowMs: number): void {
    this.#schedule.advance(group, Math.max(nowMs, this.#startAtMs));
  }

  #notified(key: string, failure: NotifyFailure | undefined, nowMs: number): DispatcherEffect[] {
    const flight = this.#inFlight.get(key);
    if (flight === undefined || flight.phase !== 'sending') return [];
    flight.phase = 'outcome';
    const isFailure = failure !== undefined && failure.reason !== 'contextCanceled';
    this.#noteError(key, isFailure ? failure.message : undefined);
    const record: Outcome =
      failure === undefined || isPartlyDelivered(flight.request)
        ? deliveredOutcome(flight.request, nowMs, this.#options.retentionMs)
        : { kind: 'outcome', key, atMs: nowMs, entry: undefined };
    if (!isFailure) return [{ kind: 'persistOutcome', record }];
    const { receiver, groupKey } = flight.request.intent;
    const fields = { receiver, groupKey, reason: failure.reason, err: failure.message };
    return [warning('notification failed', fields), { kind: 'persistOutcome', record }];
  }

  #noteError(key: string, message: string | undefined): void {
    const flight = this.#inFlight.get(key);
    if (flight === undefined) return;
    const { intent } = flight.request;
    const group = this.#groups.get(flight.groupId ?? '') ?? this.#groupOf(flight.request);
    if (message === undefined) group?.errors?.delete(integrationId(intent));
    else if (group !== undefined) group.errors = new Map(group.errors).set(integrationId(intent), message);
  }

  #groupOf({ intent, alerts }: NotifyRequest): AggregationGroup | undefined {
    const alert = this.#alerts.get(alerts[0]?.fingerprint ?? '');
    return alert && this.#groupsWith(alert).find(({ key }) => key === intent.groupKey);
  }

  statusOf(group: AggregationGroup): IntegrationStatus[] {
    return this.#loggedIntegrations(group).map(({ integration, target }) => {
      const [id, entry] = [integrationId(target), this.#entry(target)];
      return {
        ...integration,
        notified: new Set(entry?.firing),
        notifiedAtMs: entry?.timestampMs ?? 0,
        isShadowed: isShadowed(entry),
        sending: new Set(this.#flightTo(id)?.request.intent.firing),
        error: group.errors?.get(id),
      };
    });
  }

  #conclude(key: string, ok: boolean, nowMs: number): DispatcherEffect[] {
    const flight = this.#inFlight.get(key);
    if (flight === undefined) return [];
    const { intent } = flight.request;
    this.#inFlight.delete(key);
    this.#starting.delete(key);
    this.#running.delete(integrationId(intent));
    const group = this.#groups.get(flight.groupId ?? '') ?? this.#groupOf(flight.request);
    group?.conclude(key, ok);
    // Retries end just after the next flush. Without another flush, nothing would be tried for a whole group_interval.
    const isDueAgain = !ok && (flight.hasBlockedFlush === true || this.#isEdited(intent));
    if (group?.idle) this.#groups.delete(group.id);
    else if (group !== undefined && isDueAgain) this.#flushSoon(group, nowMs);
    return flight.lateSends?.flatMap((send) => this.#sentLate(send, nowMs)) ?? [];
  }

  #isEdited({ receiver, settings }: Intent): boolean {
    return this.#integrations.get(receiver)?.some((each) => each.settings === settings) !== true;
  }

  /** A new configuration: alerts are routed again, groups that exist in both keep their state. */
  #reconfigure(config: AlertmanagerConfig, nowMs: number): DispatcherEffect[] {
    const before = this.#groups;
    this.#config = config;
    this.#root = new RouteNode(config.route);
    this.#muting = new Muting(config, this.#silences, this.#onFault);
    this.#integrations = integrationsByReceiver(config);
    this.#groups = new GroupTable();
    const effects: DispatcherEffect[] = [];
    for (const alert of this.#alerts.values()) {
      this.#muting.inhibitor.put(alert);
      const warnings = this.#forRoutes(alert.labels, (route, labels) => {
        // Resolved alerts that every receiver was notified of have left their group for good.
        const known = before.get(groupId(route, labels));
        if (isResolved(alert, nowMs) && known?.alerts.has(alert.fingerprint) !== true) return [];
        return this.#insert(alert, route, labels, nowMs);
      });
      effects.push(...warnings);
    }
    for (const group of this.#groups.values()) {
      const same = before.get(group.id);
      if (same !== undefined) group.inherit(same, nowMs);
    }
    this.#schedule = new FlushSchedule(this.#groups.values());
    // The reload may have corrected a URL, a template or a secret's file.
    for (const group of this.#groups.values()) if (group.errors?.size) this.#flushSoon(group, nowMs);
    return effects;
  }

  /** The receivers of the routes that match a label set. */
  receiversOf(labels: Labels): string[] {
    return this.#root.match(labels, this.#onFault).map((route) => route.options.receiver);
  }
}
