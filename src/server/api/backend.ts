/**
 * What the HTTP APIs need from a node. `src/node` implements it over actors; the plugins here know nothing of
 * threads, shards or other nodes. Times are milliseconds since the epoch, and label matchers are selector strings.
 */

import type { Problem } from '../../lib/base/index.ts';
import type { BucketAction, BucketOutcome, SeriesScope } from '../../lib/model/index.ts';
import type { Permit } from './access.ts';
import type { RemoteBackend } from './remote_backend.ts';
import type { TakeoverView } from './takeover_view.ts';

/** The JSON text of a result, made by a worker. `warnings` name the data that it lacks. */
export interface Reply {
  /** UTF-8 JSON of the API's `data` field. */
  readonly data: Uint8Array;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
}

export interface Scoped {
  /** Restricts the response to items whose labels are in this scope. Absent: no restriction. */
  readonly scope?: SeriesScope | undefined;
}

export interface QueryOptions extends Permit {
  readonly timeoutMs?: number;
  /** Maximum number of result series; 0 or absent means all. */
  readonly limit?: number;
  readonly lookbackMs?: number;
  /** Whether an incomplete result is returned with warnings. If absent, the server's setting applies. */
  readonly partialResponse?: boolean;
  /** Includes statistics of the query, or also of each step. */
  readonly stats?: 'query' | 'all';
  /** Includes the query plan. Default false. */
  readonly explains?: boolean;
  /** Bypasses the result cache. Default false. */
  readonly isFresh?: boolean;
  /** The header of that name, for traces. */
  readonly traceparent?: string;
  /** For the query log and query activity: `clientIP`, `method`, `path`, and the dashboard's panel if known. */
  readonly request?: Readonly<Record<string, string>>;
}

export interface SelectorsRequest extends Permit, Pick<QueryOptions, 'partialResponse'> {
  /** Series selectors, e.g. `up{job="x"}`; none means every series (where the API allows it). */
  readonly selectors: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly limit?: number;
}

export interface TargetsFilter extends Scoped {
  readonly state: 'active' | 'dropped' | 'any';
  readonly scrapePool?: string;
}

export interface RulesFilter extends Scoped, Pick<Permit, 'consumer'> {
  readonly type?: 'alert' | 'record';
  readonly ruleNames: readonly string[];
  readonly ruleGroups: readonly string[];
  readonly files: readonly string[];
  readonly excludeAlerts: boolean;
  readonly match: readonly string[];
  /** Lists only the alerts that have no label besides these. */
  readonly alertLabels?: Readonly<Record<string, string>>;
  /** Groups per page; absent = all at once. */
  readonly groupLimit?: number;
  /** Where the previous page ended. */
  readonly groupNextToken?: string;
}

export interface MetadataFilter extends Scoped {
  readonly metric?: string;
  /** Maximum number of metrics; 0 means none. */
  readonly limit?: number;
  readonly limitPerMetric?: number;
}

export interface TargetMetadataFilter extends Scoped {
  readonly metric?: string;
  /** Maximum number of entries. */
  readonly limit?: number;
  /** A selector for the labels of targets. */
  readonly matchTarget?: string;
}

/** A notice for the banner of the web UI. */
export interface Notification {
  readonly text: string;
  /** RFC 3339. */
  readonly date: string;
  /** False when the notification is withdrawn. */
  readonly active: boolean;
}

export interface LiveNotifications {
  list(): readonly Notification[];
  /**
   * Sends the active notifications and every change until the returned function is called. Undefined when there are
   * too many listeners.
   */
  subscribe(listener: (notification: Notification) => void, consumer: string): (() => void) | undefined;
}

/** Each operation runs on all nodes, and rejects with CodedError `unavailable`, naming the nodes where it failed. */
export interface AdminBackend {
  /** Resolves with a warning if the deletion may have missed samples. */
  deleteSeries(selectors: readonly string[], fromMs: number, toMs: number): Promise<string | undefined>;
  cleanTombstones(): Promise<void>;
  /** Resolves with the name of the snapshot. */
  snapshot(): Promise<string>;
  /** Also rejects with `bad_data`, if the state of the bucket or the cluster forbids the action. */
  bucket(action: BucketAction): Promise<BucketOutcome>;
}

