/**
 * What the HTTP APIs ask of a node. `src/node` implements it over actors; the plugins here know nothing of threads,
 * shards or other nodes. Times are milliseconds since the epoch, label matchers travel as selector texts.
 */
import type { Problem } from '../base/index.ts';
import type { RemoteBackend } from './remote_backend.ts';

/** The JSON text of a result, made by a worker; `warnings` name what the answer lacks. */
export interface Answer {
  /** UTF-8 JSON of the API's `data` field. */
  readonly data: Uint8Array;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
}

export interface QueryOptions {
  readonly timeoutMs?: number;
  /** Result series at most; 0 or absent = all. */
  readonly limit?: number;
  readonly lookbackMs?: number;
  /** False turns an answer that lacks data into an error. Absent: as the server is configured. */
  readonly partialResponse?: boolean;
  /** Statistics in the answer: of the query, or of its steps, too. */
  readonly stats?: 'query' | 'all';
  /** The plan in the answer. Default false. */
  readonly explains?: boolean;
  /** Nothing that was computed before is used. Default false. */
  readonly isFresh?: boolean;
  /** The header of that name, for traces. */
  readonly traceparent?: string;
  /** For the query log. */
  readonly request?: { readonly clientIP: string; readonly method: string; readonly path: string };
}

export interface SelectorsRequest extends Pick<QueryOptions, 'partialResponse'> {
  /** Series selectors, e.g. `up{job="x"}`; none means every series (where the API allows it). */
  readonly selectors: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly limit?: number;
}

export interface TargetsFilter {
  readonly state: 'active' | 'dropped' | 'any';
  readonly scrapePool?: string;
}

export interface RulesFilter {
  readonly type?: 'alert' | 'record';
  readonly ruleNames: readonly string[];
  readonly ruleGroups: readonly string[];
  readonly files: readonly string[];
  readonly excludeAlerts: boolean;
  readonly match: readonly string[];
  /** Groups per page; absent = all at once. */
  readonly groupLimit?: number;
  /** Where the page before ended. */
  readonly groupNextToken?: string;
}

export interface MetadataFilter {
  readonly metric?: string;
  /** Metrics at most; 0 = none. */
  readonly limit?: number;
  readonly limitPerMetric?: number;
}

export interface TargetMetadataFilter {
  readonly metric?: string;
  /** Once so many entries are there, no further target is asked. */
  readonly limit?: number;
  /** A selector for the labels of targets. */
  readonly matchTarget?: string;
}

/** Something that users should know right now. */
export interface Notification {
  readonly text: string;
  /** RFC 3339. */
  readonly date: string;
  /** False as it ends. */
  readonly active: boolean;
}

export interface LiveNotifications {
  list(): readonly Notification[];
  /** Tells what holds now and every change, until the function that is returned is called; undefined when there are too many listeners. */
  subscribe(listener: (notification: Notification) => void): (() => void) | undefined;
}

/** Each over all nodes; each rejects with CodedError `unavailable`, naming nodes, when it was not done everywhere. */
export interface AdminBackend {
  deleteSeries(selectors: readonly string[], fromMs: number, toMs: number): Promise<void>;
  cleanTombstones(): Promise<void>;
  /** Resolves with the name of the snapshot. */
  snapshot(): Promise<string>;
}

export interface ClusterMemberView {
  readonly id: string;
  /** alive, suspect, dead or left. */
  readonly state: string;
  /** What was asked of it: active, draining, drained or forgotten. */
  readonly status: string;
  /** RFC 3339: when it started, or, while it is not alive, when the answering node learnt of that. */
  readonly since: string;
  /** node, or witness: one that votes and has no data. */
  readonly role: string;
  readonly zone: string;
  /** How many it owns. */
  readonly shards: number;
  /** host:port for other nodes. */
  readonly address: string;
  readonly httpAddress: string;
  readonly version: string;
  /** Equal where the configuration is. */
  readonly configHash: string;
}

/** What an operator can ask for a node: give its shards away, take shards again, not be expected back, lead. */
export const clusterActions = ['drain', 'undrain', 'forget', 'transfer'] as const;
export type ClusterAction = (typeof clusterActions)[number];

