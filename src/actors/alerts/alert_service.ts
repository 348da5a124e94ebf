/**
 * Forwards alerts to the leader: rule groups and clients post to any node, and the leader's dispatcher receives them.
 * Starts and stops the dispatcher with this node's leadership, and makes the rule groups resend all alerts when the
 * leader changes. Without a quorum, a node of this partition stands in for the leader, unless notifications are
 * configured to be held.
 */

import {
  type AlertCounts,
  type AlertmanagerConfig,
  type AlertmanagerMetrics,
  entryRetentionMs,
  type LateSend,
  markShadow,
  Notifiers,
  type NotifiersDeps,
  type NotifyFailure,
  type NotifyRequest,
  notifiersOf,
  type Retries,
} from '../../alerts/alertmanager/index.ts';
import {
  type AlertsViewKind,
  type AlertsViewQuery,
  DeliveryFailures,
  LeaderHandoff,
  NotificationHistory,
  NotifierTerm,
  type QuorumWatch,
  restoreLog,
  type SilenceStore,
  SilentLeader,
} from '../../alerts/state/index.ts';
import type { ClusterParts, ShardFence } from '../../cluster/index.ts';
import {
  type Clock,
  CodedError,
  delay,
  errorText,
  type Logger,
  type OnRefusal,
  type Problem,
  type Random,
  retry,
  type Timer,
  waitWhile,
} from '../../lib/base/index.ts';
import { heartbeatLabel } from '../../lib/model/index.ts';
import {
  type ActorRef,
  type ActorSystem,
  type NodeLink,
  type ReplyTo,
  runtimeErrorCodes,
} from '../../lib/runtime/index.ts';
import {
  type AlertLeaderMessage,
  alertLeaderKind,
  alertLeaderMessages,
  alertLeaderProps,
  type Ticket,
} from './alert_leader_actor.ts';
import type { PeerAttempts } from './peer_attempts.ts';

const leaderDeadlineMs = 5_000;
/** Pause before a request is sent to a leader again. */
const leaderPauseMs = 250;
const countDeadlineMs = 1_000;
/** How long a stop waits for requests in flight, and then for their outcomes to be committed. */
const stopRequestsMs = 15_000;
const stopOutcomesMs = 3_000;
/** Longer than the default `group_interval`, after which a failed notification is tried again. */
const failureListedMs = 15 * 60_000;
/** How long a request may take once its integration has been edited. The old URL may never respond. */
const editedGraceMs = 2_000;
const leaderName = 'alert-leader';

export interface AlertServiceDeps {
  readonly system: ActorSystem;
  readonly link: NodeLink;
  readonly cluster: ClusterParts<'admin' | 'events' | 'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly quorum: Pick<QuorumWatch, 'mayActAlone' | 'onChange'>;
  readonly teamHosts?: NotifiersDeps['teamHosts'];
  readonly peers?: PeerAttempts;
  /** Replaces the configured integrations. */
  readonly notify?: Notifiers['notify'] | undefined;
  /** `--shadow`: notifications are recorded instead of sent. */
  readonly isShadow?: boolean;
  readonly perAlertnameLimit?: () => number;
  readonly alertBytesMax?: number | undefined;
  readonly onRefusal?: OnRefusal;
  /** Retention of the notification log and history. */
  readonly retentionMs?: number;
  /** Whether notifications are sent, possibly twice, or held while there is no quorum to record them. */
  readonly onQuorumLoss: 'notify' | 'hold';
  readonly silences: Pick<SilenceStore, 'all' | 'expiredEntries'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: AlertmanagerMetrics;
  /** Where receivers find the alert pages. */
  readonly externalUrl: string;
  /** Makes every rule group of this node resend its alerts. */
  readonly resendAlerts: () => void;
}

const dispatcherStartMs = 1_000;

type AskNotifier = <T>(message: (replyTo: ReplyTo<T>) => AlertLeaderMessage) => Promise<T>;

