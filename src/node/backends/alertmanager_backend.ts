/** The backend of the Alertmanager API. The leader handles alerts, and the Raft group stores silences. */

import type { AlertService } from '../../actors/index.ts';
import {
  type AlertGroupView,
  type AlertmanagerConfig,
  asCanary,
  BadSilenceError,
  compileMatchers,
  type GettableAlert,
  parseMatcher,
  parsePostedSilence,
  receiversView,
  type SilenceRequest,
  silenceMatches,
  silencesView,
  silenceView,
  statusView,
} from '../../alerts/alertmanager/index.ts';
import type { AlertsViewKind, AlertsViewQuery, SilenceStore } from '../../alerts/state/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText } from '../../lib/base/index.ts';
import {
  AnchoredRegex,
  alertRepetitionsMax,
  isSubscope,
  Labels,
  type Matcher,
  matchesAll,
  type SeriesScope,
} from '../../lib/model/index.ts';
import type { AlertmanagerBackend, AlertsQuery, NotificationsQuery } from '../../server/api/index.ts';
import { started } from '../routes/node_api.ts';
import { alertmanagerVersion, version } from '../version.ts';

export interface AlertmanagerParts {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly alerts: Pick<AlertService, 'isConfigured' | 'post' | 'view'> & {
    readonly history: Pick<AlertService['history'], 'list'>;
  };
  readonly silences: Pick<SilenceStore, 'all' | 'get' | 'put' | 'expire'>;
}

export interface AlertmanagerBackendDeps {
  /** Undefined while the node starts. */
  readonly services: () => AlertmanagerParts | undefined;
  readonly config: () => (AlertmanagerConfig & { readonly shownYaml: string }) | undefined;
  readonly clusterName: string;
  readonly clock: Clock;
  readonly startedAtMs: number;
  readonly reload: () => Promise<string>;
}

/** Long enough for an election. */
const catchUpDeadlineMs = 5_000;

export class NodeAlertmanagerBackend implements AlertmanagerBackend {
  readonly #deps: AlertmanagerBackendDeps;

  constructor(deps: AlertmanagerBackendDeps) {
    this.#deps = deps;
  }

  get #parts(): AlertmanagerParts {
    return started(this.#deps);
  }