/** Data of a shard on its way to a node that is to have it. */
export interface MovementView {
  readonly shard: number;
  readonly from: string;
  readonly to: string;
  /** Others may lack it until it has arrived; otherwise it is one more copy. */
  readonly handover: boolean;
  /** One of the two is away. */
  readonly waiting: boolean;
  /** Null where the sender says nothing of it. */
  readonly progress: MoveProgressView | null;
}

export interface MoveProgressView {
  readonly bytesDone: number;
  /** About; null where the node gets only what it missed while it was away. */
  readonly bytesTotal: number | null;
  /** Until the one node has sent the other all that it is to have, at the present pace; null where nothing is sent. */
  readonly secondsLeft: number | null;
}

export interface JobPlacementView {
  readonly job: string;
  /** Empty: by job and instance alone again. */
  readonly labels: readonly string[];
  /** Whether every member goes by these labels. */
  readonly settled: boolean;
  /** RFC 3339: queries over older samples join series from several shards first. Null: none have to, or all while not settled. */
  readonly mixedUntil: string | null;
}

/** The cluster as the answering node knows it. */
export interface ClusterView {
  readonly name: string;
  /** The answering node. */
  readonly self: string;
  /** Null while nobody is known to lead. */
  readonly leader: string | null;
  /** Without a majority: the shard table and the silences can't change. */
  readonly frozen: boolean;
  /** Who sends notifications: the leader, or without a majority who stands in for it; null: nobody. */
  readonly notifier: string | null;
  /** Of the shard table; 0 before the first. */
  readonly version: number;
  readonly members: readonly ClusterMemberView[];
  /** Null before its birth. */
  readonly controlGroup: {
    readonly id: string;
    readonly term: number;
    readonly voters: readonly string[];
  } | null;
  readonly shards: readonly {
    readonly shard: number;
    readonly owner: string;
    readonly epoch: number;
    /** Nodes that have data of it which others may lack, the owner first. */
    readonly holders: readonly string[];
    /** Nodes that are to have a copy. */
    readonly replicas: readonly string[];
    /** Those who have all that was acknowledged, but for what is still with `holders`. */
    readonly inSync: readonly string[];
  }[];
  readonly movements: readonly MovementView[];
  /** Jobs whose series are spread over shards by labels, or have been. */
  readonly placement: readonly JobPlacementView[];
  /** What the nodes report about themselves, errors first. Absent from the responses of release 0.1.0. */
  readonly problems?: readonly (Problem & { readonly node: string })[];
}

export interface PrometheusBackend {
  /** Rejects with an error whose `errorType` is one of Prometheus' error kinds. */
  query(expr: string, timeMs: number, options: QueryOptions, signal: AbortSignal): Promise<Answer>;
  queryRange(
    expr: string,
    range: { readonly startMs: number; readonly endMs: number; readonly stepMs: number },
    options: QueryOptions,
    signal: AbortSignal,
  ): Promise<Answer>;
  series(request: SelectorsRequest, signal: AbortSignal): Promise<Answer>;
  labelNames(request: SelectorsRequest, signal: AbortSignal): Promise<Answer>;
  labelValues(name: string, request: SelectorsRequest, signal: AbortSignal): Promise<Answer>;
  /** Of the series of all selectors in an expression; without `data` when it has none. */
  exemplars(expr: string, request: Omit<SelectorsRequest, 'selectors'>, signal: AbortSignal): Promise<Answer>;
  /** An expression laid out over lines, as a JSON string. */
  formatQuery(expr: string, signal: AbortSignal): Promise<Answer>;
  /** An expression's syntax tree. */
  parseQuery(expr: string, signal: AbortSignal): Promise<Answer>;
  /** The `data` of /api/v1/targets over all nodes. */
  targets(filter: TargetsFilter, signal: AbortSignal): Promise<Answer>;
  scrapePools(): readonly string[];
  /** The `data` of /api/v1/metadata: metric → [{type, help, unit}]. */
  metadata(filter: MetadataFilter, signal: AbortSignal): Promise<Answer>;
  /** The `data` of /api/v1/targets/metadata. */
  targetMetadata(filter: TargetMetadataFilter, signal: AbortSignal): Promise<Answer>;
  /** The `data` of /api/v1/status/tsdb, lists of so many entries at most. */
  tsdbStatus(limit: number, signal: AbortSignal): Promise<Answer>;
  /** How many of the shards' workers have replayed their logs. */
  walReplay(): { readonly min: number; readonly max: number; readonly current: number };
  features(): Readonly<Record<string, Readonly<Record<string, boolean>>>>;
  readonly notifications: LiveNotifications;
  readonly admin: AdminBackend;
  rules(filter: RulesFilter, signal: AbortSignal): Promise<Answer>;
  alerts(signal: AbortSignal): Promise<Answer>;
  /** The text of the running configuration. */
  configText(): string;
  flags(): Readonly<Record<string, string>>;
  runtimeInfo(): Promise<Readonly<Record<string, unknown>>>;
  buildInfo(): Readonly<Record<string, string>>;
  alertmanagers(): unknown;
  /** Other programs' samples. */
  readonly remote: RemoteBackend;
  cluster(): Promise<ClusterView>;
  /** Rejects with CodedError: `bad_data` when it is refused as things are, `unavailable` when nobody leads. */
  changeCluster(action: ClusterAction, nodeId: string): Promise<void>;
  /** The progress of each node's scrub. `start` first starts one at full speed wherever none is running. */
  verifyCluster(start: boolean): Promise<readonly NodeVerification[]>;
  reloadCluster(): Promise<readonly ReloadResult[]>;
  /** The exposition of this node's own metrics, all threads summed. */
  metrics(): Promise<{ readonly contentType: string; readonly body: string }>;
  healthy(): boolean;
  ready(): boolean;
  /** Rejects with the reason when the new configuration is bad; the old one goes on. */
  reload(): Promise<void>;
  quit(): void;
}

