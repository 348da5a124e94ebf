/**
 * Alerts on their way to whoever leads: rule groups and clients post here at any node, the leader's dispatcher takes
 * them. Starts the dispatcher when this node begins to lead and ends it when it ceases to, and has the rule groups send
 * everything again whenever the leader changes. Without a majority somebody on this side stands in for the leader, unless
 * notifications are to be held then.
 */

import { entryFor, restoreLog, UncommittedOutcomes } from '../../alerting/index.ts';
import {
  type AlertmanagerConfig,
  type AlertmanagerMetrics,
  type NotificationLog,
  type NotificationRecord,
  Notifiers,
  type Outcome,
  type Silence,
} from '../../alertmanager/index.ts';
import { type Clock, CodedError, delay, errorText, type Logger, type Random } from '../../base/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import {
  type ActorRef,
  type ActorSystem,
  type NodeLink,
  type ReplyTo,
  runtimeErrorCodes,
} from '../../runtime/index.ts';
import {
  type AlertLeaderMessage,
  type AlertsViewQuery,
  alertLeaderKind,
  alertLeaderMessages,
  alertLeaderProps,
} from './alert_leader_actor.ts';

const postDeadlineMs = 5_000;
/** Pause before alerts are offered to a leader again. */
const leaderPauseMs = 250;
const viewDeadlineMs = 5_000;
const commitDeadlineMs = 10_000;
const leaderName = 'alert-leader';

export interface AlertServiceDeps {
  readonly system: ActorSystem;
  readonly link: NodeLink;
  readonly cluster: Pick<
    ClusterNode,
    'nodeId' | 'leader' | 'standIn' | 'isFrozen' | 'subscribe' | 'keyed' | 'propose'
  >;
  /** Whether notifications are sent, maybe twice, or held while there is no majority to take note of them. */
  readonly onQuorumLoss: 'notify' | 'hold';
  readonly silences: () => readonly Silence[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: AlertmanagerMetrics;
  /** Where receivers find the alert pages. */
  readonly externalUrl: string;
  /** Has every rule group of this node send its alerts again. */
  readonly resendAlerts: () => void;
}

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
  readonly #uncommitted = new UncommittedOutcomes();