interface Dispatching {
  readonly config: AlertmanagerConfig;
  readonly notifiers: Notifiers;
}

export class AlertService {
  readonly #deps: AlertServiceDeps;
  #dispatching: Dispatching | undefined;
  #actor: ActorRef<AlertLeaderMessage> | undefined;
  #leads = false;
  #notifier: string | undefined;
  #notifierSinceMs = Number.NEGATIVE_INFINITY;
  #term: NotifierTerm | undefined;
  /** The current term, and former ones with requests in flight. */
  readonly #terms = new Set<NotifierTerm>();
  /** One for each notification under way. */
  readonly #reloadListeners = new Set<() => void>();
  #leaderChecks = 0;
  #isStopping = false;
  #isStopped = false;
  readonly #handoff: LeaderHandoff;
  readonly #failures: DeliveryFailures;
  /** The dispatcher's exceptions under the current configuration. */
  #faults: DeliveryFailures;
  readonly history: NotificationHistory;
  readonly silentLeader: SilentLeader;

  constructor(deps: AlertServiceDeps) {
    this.#deps = deps;
    this.#failures = new DeliveryFailures(deps.clock, failureListedMs);
    this.#faults = new DeliveryFailures(deps.clock, failureListedMs);
    this.silentLeader = new SilentLeader(deps);
    this.history = new NotificationHistory(deps.cluster, deps.clock, deps.retentionMs ?? entryRetentionMs);
    this.#handoff = new LeaderHandoff({
      // Raft names this node as the leader before it reports that, and the stand-in must not hand off to itself.
      hasLeader: () =>
        !this.#isStopped && this.#term?.role !== 'standIn' && deps.cluster.raft.leader() !== undefined,
      sendOutcome: (outcome) => this.#askNotifier((replyTo) => ({ type: 'told', outcome, replyTo })),
      sendLate: (sends) => this.#askNotifier((replyTo) => ({ type: 'sentLate', sends, replyTo })),
      sendAlerts: (alerts, consumer) =>
        this.#askNotifier<number | undefined>((replyTo) => ({
          type: 'alerts',
          alerts,
          holder: consumer,
          isHandoff: true,
          replyTo,
        })),
      clock: deps.clock,
      log: deps.log,
    });
    deps.peers?.serve(
      () => (this.#isStopping || deps.isShadow ? undefined : this.#dispatching?.notifiers),
      (send) => this.#reportLate([send]),
    );
    deps.quorum.onChange(() => this.#follow());
    deps.link.registerCodec(alertLeaderKind, alertLeaderMessages);
    deps.cluster.events.subscribe({
      onLeading: (leads) => {
        this.#leads = leads;
        this.#reconcile();
      },
      onLeader: () => this.#follow(),
      onTable: () => this.#follow(),
      onEntries: (space) => {
        if (space === 'silence') this.#actor?.tell({ type: 'silences' });
      },
    });
  }

  /** The node that sends notifications, as far as this node knows. Undefined if there is none. */
  get notifier(): string | undefined {
    const { cluster, quorum, onQuorumLoss } = this.#deps;
    return (
      cluster.raft.leader() ??
      (onQuorumLoss === 'notify' && quorum.mayActAlone ? cluster.shards.standIn() : undefined)
    );
  }

  #follow(): void {
    const { notifier } = this;
    const isNew = notifier !== this.#notifier && notifier !== undefined;
    if (isNew) {
      this.#notifierSinceMs = this.#deps.clock.monotonicMs();
      this.#deps.resendAlerts();
    }
    this.#notifier = notifier;
    if (isNew) void this.#checkLeader();
    this.#reconcile();
    this.#handoff.send();
  }

  /**
   * Polls the leader until its dispatcher is found. A failed post would not reveal a missing dispatcher if
   * all alerts come from nodes without alertmanager.yml.
   */
  async #checkLeader(): Promise<void> {
    const { cluster, clock } = this.#deps;
    const check = ++this.#leaderChecks;
    const leader = cluster.raft.leader();
    if (leader === undefined || leader === cluster.nodeId) return;
    while (
      this.isConfigured &&
      !this.#isStopping &&
      check === this.#leaderChecks &&
      leader === cluster.raft.leader()
    ) {
      try {
        await this.#askNotifier<Ticket>((replyTo) => ({ type: 'ticket', replyTo }));
        return this.silentLeader.clear();
      } catch (error) {
        if (!this.#isStopping) this.#failureAt(leader, error);
      }
      await delay(clock, leaderDeadlineMs);
    }
  }

  /** Lets notifications in flight finish and be recorded, so that the next leader does not repeat them. */
  async stop(waitMsMax: number): Promise<void> {
    const { cluster, clock, log } = this.#deps;
    this.#isStopping = true;
    const terms = [...this.#terms];
    for (const term of terms) term.drain();
    const isSending = (): boolean => [...terms, this.#deps.peers].some((one) => one?.isSending);
    if (isSending()) {
      log.info({}, 'Waiting for notifications in flight before stopping');
      // The next leader sends new notifications meanwhile.
      await cluster.admin.stepDown();
      await waitWhile(clock, isSending, Math.min(stopRequestsMs, waitMsMax));
    }
    await waitWhile(
      clock,
      () =>
        terms.some((term) => term.hasUncommittedOutcomes) ||
        this.#handoff.isSending ||
        this.history.isWriting,
      stopOutcomesMs,
    );
    this.#isStopped = true;
    for (const term of terms) term.abort();
    this.history.stop();
  }

  /** Undefined: this node has no alertmanager.yml, and alerts are only shown. */
  configure(config: AlertmanagerConfig | undefined): void {
    const before = this.#dispatching;
    const { log, clock } = this.#deps;
    this.#faults = new DeliveryFailures(clock, failureListedMs);
    this.#dispatching =
      config === undefined
        ? undefined
        : { config, notifiers: new Notifiers(config, this.#deps, before?.notifiers) };
    before?.notifiers
      .close()
      .catch((error: unknown) => log.warn({ err: errorText(error) }, 'Failed to close notifiers'));
    if (config !== undefined && this.#actor !== undefined)
      this.#actor.tell({ type: 'event', event: { kind: 'config', config } });
    else this.#reconcile();
    for (const listener of this.#reloadListeners) listener();
    if (before === undefined) void this.#checkLeader();
  }

  get isConfigured(): boolean {
    return this.#dispatching !== undefined;
  }

  #reconcile(): void {
    const { system, log, cluster } = this.#deps;
    const isStandIn = cluster.raft.leader() === undefined && this.notifier === cluster.nodeId;
    const role = isStandIn ? 'standIn' : 'leader';
    const isWanted = (this.#leads || isStandIn) && this.#dispatching !== undefined;
    if (isWanted && this.#actor === undefined && !this.#isStopping) {
      this.#actor = this.#start(role);
      if (this.#actor === undefined) return;
      if (isStandIn) log.warn({}, 'No quorum: this node sends notifications; duplicates are possible');
      else log.info({}, 'This node is now the alert leader');
      this.#deps.resendAlerts();
    } else if ((!isWanted || this.#term?.role !== role) && this.#actor !== undefined) {
      const actor = this.#actor;
      this.#actor = undefined;
      const term = this.#term;
      void term?.end().then(() => this.#terms.delete(term));
      this.#term = undefined;
      system
        .kill(actor)
        .catch((error: unknown) =>
          log.error({ err: errorText(error) }, 'Failed to stop the alert dispatcher'),
        )
        .finally(() => this.#reconcile());
    }
  }

  #start(role: NotifierTerm['role']): ActorRef<AlertLeaderMessage> | undefined {
    const { system, cluster, metrics, clock, log, perAlertnameLimit, retentionMs } = this.#deps;
    // The previous dispatcher is still stopping, and reconciles again when it has stopped.
    if (system.find(`/${leaderName}`) !== undefined) return undefined;
    const term = new NotifierTerm(role, {
      cluster,
      clock,
      log,
      history: this.history,
      send: (request, signal, retries) =>
        this.#deps.notify?.(request, signal) ?? this.#deliver(request, signal, retries),
      reportLate: (sends) => this.#reportLate(sends),
      holdIntents: (keys) => this.#holdIntents(keys),
      // The next leader may run without --shadow, and must not mistake these outcomes for deliveries.
      handOff: (outcomes, alerts) => this.#handoff.add(this.#deps.isShadow === true ? [] : outcomes, alerts),
    });
    this.#term = term;
    this.#terms.add(term);
    const props = alertLeaderProps({
      config: () => this.#configured().config,
      restoreLog: () => restoreLog(cluster.raft.keyed('notification'), this.#deps.isShadow),
      silences: () => this.#deps.silences.all(),
      expireSilences: (ids) => term.saveSilences(this.#deps.silences.expiredEntries(ids)),
      restoreAlerts: () => term.restoreAlerts(),
      saveAlerts: (alerts, removed) => term.saveAlerts(alerts, removed),
      isFencedOff: ({ shard, epoch }) =>
        role === 'leader' && epoch < (cluster.shards.table()?.shards[shard]?.epoch ?? 0),
      commit: (record, known) => term.commit(record, known),
      // The term decides when to abort: a request in flight may outlive the dispatcher.
      notify: (request, _signal, onRetry) => term.notify(request, onRetry),
      // A leader that cannot commit has been deposed, and its successor sends.
      onQuorumLoss: role === 'standIn' ? 'notify' : 'hold',
      perAlertnameLimit,
      alertBytesMax: this.#deps.alertBytesMax,
      onRefusal: this.#deps.onRefusal,
      onFault: (failure, error) => {
        if (!this.#faults.has(failure)) log.error({ err: errorText(error) }, failure);
        this.#faults.failed(failure, errorText(error));
      },
      retentionMs,
      externalUrl: this.#deps.externalUrl,
      metrics,
    });
    return system.spawn(props, leaderName);
  }

  async #deliver(
    request: NotifyRequest,
    signal: AbortSignal,
    retries: Retries,
  ): Promise<NotifyFailure | undefined> {
    if (this.#deps.isShadow === true) {
      markShadow(request);
      return undefined;
    }
    const { notifiers } = this.#configured();
    const destination = destinationOf(request.intent);
    const onRetry = (message: string): void => {
      this.#failures.failed(destination, message, true);
      retries.onRetry(message);
    };
    const failure = await this.#untilEdited(request, (edited) =>
      notifiers.notify(request, AbortSignal.any([signal, edited]), request.receiverData, {
        ...retries,
        onRetry,
      }),
    );
    if (failure === undefined) this.#failures.succeeded(destination);
    else if (failure.reason !== 'contextCanceled') this.#failures.failed(destination, failure.message);
    return failure;
  }

  /** Only the node that sends notifications reports failures, because only it sees them end. */
  problems(): Problem[] {
    if (this.#actor === undefined) return [];
    const reasons = new Map(this.#failures.list().map(({ destination, reason }) => [destination, reason]));
    // The failures of an integration end when it is deleted.
    const receivers = (reasons.size > 0 && this.#dispatching?.config.receivers) || [];
    const isForHeartbeat = (name: string) =>
      this.#dispatching?.config.route.routes.some(
        ({ receiver, matchers }) =>
          receiver === name && matchers.some((one) => one.name === heartbeatLabel.name),
      );
    const failing = receivers.flatMap((receiver) =>
      notifiersOf(receiver)
        .map((one) => destinationOf({ ...one, receiver: receiver.name }))
        .filter((destination) => reasons.has(destination))
        .map(
          (destination): Problem => ({
            code: 'notifications_failing',
            // A team's receiver does not impair the cluster. An error stops the heartbeat, which must outlast its own failure.
            severity: receiver.team || isForHeartbeat(receiver.name) ? 'warning' : 'error',
            message: `Notifications to the receiver ${destination} fail: ${reasons.get(destination)}`,
          }),
        ),
    );
    const faults = this.#faults.list().map(
      ({ destination, reason }): Problem => ({
        code: 'routing_failing',
        severity: 'error',
        message: `${destination}: ${reason}`,
      }),
    );
    return [
      ...failing,
      ...faults,
      ...(this.#dispatching?.notifiers.problems(this.#deps.cluster.nodeId) ?? []),
    ];
  }

  async #untilEdited<T>({ intent }: NotifyRequest, send: (edited: AbortSignal) => Promise<T>): Promise<T> {
    const { clock } = this.#deps;
    const [edited, graceEndMs] = [new AbortController(), clock.monotonicMs() + editedGraceMs];
    let timer: Timer | undefined;
    const onReload = (): void => {
      if (this.#dispatching?.notifiers.has(intent) !== false) return;
      timer ??= clock.after(Math.max(0, graceEndMs - clock.monotonicMs()), () => edited.abort());
    };
    this.#reloadListeners.add(onReload);
    try {
      return await send(edited.signal);
    } finally {
      timer?.cancel();
      this.#reloadListeners.delete(onReload);
    }
  }

  #reportLate(sends: readonly LateSend[]): void {
    if (this.#deps.isShadow !== true) this.#handoff.addLate(sends);
  }

  #holdIntents(keys: readonly string[]): Promise<boolean> {
    return this.#askNotifier((replyTo) => ({ type: 'stillSending', keys, replyTo }), false).then(
      () => true,
      () => false,
    );
  }

  #configured(): Dispatching {
    if (this.#dispatching !== undefined) return this.#dispatching;
    throw new CodedError('no_alertmanager_config', 'this node has no --alertmanager.config.file');
  }

  /**
   * Posts alerts to the leader. Rejects if no dispatcher accepted them, or with `bad_alerts` if some are
   * malformed. With a rule group's fence, resolves with the number of alerts for which the leader had no room.
   */
  async post(alerts: unknown, fence?: ShardFence, consumer?: string): Promise<number | undefined> {
    const isConfigured = this.#dispatching !== undefined;
    if (!isConfigured && (this.notifier === undefined || this.notifier === this.#deps.cluster.nodeId)) return;
    // Without a configuration this node does not retry, so it gives a new leader's dispatcher the time to start.
    const startsInMs = this.#notifierSinceMs + dispatcherStartMs - this.#deps.clock.monotonicMs();
    if (!isConfigured && startsInMs > 0) await delay(this.#deps.clock, Math.ceil(startsInMs));
    const leader = this.#deps.cluster.raft.leader();
    try {
      const refused = await this.#withNotifier(async (ask) => {
        const ticket = this.#needsTicket
          ? await ask<Ticket>((replyTo) => ({ type: 'ticket', replyTo }))
          : undefined;
        const post = { alerts, fence, holder: consumer, ticket, reportsFull: fence !== undefined };
        return ask<number | undefined>((replyTo) => ({ type: 'alerts', ...post, replyTo }));
      }, isConfigured);
      this.silentLeader.clear();
      return refused;
    } catch (error) {
      // The leader has no Alertmanager configuration either, so there is nothing to notify.
      if (!isConfigured && isLeaderless(error)) return;
      throw this.#failureAt(leader, error);
    }
  }

  /** Posts to this node's own dispatcher arrive in order. */
  get #needsTicket(): boolean {
    return this.notifier !== this.#deps.cluster.nodeId;
  }

  /**
   * `leader` was the leader when the request began. If it still is and has no dispatcher, it lacks
   * alertmanager.yml.
   */
  #failureAt(leader: string | undefined, error: unknown): unknown {
    const lacksDispatcher = error instanceof CodedError && error.code === runtimeErrorCodes.notFound;
    const isSilent = lacksDispatcher && leader !== undefined && leader === this.notifier;
    return isSilent ? this.silentLeader.found(leader) : error;
  }

  #askNotifier<T = void>(
    message: (replyTo: ReplyTo<T>) => AlertLeaderMessage,
    waits = true,
    endMs?: number,
  ): Promise<T> {
    return this.#withNotifier((ask) => ask(message), waits, endMs);
  }

  /**
   * `waits`: wait for a leader that is being elected or is starting. The sender would otherwise retry only much
   * later.
   */
  async #withNotifier<T>(
    exchange: (ask: AskNotifier) => Promise<T>,
    waits: boolean,
    endMs: number = this.#deps.clock.monotonicMs() + leaderDeadlineMs,
  ): Promise<T> {
    const { clock } = this.#deps;
    const ask: AskNotifier = (message) => {
      const leftMs = endMs - clock.monotonicMs();
      // After a pause of this process, the sender may have posted newer alerts through another node.
      if (leftMs <= 0) throw new CodedError('no_leader', 'the leader was not reached in time');
      return this.#leaderRef().ask(message, Math.max(1, leftMs));
    };
    const retryIf = (error: unknown): boolean =>
      waits && isLeaderless(error) && clock.monotonicMs() + leaderPauseMs < endMs;
    return retry(clock, { pauseMs: leaderPauseMs, retryIf }, () => exchange(ask));
  }

  /**
   * The view of the current dispatcher. Rejects if there is none: this node's Raft state may lack acknowledged alerts,
   * and the Alertmanager API has no warnings.
   */
  async view(what: AlertsViewKind, query: AlertsViewQuery): Promise<unknown> {
    this.#configured();
    const { cluster, clock } = this.#deps;
    const endMs = clock.monotonicMs() + leaderDeadlineMs;
    const leader = cluster.raft.leader();
    // A leader that was paused or cut off may not know yet that it has a successor.
    if (leader !== undefined && !(await cluster.raft.catchUp(leaderDeadlineMs)))
      throw new CodedError('no_leader', 'this node has no contact with a leader');
    try {
      const waits = !cluster.raft.lacksQuorum;
      return await this.#askNotifier((replyTo) => ({ type: 'view', what, query, replyTo }), waits, endMs);
    } catch (error) {
      throw this.#failureAt(leader, error);
    }
  }

  /** The alert counts of this node's dispatcher. */
  async counts(): Promise<AlertCounts> {
    const counting = this.#actor?.ask<AlertCounts>(
      (replyTo) => ({ type: 'count', replyTo }),
      countDeadlineMs,
    );
    return counting ?? { active: 0, suppressed: 0, unprocessed: 0 };
  }

  /** The dispatcher, here or on another node. Throws CodedError `no_leader`. */
  #leaderRef(): ActorRef<AlertLeaderMessage> {
    const { cluster, link } = this.#deps;
    const { notifier } = this;
    if (notifier === undefined) throw new CodedError('no_leader', 'the cluster has no leader');
    if (notifier !== cluster.nodeId) return link.remoteRef(notifier, `/${leaderName}`, alertLeaderKind);
    if (this.#actor === undefined) throw new CodedError('no_leader', 'this node is not the alert leader yet');
    return this.#actor;
  }
}

const leaderlessCodes: readonly string[] = [
  'no_leader',
  runtimeErrorCodes.notFound,
  runtimeErrorCodes.stopped,
  runtimeErrorCodes.linkLost,
];

function isLeaderless(error: unknown): boolean {
  return error instanceof CodedError && leaderlessCodes.includes(error.code);
}

const destinationOf = ({
  receiver,
  integration,
  index,
}: Pick<NotifyRequest['intent'], 'receiver' | 'integration' | 'index'>): string =>
  `${receiver} (${integration}[${index}])`;