export interface ClusterMemberView {
  readonly id: string;
  /** alive, suspect, dead or left. */
  readonly state: string;
  /** The administrative status: active, draining, drained or forgotten. */
  readonly status: string;
  /** RFC 3339: when the node started or, if it is not alive, when the responding node noticed that. */
  readonly since: string;
  /** `node`, or `witness` for a voter without data. */
  readonly role: string;
  readonly zone: string;
  /** The number of shards that it owns. */
  readonly shards: number;
  /** host:port for other nodes. */
  readonly address: string;
  readonly httpAddress: string;
  readonly version: string;
  /** Equal on nodes with the same configuration. */
  readonly configHash: string;
  /** RFC 3339: until when it is not replaced. Absent unless it is under maintenance. */
  readonly maintenanceUntil?: string;
  /** The size of the files that a Prometheus has left in its data directory, if there are any. */
  readonly prometheusBytes?: number;
  /** Present while it replays its WAL. Its state is `left` then. */
  readonly isStarting?: true;
  /** Present while it is too slow to get work. */
  readonly isDemoted?: true;
  /** Present until it has reported the samples that it stored without a quorum. */
  readonly hasUnlistedData?: true;
}

/**
 * Operator actions on a node: move its shards away, let it take shards again, remove it for good, make it the leader.
 */
export const clusterActions = ['drain', 'undrain', 'forget', 'transfer'] as const;
export type ClusterAction = (typeof clusterActions)[number];

/** A time range in which the cluster is known to lack samples. */
export interface GapView {
  readonly id: string;
  readonly cause: string;
  readonly description: string;
  /** True if stored samples are gone; false if they never reached a disk. */
  readonly lost: boolean;
  /** In milliseconds, both included. A `minTime` of 0 means that the start is unknown. */
  readonly minTime: number;
  readonly maxTime: number;
  readonly nodes: readonly string[];
  /** Null: all. */
  readonly shards: readonly number[] | null;
  /** The series that have all labels of one entry. Null: all. */
  readonly series: readonly Readonly<Record<string, string>>[] | null;
}

/** A shard transfer between two nodes. */
export interface MovementView {
  readonly shard: number;
  readonly from: string;
  readonly to: string;
  /** True for a handoff, whose data other replicas may lack until it arrives; false for a new replica. */
  readonly handover: boolean;
  /** The sender or the receiver is down. */
  readonly waiting: boolean;
  /** Null if the sender reports no progress. */
  readonly progress: MoveProgressView | null;
}

export interface MoveProgressView {
  readonly bytesDone: number;
  /** An estimate; null if the node only receives what it missed while it was down. */
  readonly bytesTotal: number | null;
  /**
   * The rate of all transfers between the two nodes; null if nothing is being sent.
   */
  readonly bytesPerSecond?: number | null;
  /** Estimated time until all transfers between the two nodes end; null if nothing is being sent. */
  readonly secondsLeft: number | null;
}

export interface JobPlacementView {
  readonly job: string;
  /** Empty when the job is placed by job and instance again. */
  readonly labels: readonly string[];
  /** Whether every member uses these labels. */
  readonly settled: boolean;
  /**
   * RFC 3339: queries over older samples must first merge series from several shards. Null if none have to, or if all
   * do because the change has not settled.
   */
  readonly mixedUntil: string | null;
}