export interface AlertsQuery {
  /** Only for the delivery status. */
  readonly fingerprint?: string;
  /** Whether alerts that are ... are wanted too. */
  readonly active: boolean;
  readonly silenced: boolean;
  readonly inhibited: boolean;
  readonly unprocessed: boolean;
  /** Of groups: whether those that a time interval mutes are wanted too. */
  readonly muted: boolean;
  /** Matchers, one each, that all must hold for an alert's labels. */
  readonly filter: readonly string[];
  /** Matchers that all must hold for the labels of one of its receivers. */
  readonly receiverMatchers: readonly string[];
  /** A pattern that compiles, for the whole name of one of its receivers. */
  readonly receiver?: string;
}

/**
 * The built-in Alertmanager as seen from any node; calls are answered by, or forwarded to, the leader. Rejections are
 * CodedErrors: `not_supported` is answered with 501, `bad_matcher`, `bad_alert`, `bad_silence`, `bad_regex` and `bad_data`
 * with 400, `silence_not_found` with 404, codes that mean "not now" with 503, all others with 500.
 */
export interface AlertmanagerBackend {
  status(): Promise<unknown>;
  receivers(matchers: readonly string[]): Promise<unknown>;
  alerts(query: AlertsQuery): Promise<unknown>;
  alertGroups(query: AlertsQuery): Promise<unknown>;
  /** Why each active alert has or has not been notified. */
  alertDelivery(query: AlertsQuery): Promise<unknown>;
  notifications(query: NotificationsQuery): Promise<unknown>;
  /** The list as posted, each an object with labels; the message says which alert is malformed. */
  postAlerts(alerts: readonly unknown[]): Promise<void>;
  /** The same for alerts that must reach no receiver. */
  postCanaryAlerts(alerts: readonly unknown[]): Promise<void>;
  silences(filter: readonly string[]): Promise<unknown>;
  silence(id: string): Promise<unknown>;
  /** The object as posted, with all required fields. */
  postSilence(silence: unknown): Promise<{ readonly silenceID: string }>;
  expireSilence(id: string): Promise<void>;
  reload(): Promise<void>;
}

export interface NotificationsQuery {
  readonly receiver: string | undefined;
  readonly fingerprint: string | undefined;
  readonly outcome: string | undefined;
  readonly sinceMs: number;
  readonly limit: number;
}

export interface ReloadResult {
  readonly node: string;
  readonly role: string;
  readonly status: 'reloaded' | 'failed' | 'down';
  readonly configHash?: string;
  readonly error?: string;
}

export interface NodeVerification {
  readonly node: string;
  /** `idle`: no scrub has run since the node started. `unavailable`: it does not respond, as during a repair. */
  readonly state: 'idle' | 'running' | 'done' | 'failed' | 'unavailable';
  /** From 0 to 1. */
  readonly progress: number;
  readonly comparedShards: number;
  readonly skippedShards: number;
  readonly findings: readonly string[];
}
