/**
 * The alert dispatcher. It runs on the leader, or without a quorum on the stand-in. It is built from the committed
 * notification log when this node becomes leader, and stops when leadership ends. It carries out the dispatcher's
 * effects in order: an intent is committed before its notification is sent, the outcome afterwards. Mailbox: 1024
 * posts of alerts; when it is full, rule groups retry. A failure rebuilds the dispatcher from the replicated state.
 */

import {
  type AlertCounts,
  type AlertmanagerConfig,
  type AlertmanagerMetrics,
  countAlerts,
  Dispatcher,
  type DispatcherEffect,
  type DispatcherEvent,
  type DispatcherOptions,
  defaultStartDelayMs,
  type LateSend,
  type NotificationLog,
  type NotificationRecord,
  type NotifyFailure,
  type NotifyRequest,
  type Outcome,
  parsePostedAlerts,
  type Silence,
  type StoredAlert,
} from '../../alerts/alertmanager/index.ts';
import { type AlertsViewKind, type AlertsViewQuery, viewOf } from '../../alerts/state/index.ts';
import type { ShardFence } from '../../cluster/index.ts';
import { ClockSteps, CodedError, errorText, inSlices, Pace } from '../../lib/base/index.ts';
import type { ActorContext, ActorProps, Behavior, PayloadCodec, ReplyTo } from '../../lib/runtime/index.ts';
import { settle } from '../../lib/runtime/index.ts';
import { jsonMessages } from '../json_messages.ts';

/**
 * A post's position in the order of posts. A node obtains one before it forwards a post, because the network
 * may deliver a post after its sender has given up on it and sent a newer one through another node.
 */
export interface Ticket {
  /** The start time of the dispatcher that issued it. */
  readonly issuer: number;
  /** On the issuer's monotonic clock. */
  readonly issuedMs: number;
}

export type AlertLeaderMessage =
  | { readonly type: 'ticket'; readonly replyTo: ReplyTo<Ticket> }
  /**
   * The body of a POST /api/v2/alerts. The reply names the first malformed alert; the valid ones are
   * accepted.
   */
  | {
      readonly type: 'alerts';
      readonly alerts: unknown;
      /** The fence of the rule group that sends the alerts. */
      readonly fence?: ShardFence | undefined;
      /** The consumer. `holder` is its name in the wire format. */
      readonly holder?: string | undefined;
      /** Sent by a former stand-in. Alerts that this leader received directly are newer. */
      readonly isHandoff?: boolean;
      /** Without a ticket, the post is ordered by its arrival. */
      readonly ticket?: Ticket | undefined;
      /** The sender reports the alerts for which there is no room, and the reply counts them. */
      readonly reportsFull?: boolean;
      readonly replyTo: ReplyTo<number | undefined>;
    }
  /** An event of this node, which needs nothing but the dispatcher. */
  | { readonly type: 'event'; readonly event: DispatcherEvent }
  | { readonly type: 'silences' }
  /** The outcome of a notification that was sent without a quorum. */
  | { readonly type: 'told'; readonly outcome: Outcome; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'sentLate'; readonly sends: readonly LateSend[]; readonly replyTo: ReplyTo<void> }
  /** A former leader still has the requests of these intents in flight. */
  | { readonly type: 'stillSending'; readonly keys: readonly string[]; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'tick' }
  | { readonly type: 'count'; readonly replyTo: ReplyTo<AlertCounts> }
  | { readonly type: 'committed'; readonly record: NotificationRecord }
  | { readonly type: 'commitFailed'; readonly record: NotificationRecord; readonly error: unknown }
  /** The API's view of alerts or alert groups. */
  | {
      readonly type: 'view';
      readonly what: AlertsViewKind;
      readonly query: AlertsViewQuery;
      readonly replyTo: ReplyTo<unknown>;
    };

/** The messages that another node may send to the leader. */
export const alertLeaderMessages: PayloadCodec<AlertLeaderMessage> = jsonMessages<AlertLeaderMessage>([
  'ticket',
  'alerts',
  'told',
  'sentLate',
  'stillSending',
  'view',
]);

export interface AlertLeaderDeps
  extends Pick<
    DispatcherOptions,
    'perAlertnameLimit' | 'alertBytesMax' | 'retentionMs' | 'onRefusal' | 'onFault'
  > {
  readonly restoreAlerts: () => readonly StoredAlert[];
  /** Resolves when the alerts are replicated. */
  readonly saveAlerts: (alerts: readonly StoredAlert[], removed: readonly string[]) => Promise<void>;
  /** Whether a rule group has moved since it sent alerts under this fence. */
  readonly isFencedOff: (fence: ShardFence) => boolean;
  readonly config: () => AlertmanagerConfig;
  /** Returns the committed notification log. The actor applies later records to it. */
  readonly restoreLog: () => NotificationLog;
  readonly silences: () => readonly Silence[];
  /** Rejects when this node stops leading. */
  readonly expireSilences: (ids: readonly string[]) => Promise<void>;
  /** Commits a record to the Raft group. Rejects without a quorum. */
  readonly commit: (record: NotificationRecord, log: NotificationLog) => Promise<void>;
  /** Retries until the notification is delivered or the request's deadline has passed. */
  readonly notify: (
    request: NotifyRequest,
    signal: AbortSignal,
    onRetry: (message: string) => void,
  ) => Promise<NotifyFailure | undefined>;
  readonly onQuorumLoss: 'notify' | 'hold';
  readonly externalUrl: string;
  readonly metrics: AlertmanagerMetrics;
}