/** The cluster as the responding node knows it. */
export interface ClusterLayout {
  readonly name: string;
  /** The responding node. */
  readonly self: string;
  /** Null while no leader is known. */
  readonly leader: string | null;
  /** True without a quorum: the shard table and the silences cannot change. */
  readonly frozen: boolean;
  /** The node that sends notifications: the leader, or its stand-in without a quorum. Null if there is none. */
  readonly notifier: string | null;
  /** The shard table's version; 0 before the first. */
  readonly version: number;
  /** 0 until the members have committed their settings. */
  readonly replicationFactor?: number;
  readonly members: readonly ClusterMemberView[];
  /** Null before bootstrap. */
  readonly controlGroup: {
    readonly id: string;
    readonly term: number;
    readonly voters: readonly string[];
  } | null;
  readonly shards: readonly {
    readonly shard: number;
    readonly owner: string;
    readonly epoch: number;
    /** Nodes with a pending handoff, whose data other replicas may lack; the owner comes first. */
    readonly holders: readonly string[];
    /** Nodes assigned as replicas. */
    readonly replicas: readonly string[];
    /** Replicas that have every acknowledged sample, except those still with `holders`. */
    readonly inSync: readonly string[];
  }[];
  readonly movements: readonly MovementView[];
  /** Jobs whose series are spread over shards by labels, or have been. */
  readonly placement: readonly JobPlacementView[];
  /** What the nodes report about themselves, errors first. */
  readonly problems?: readonly (Problem & { readonly node: string })[];
}

export interface StatusProblem extends Pick<Problem, 'code' | 'severity'> {
  /** `cluster`: derived from the member list and the shard table. `node`: reported by nodes about themselves. */
  readonly scope: 'cluster' | 'node';
  /** The nodes that it is about, if any. */
  readonly nodes: readonly string[];
  readonly title: string;
  readonly reason: string;
  readonly remedy: string;
}

export interface Verdict {
  readonly state: 'ok' | 'warning' | 'error';
  /** `all is well`, or the numbers of errors and warnings. */
  readonly summary: string;
  /** Errors first. */
  readonly problems: readonly StatusProblem[];
  /** What needs no action. Absent if there is none. */
  readonly notes?: readonly StatusProblem[];
}

export interface ClusterOverview extends ClusterLayout {
  readonly verdict: Verdict;
  /** Only from a node with `--take-over`. */
  readonly takeover?: TakeoverView | undefined;
}

export interface PrometheusBackend {
  /** Rejects with an error whose `errorType` is one of Prometheus' error kinds. */
  query(expr: string, timeMs: number, options: QueryOptions, signal: AbortSignal): Promise<Reply>;
  queryRange(
    expr: string,
    range: { readonly startMs: number; readonly endMs: number; readonly stepMs: number },
    options: QueryOptions,
    signal: AbortSignal,
  ): Promise<Reply>;
  series(request: SelectorsRequest, signal: AbortSignal): Promise<Reply>;
  labelNames(request: SelectorsRequest, signal: AbortSignal): Promise<Reply>;
  labelValues(name: string, request: SelectorsRequest, signal: AbortSignal): Promise<Reply>;
  /** Exemplars of all selectors in an expression; without `data` when it has no selector. */
  exemplars(expr: string, request: Omit<SelectorsRequest, 'selectors'>, signal: AbortSignal): Promise<Reply>;
  /** An expression laid out over lines, as a JSON string. */
  formatQuery(expr: string, signal: AbortSignal): Promise<Reply>;
  /** An expression's syntax tree. */
  parseQuery(expr: string, signal: AbortSignal): Promise<Reply>;
  /** The `data` of /api/v1/targets over all nodes. */
  targets(filter: TargetsFilter, signal: AbortSignal): Promise<Reply>;
  scrapePools(): readonly string[];
  /** The pools that have an active target in the scope. */
  scrapePoolsIn(scope: SeriesScope, signal: AbortSignal): Promise<readonly string[]>;
  /** The `data` of /api/v1/metadata: metric → [{type, help, unit}]. */
  metadata(filter: MetadataFilter, signal: AbortSignal): Promise<Reply>;
  /** The `data` of /api/v1/targets/metadata. */
  targetMetadata(filter: TargetMetadataFilter, signal: AbortSignal): Promise<Reply>;
  /** The `data` of /api/v1/status/tsdb, with at most `limit` entries per list. */
  tsdbStatus(limit: number, signal: AbortSignal, permit: Permit): Promise<Reply>;
  /** How many shard workers have replayed their WAL. */
  walReplay(): { readonly min: number; readonly max: number; readonly current: number };
  features(): Readonly<Record<string, Readonly<Record<string, boolean>>>>;
  readonly notifications: LiveNotifications;
  readonly admin: AdminBackend;
  rules(filter: RulesFilter, signal: AbortSignal): Promise<Reply>;
  alerts(signal: AbortSignal, permit?: Permit): Promise<Reply>;
  /** The text of the running configuration. */
  configText(): string;
  flags(): Readonly<Record<string, string>>;
  runtimeInfo(): Promise<Readonly<Record<string, unknown>>>;
  buildInfo(): Readonly<Record<string, string>>;
  alertmanagers(): unknown;
  /** Remote write, OTLP, remote read and federation. */
  readonly remote: RemoteBackend;
  /** A BucketReport, summed over the nodes that are up. */
  bucketStatus(signal: AbortSignal): Promise<Reply>;
  /** The exposition of this node's own metrics, all threads summed. */
  metrics(): Promise<{ readonly contentType: string; readonly body: string }>;
  healthy(): boolean;
  ready(): boolean;
  /** Rejects with the reason if this node's files are invalid. Resolves with lines about the nodes that lack them. */
  reload(): Promise<string>;
  quit(): void;
}