  constructor(deps: AlertServiceDeps) {
    this.#deps = deps;
    deps.link.registerCodec(alertLeaderKind, alertLeaderMessages);
    deps.cluster.subscribe({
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

  /** Who is to send notifications, as far as this node sees; undefined: nobody. */
  get notifier(): string | undefined {
    const { cluster, onQuorumLoss } = this.#deps;
    return cluster.leader() ?? (onQuorumLoss === 'notify' ? cluster.standIn() : undefined);
  }

  #follow(): void {
    const { notifier } = this;
    if (notifier === this.#notifier) return;
    this.#notifier = notifier;
    if (notifier !== undefined) this.#deps.resendAlerts();
    this.#reconcile();
    if (this.#deps.cluster.leader() !== undefined) this.#tellUncommitted();
  }

  /** What was sent without a majority, to the leader: else it would be sent again. */
  #tellUncommitted(): void {
    const tell = (outcome: Outcome): Promise<void> =>
      this.#tellNotifier((replyTo) => ({ type: 'told', outcome, replyTo }));
    this.#uncommitted.bring(tell).catch((error: unknown) => {
      const fields = { err: errorText(error) };
      this.#deps.log.warn(fields, 'Failed to tell the leader about notifications sent without a quorum');
    });
  }

  /** Undefined: this node has no alertmanager.yml, and alerts are only shown. */
  configure(config: AlertmanagerConfig | undefined): void {
    const before = this.#dispatching;
    const { clock, random, log, externalUrl, metrics } = this.#deps;
    this.#dispatching =
      config === undefined
        ? undefined
        : { config, notifiers: new Notifiers(config, { clock, random, log, externalUrl, metrics }) };
    before?.notifiers
      .close()
      .catch((error: unknown) => log.warn({ err: errorText(error) }, 'Failed to close notifiers'));
    if (config !== undefined && this.#actor !== undefined) this.#actor.tell({ type: 'config', config });
    else this.#reconcile();
  }

  get isConfigured(): boolean {
    return this.#dispatching !== undefined;
  }

  #reconcile(): void {
    const { system, log, cluster } = this.#deps;
    const isStandIn = cluster.leader() === undefined && this.notifier === cluster.nodeId;
    const isWanted = (this.#leads || isStandIn) && this.#dispatching !== undefined;
    if (isWanted && this.#actor === undefined) {
      this.#actor = this.#start();
      if (this.#actor === undefined) return;
      if (isStandIn) log.warn({}, 'No quorum: this node sends notifications; duplicates are possible');
      else log.info({}, 'This node is now the alert leader');
      this.#deps.resendAlerts();
    } else if (!isWanted && this.#actor !== undefined) {
      const actor = this.#actor;
      this.#actor = undefined;
      system
        .kill(actor)
        .catch((error: unknown) =>
          log.error({ err: errorText(error) }, 'Failed to stop the alert dispatcher'),
        )
        .finally(() => this.#reconcile());
    }
  }

  #start(): ActorRef<AlertLeaderMessage> | undefined {
    const { system, cluster, metrics } = this.#deps;
    // The last one is still stopping: its end reconciles again.
    if (system.find(`/${leaderName}`) !== undefined) return undefined;
    const props = alertLeaderProps({
      config: () => this.#configured().config,
      restoreLog: () => restoreLog(cluster.keyed('notification')),
      silences: () => this.#deps.silences(),
      commit: (record, known) => this.#commit(record, known),
      notify: (request, signal) => this.#configured().notifiers.notify(request, signal),
      onQuorumLoss: this.#deps.onQuorumLoss,
      metrics,
    });
    return system.spawn(props, leaderName);
  }

  #configured(): Dispatching {
    if (this.#dispatching !== undefined) return this.#dispatching;
    throw new CodedError('no_alertmanager_config', 'this node has no --alertmanager.config.file');
  }

  async #commit(record: NotificationRecord, log: NotificationLog): Promise<void> {
    if (this.#deps.cluster.isFrozen) {
      if (record.kind === 'outcome') this.#uncommitted.add(record);
      // Not after the time that a proposal may take: somebody waits for the page.
      throw new CodedError('no_leader', 'the cluster has no quorum');
    }
    const entry = entryFor(record, log);
    if (entry !== undefined)
      await this.#deps.cluster.propose({ kind: 'recordNotification', entry }, commitDeadlineMs);
  }

  /** Posts alerts to the leader. Rejects when nobody took them, or with `bad_alerts` when some are malformed. */
  async post(alerts: unknown): Promise<void> {
    const isConfigured = this.#dispatching !== undefined;
    if (!isConfigured && (this.notifier === undefined || this.notifier === this.#deps.cluster.nodeId)) return;
    try {
      await this.#tellNotifier((replyTo) => ({ type: 'alerts', alerts, replyTo }), isConfigured);
    } catch (error) {
      // The leader dispatches nothing either: nobody is to be told.
      if (isConfigured || !isLeaderless(error)) throw error;
    }
  }

  /** `waits`: for a leader that is being elected, or gets ready. Who has something to say now would come again only much later. */
  async #tellNotifier(message: (replyTo: ReplyTo<void>) => AlertLeaderMessage, waits = true): Promise<void> {
    const { clock } = this.#deps;
    const endMs = clock.monotonicMs() + postDeadlineMs;
    for (;;) {
      try {
        await this.#leaderRef().ask<void>(message, Math.max(1, endMs - clock.monotonicMs()));
        return;
      } catch (error) {
        const isWorthIt = waits && isLeaderless(error) && clock.monotonicMs() + leaderPauseMs < endMs;
        if (!isWorthIt) throw error;
      }
      await delay(clock, leaderPauseMs);
    }
  }

  /** What the leader's dispatcher shows. */
  view(what: 'alerts' | 'groups', query: AlertsViewQuery): Promise<unknown> {
    this.#configured();
    return this.#leaderRef().ask<unknown>(
      (replyTo) => ({ type: 'view', what, query, replyTo }),
      viewDeadlineMs,
    );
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