  get #config(): AlertmanagerConfig & { readonly shownYaml: string } {
    const config = this.#deps.config();
    if (config !== undefined) return config;
    throw new CodedError('not_supported', 'this node has no --alertmanager.config.file');
  }

  async status(): Promise<unknown> {
    const { cluster } = this.#parts;
    return statusView({
      clusterName: this.#deps.clusterName,
      clusterStatus: cluster.raft.leader() === undefined ? 'settling' : 'ready',
      peers: cluster.members.all().map(({ meta }) => ({ name: meta.id, address: meta.advertiseAddress })),
      configText: this.#config.shownYaml,
      startedAtMs: this.#deps.startedAtMs,
      version: alertmanagerVersion,
      revision: `torchring-${version}`,
    });
  }

  async receivers(matchers: readonly string[]): Promise<readonly { readonly name: string }[]> {
    const wanted = parseReceiverMatchers(matchers);
    return receiversView(this.#config).filter(({ labels }) => matchesAll(wanted, Labels.fromRecord(labels)));
  }

  /** Applies `receiver_matchers` to the leader's view. */
  async #view(what: AlertsViewKind, query: AlertsQuery): Promise<unknown> {
    const view = (): Promise<unknown> => this.#parts.alerts.view(what, viewQuery(query));
    if (query.receiverMatchers.length === 0) return view();
    const names = new Set((await this.receivers(query.receiverMatchers)).map(({ name }) => name));
    return ((await view()) as ViewItem[]).filter((item) => receiversOf(item).some((name) => names.has(name)));
  }

  receiversWithin(scope: SeriesScope): ReadonlySet<string> {
    const own = this.#deps.config()?.receivers.filter(({ team }) => team && isSubscope(team.scope, scope));
    return new Set(own?.map(({ name }) => name));
  }

  async alerts(query: AlertsQuery): Promise<unknown> {
    return this.#view('alerts', query);
  }

  async alertGroups(query: AlertsQuery): Promise<unknown> {
    return this.#view('groups', query);
  }

  async alertDelivery(query: AlertsQuery): Promise<unknown> {
    return this.#view('delivery', query);
  }

  async catchUp(copy: 'silences' | 'notifications'): Promise<void> {
    const { cluster } = this.#parts;
    if (!cluster.raft.lacksQuorum && (await cluster.raft.catchUp(catchUpDeadlineMs))) return;
    const voters = cluster.raft.group()?.voters ?? [];
    const isInEveryQuorum = voters.length <= 2 && voters.includes(cluster.nodeId);
    // Without a quorum, the node reads its whole log, which is enough for silences. Notifications continue
    // without a quorum, so no log has all their records.
    if (copy === 'silences' && cluster.shards.isProvisional && isInEveryQuorum) return;
    throw new CodedError(
      'unavailable',
      `this node has no contact with a leader, so its copy of the ${copy} may be out of date; query another node`,
    );
  }

  async notifications(query: NotificationsQuery): Promise<unknown> {
    return this.#parts.alerts.history.list(query);
  }

  async postAlerts(alerts: readonly unknown[], consumer?: string): Promise<void> {
    const { alerts: service } = this.#parts;
    if (!service.isConfigured)
      throw new CodedError('not_supported', 'this node has no --alertmanager.config.file');
    await service.post(alerts, undefined, consumer);
  }

  async postCanaryAlerts(alerts: readonly unknown[], consumer?: string): Promise<void> {
    await this.postAlerts(alerts.map(asCanary), consumer);
  }

  async silences(filter: readonly string[]): Promise<unknown> {
    const matchers = compileMatchers(withinBudget(() => filter.map(parseFilter)));
    return silencesView(this.#parts.silences.all(), matchers, this.#deps.clock.nowMs());
  }

  async silence(id: string): Promise<unknown> {
    const found = this.#parts.silences.get(id);
    if (found === undefined) throw new CodedError('silence_not_found', `silence ${id} not found`);
    return silenceView(found, this.#deps.clock.nowMs());
  }

  async postSilence(
    silence: unknown,
    consumer?: string,
    expected?: string,
  ): Promise<{ readonly silenceID: string }> {
    await this.#checkAcknowledged(parsePostedSilence(silence));
    // The client may have read a newer version from another node.
    if (expected !== undefined) await this.catchUp('silences');
    return { silenceID: await this.#parts.silences.put(silence, consumer, expected) };
  }

  async #checkAcknowledged(request: SilenceRequest): Promise<void> {
    if (request.acknowledges === undefined) return;
    const { fingerprint, startsAtMs } = request.acknowledges;
    const states = { active: true, silenced: true, inhibited: true, muted: true, unprocessed: true };
    const query = { ...states, filter: [], receiver: '', fingerprint };
    const alerts = (await this.#parts.alerts.view('alerts', query)) as GettableAlert[];
    const isAcknowledged = ({ labels, startsAt }: GettableAlert): boolean =>
      Date.parse(startsAt) === startsAtMs && silenceMatches(request, Labels.fromRecord(labels));
    if (!alerts.some(isAcknowledged))
      throw new BadSilenceError(
        'no firing alert has this fingerprint, start and labels; it may have resolved',
      );
  }

  async expireSilence(id: string): Promise<void> {
    await this.#parts.silences.expire(id);
  }

  reload(): Promise<string> {
    return this.#deps.reload();
  }
}

type ViewItem =
  GettableAlert | AlertGroupView | { readonly deliveries: readonly { readonly receiver: string }[] };

function receiversOf(item: ViewItem): string[] {
  if ('deliveries' in item) return item.deliveries.map(({ receiver }) => receiver);
  return ('receiver' in item ? [item.receiver] : item.receivers).map(({ name }) => name);
}

const withinBudget = <T>(parse: () => T): T => AnchoredRegex.withBudget(alertRepetitionsMax, parse);

/** Throws CodedError `bad_matcher`. */
function parseReceiverMatchers(texts: readonly string[]): Matcher[] {
  try {
    return compileMatchers(withinBudget(() => texts.map(parseMatcher)));
  } catch (cause) {
    const message = `failed to parse receiver_matchers param: ${errorText(cause)}`;
    throw new CodedError('bad_matcher', message, { cause });
  }
}

/** Throws CodedError `bad_matcher` on a filter that is no matcher. */
function viewQuery({ receiver, receiverMatchers: _, filter, ...states }: AlertsQuery): AlertsViewQuery {
  return { ...states, receiver: receiver ?? '', filter: withinBudget(() => filter.map(parseFilter)) };
}

/** Throws CodedError `bad_matcher`. */
function parseFilter(text: string): ReturnType<typeof parseMatcher> {
  try {
    return parseMatcher(text);
  } catch (cause) {
    throw new CodedError('bad_matcher', cause instanceof Error ? cause.message : String(cause), { cause });
  }
}