/** Interval for housekeeping and for retrying uncommitted outcomes. */
const tickIntervalMs = 5_000;
/** Without even a tick for this long, the process was paused. */
const pauseMsMin = 6 * tickIntervalMs;
/** Far longer than a sender waits. An older post could revive an alert that the dispatcher has since forgotten. */
const ticketLifetimeMs = 60_000;

class AlertLeaderBehavior implements Behavior<AlertLeaderMessage> {
  readonly #deps: AlertLeaderDeps;
  readonly #log: NotificationLog;
  readonly #dispatcher: Dispatcher;
  #steps: ClockSteps | undefined;
  #startedAtMs = 0;
  /** On the monotonic clock. */
  #lastMessageMs = 0;
  /** Silences are read when they are next needed, so that the cost of a change does not grow with their number. */
  #hasOldSilences = false;
  #isExpiring = false;
  #dueMs: number | undefined;
  /** The latest save of alerts. */
  #saved: Promise<void> = Promise.resolve();
  /** The alerts of the latest post that had no room. Undefined unless its sender reports them itself. */
  #refused: number | undefined;

  constructor(deps: AlertLeaderDeps) {
    this.#deps = deps;
    this.#log = deps.restoreLog();
    this.#dispatcher = new Dispatcher({
      ...deps,
      config: deps.config(),
      log: this.#log,
      silences: deps.silences(),
      startDelayMs: defaultStartDelayMs,
      resumeDelayMs: defaultStartDelayMs,
      onRefusal: (pool, consumer) => {
        if (pool === 'alerts' && this.#refused !== undefined) this.#refused++;
        else deps.onRefusal?.(pool, consumer);
      },
    });
  }

  started(context: ActorContext<AlertLeaderMessage>): void {
    this.#steps = new ClockSteps(context.clock);
    this.#lastMessageMs = context.clock.monotonicMs();
    this.#startedAtMs = context.clock.nowMs();
    this.#carryOut(this.#dispatcher.start(this.#startedAtMs, this.#deps.restoreAlerts()), context);
    context.startPeriodic('housekeeping', tickIntervalMs, { type: 'tick' });
  }

  receive(message: AlertLeaderMessage, context: ActorContext<AlertLeaderMessage>): void {
    const nowMs = context.clock.nowMs();
    this.#followClock(context);
    if (this.#hasOldSilences && message.type !== 'silences' && message.type !== 'alerts') {
      this.#hasOldSilences = false;
      this.#step({ kind: 'silences', silences: this.#deps.silences() }, context);
    }
    switch (message.type) {
      case 'ticket':
        message.replyTo.ok(this.#ticket(context));
        break;
      case 'alerts':
        if (message.fence !== undefined && this.#deps.isFencedOff(message.fence))
          message.replyTo.ok(undefined);
        else this.#receiveAlerts(message, context);
        break;
      case 'event':
        this.#step(message.event, context);
        break;
      case 'silences':
        this.#hasOldSilences = true;
        break;
      case 'count':
        settle(
          inSlices(countAlerts(this.#dispatcher, nowMs), new Pace(context.clock, context.signal)),
          message.replyTo,
        );
        break;
      case 'told':
        this.#step({ kind: 'told', outcome: message.outcome }, context);
        this.#step({ kind: 'tick' }, context);
        message.replyTo.ok(undefined);
        break;
      case 'sentLate':
        for (const send of message.sends) this.#step({ kind: 'sentLate', send }, context);
        message.replyTo.ok(undefined);
        break;
      case 'stillSending':
        this.#step({ kind: 'stillSending', keys: message.keys }, context);
        message.replyTo.ok(undefined);
        break;
      case 'tick':
        this.#step({ kind: 'tick' }, context);
        this.#expireAcknowledgements(nowMs);
        break;
      case 'committed':
        this.#log.apply(message.record);
        this.#step({ kind: 'committed', record: message.record }, context);
        break;
      case 'commitFailed':
        context.log.debug({ err: errorText(message.error) }, 'Failed to commit a notification log entry');
        this.#step({ kind: 'commitFailed', record: message.record }, context);
        break;
      case 'view':
        settle(viewOf(this.#dispatcher, message, nowMs, this.#deps.externalUrl), message.replyTo);
        break;
    }
  }

  /** Depending on the platform, a machine's sleep appears as a step of the wall clock or as a pause. */
  #followClock(context: ActorContext<AlertLeaderMessage>): void {
    const stepMs = this.#steps?.take() ?? 0;
    if (stepMs !== 0) this.#step({ kind: 'clockStepped', stepMs }, context);
    const durationMs = Math.floor(context.clock.monotonicMs() - this.#lastMessageMs);
    this.#lastMessageMs += durationMs;
    if (durationMs >= pauseMsMin) this.#step({ kind: 'paused', durationMs }, context);
  }

  #expireAcknowledgements(nowMs: number): void {
    if (this.#isExpiring) return;
    const ids = this.#dispatcher.endedAcknowledgements(nowMs);
    if (ids.length === 0) return;
    this.#isExpiring = true;
    // After a failure, a later tick or leader finds them again.
    const done = (): void => {
      this.#isExpiring = false;
    };
    this.#deps.expireSilences(ids).then(done, done);
  }

  #ticket({ clock }: ActorContext<AlertLeaderMessage>): Ticket {
    return { issuer: this.#startedAtMs, issuedMs: clock.monotonicMs() };
  }

  #receiveAlerts(
    message: Extract<AlertLeaderMessage, { type: 'alerts' }>,
    context: ActorContext<AlertLeaderMessage>,
  ): void {
    const current = this.#ticket(context);
    const { alerts: posted, holder: consumer, isHandoff, reportsFull, ticket = current, replyTo } = message;
    if (ticket.issuer !== current.issuer || current.issuedMs - ticket.issuedMs > ticketLifetimeMs) {
      replyTo.fail(new CodedError('no_leader', 'the alerts reached the leader too late; send them again'));
      return;
    }
    let outcome: ReturnType<typeof parsePostedAlerts>;
    try {
      outcome = parsePostedAlerts(
        posted,
        context.clock.nowMs(),
        this.#dispatcher.config.global.resolveTimeoutMs,
        { metrics: this.#deps.metrics, isFromRule: message.fence !== undefined },
      );
    } catch (error) {
      replyTo.fail(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    const origin = {
      ...(consumer !== undefined && { consumer }),
      // Handed-off alerts are older than their post, so they must not supersede a post that is still in
      // flight.
      ...(isHandoff !== true && { turn: ticket.issuedMs }),
    };
    const alerts = outcome.alerts.map((alert) => ({ ...alert, ...origin }));
    const reports = isHandoff === true ? this.#unheardOf(alerts) : alerts;
    this.#refused = reportsFull ? 0 : undefined;
    this.#step({ kind: 'alerts', alerts: reports }, context);
    const refused = this.#refused ?? 0;
    if (outcome.errors.length === 0)
      settle(
        this.#saved.then(() => refused),
        replyTo,
      );
    else replyTo.fail(new CodedError('bad_alerts', outcome.errors.join('; ')));
  }

  #unheardOf(alerts: readonly StoredAlert[]): StoredAlert[] {
    return alerts.filter(
      ({ fingerprint }) =>
        (this.#dispatcher.alert(fingerprint)?.updatedAtMs ?? -Infinity) < this.#startedAtMs,
    );
  }

  #step(event: DispatcherEvent, context: ActorContext<AlertLeaderMessage>): void {
    const nowMs = context.clock.nowMs();
    this.#carryOut(this.#dispatcher.step(event, nowMs), context);
    const dueMs = this.#dispatcher.nextDueMs();
    if (dueMs === this.#dueMs && event.kind !== 'tick') return;
    this.#dueMs = dueMs;
    if (dueMs !== undefined) context.startTimer('due', Math.max(0, dueMs - nowMs), { type: 'tick' });
  }

  #carryOut(effects: readonly DispatcherEffect[], context: ActorContext<AlertLeaderMessage>): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'saveAlerts':
          this.#saved = this.#deps.saveAlerts(effect.alerts, effect.removed);
          // It fails when this node stops leading; a sender that waits for it then retries at the next leader.
          this.#saved.catch(() => undefined);
          break;
        case 'persistIntent':
        case 'persistOutcome': {
          const { record } = effect;
          context.pipe(
            this.#deps.commit(record, this.#log),
            () => ({ type: 'committed', record }),
            (error) => ({ type: 'commitFailed', record, error }),
          );
          break;
        }
        case 'notify':
          this.#notify(effect.request, context);
          break;
        case 'log':
          context.log[effect.level](effect.fields, effect.message);
          break;
      }
    }
  }

  #notify(request: NotifyRequest, context: ActorContext<AlertLeaderMessage>): void {
    const { key } = request.intent;
    const notified = (failure: NotifyFailure | undefined) =>
      ({ type: 'event', event: { kind: 'notified', key, failure } }) as const;
    context.pipe(
      this.#deps.notify(request, context.signal, (message) =>
        context.self.tell({ type: 'event', event: { kind: 'retrying', key, message } }),
      ),
      notified,
      (error) => notified({ reason: 'other', message: errorText(error) }),
    );
  }
}

export const alertLeaderKind = 'alert_leader';

export function alertLeaderProps(deps: AlertLeaderDeps): ActorProps<AlertLeaderMessage> {
  return {
    kind: alertLeaderKind,
    create: () => new AlertLeaderBehavior(deps),
    supervision: { restartsMax: 1_000 },
  };
}