export interface AlertsQuery {
  /** Only for the delivery status. */
  readonly fingerprint?: string;
  /** Whether to include alerts in each of these states. */
  readonly active: boolean;
  readonly silenced: boolean;
  readonly inhibited: boolean;
  readonly unprocessed: boolean;
  /** For groups: whether to include those muted by a time interval. */
  readonly muted: boolean;
  /** An alert's labels must satisfy all of these matchers. */
  readonly filter: readonly string[];
  /** The labels of one of the alert's receivers must satisfy all of these matchers. */
  readonly receiverMatchers: readonly string[];
  /** A valid regular expression that must match the whole name of one of the alert's receivers. */
  readonly receiver?: string;
}

/**
 * The built-in Alertmanager as seen from any node; calls are answered by, or forwarded to, the leader. Rejections are
 * CodedErrors: `not_supported` is answered with 501, `bad_matcher`, `bad_alert`, `bad_silence`, `bad_regex` and `bad_data`
 * with 400, `silence_not_found` with 404, codes that mean "not now" with 503, all others with 500.
 */
export interface AlertmanagerBackend {
  /** The receivers of the teams that see no alert outside the scope. */
  receiversWithin(scope: SeriesScope): ReadonlySet<string>;
  status(): Promise<unknown>;
  receivers(matchers: readonly string[]): Promise<unknown>;
  alerts(query: AlertsQuery): Promise<unknown>;
  alertGroups(query: AlertsQuery): Promise<unknown>;
  /** Why each active alert has or has not been notified. */
  alertDelivery(query: AlertsQuery): Promise<unknown>;
  /** Resolves once this node's copy has every acknowledged change. Rejects with `unavailable` if that cannot be confirmed. */
  catchUp(copy: 'silences' | 'notifications'): Promise<void>;
  notifications(query: NotificationsQuery): Promise<unknown>;
  /** The list as posted, each an object with labels. The error message names the malformed alert. */
  postAlerts(alerts: readonly unknown[], consumer?: string): Promise<void>;
  /** The same for alerts that must reach no receiver. */
  postCanaryAlerts(alerts: readonly unknown[], consumer?: string): Promise<void>;
  silences(filter: readonly string[]): Promise<unknown>;
  silence(id: string): Promise<unknown>;
  /** The object as posted, with all required fields. `expected` is the `updatedAt` that an edited silence must have. */
  postSilence(
    silence: unknown,
    consumer?: string,
    expected?: string,
  ): Promise<{ readonly silenceID: string }>;
  expireSilence(id: string): Promise<void>;
  /** As `PrometheusBackend.reload`, for alertmanager.yml and its templates alone. */
  reload(): Promise<string>;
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
  /** Absent: the node has no policy. */
  readonly policyHash?: string;
  /** Whether the node runs its own files. Absent during an upgrade. */
  readonly inForce?: boolean;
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
  /** The blocks of the node's shards that were read from the bucket and are intact. */
  readonly bucketBlocks: number;
  readonly findings: readonly string[];
}
