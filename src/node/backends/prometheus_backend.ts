/** The backend of the Prometheus API, served by the actors of this node and its peers. */

import { cpus, hostname } from 'node:os';
import type {
  LocalWorkers,
  QueryOrigin,
  QueryService,
  Reports,
  RuleCatalog,
  RuleManager,
} from '../../actors/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import { atOnce, type Clock, CodedError, inSlices, Pace, sortInSteps } from '../../lib/base/index.ts';
import type { BucketReport, SeriesScope } from '../../lib/model/index.ts';
import { parseSelector } from '../../lib/promql/index.ts';
import type { LookupSpec, QueryLimits, QuerySpec } from '../../query/serving/index.ts';
import type {
  AdminBackend,
  ClusterAction,
  ClusterOverview,
  LiveNotifications,
  MetadataFilter,
  NodeVerification,
  Permit,
  PrometheusBackend,
  QueryOptions,
  RecoveryView,
  ReloadResult,
  RemoteBackend,
  Reply,
  RulesFilter,
  SelectorsRequest,
  SplitView,
  TargetMetadataFilter,
  TargetsFilter,
} from '../../server/api/index.ts';
import type { AlertmanagerEndpoints } from '../../services/external_alertmanagers/index.ts';
import type { ClusterStatus, KnownCluster } from '../../services/status/index.ts';
import type { FeatureList } from '../flags/feature_list.ts';
import type { ConfigStatus } from '../own_metrics.ts';
import type { ClusterRecovery } from '../peers/cluster_recovery.ts';
import { unreachableInfos } from '../peers/unreachable_nodes.ts';
import { buildInfo } from '../version.ts';
import { bucketStatus } from './bucket_status.ts';
import { type ChangingCluster, changeCluster, changeMaintenance } from './cluster_changes.ts';
import { gapsBackend } from './cluster_gaps.ts';
import { planSplit, type SplittingCluster, startSplit } from './cluster_split.ts';
import { globalUrl } from './global_url.ts';
import { jsonInSteps } from './json_in_steps.ts';
import { RuleListings } from './rule_listings.ts';
import { withLabelsIn } from './scoped_views.ts';
import {
  askedEntries,
  scopedTsdbStatus,
  tsdbStatus,
  ValueCounter,
  type WorkerCardinality,
} from './tsdb_status.ts';
import { verifyCluster } from './verification.ts';

const encoder = new TextEncoder();
/**
 * For a restricted caller, cardinality counts the series with a sample in this period instead of those in the
 * head.
 */
const scopedCardinalityMs = 2 * 3_600_000;

/** Available once the node has joined its cluster. */
export interface ClusterParts {
  readonly cluster: KnownCluster & ChangingCluster & SplittingCluster & Pick<ClusterNode, 'member'>;
  readonly status: Pick<ClusterStatus, 'view'>;
  readonly gaps: Parameters<typeof gapsBackend>[0];
  readonly recovery: Pick<ClusterRecovery, 'run'>;
  readonly queries: QueryService;
  readonly reports: Pick<Reports, 'here' | 'everywhere' | 'from' | 'ofNode'>;
  readonly admin: AdminBackend;
  readonly endpoints: Pick<AlertmanagerEndpoints, 'list'>;
  readonly rules: Pick<RuleManager, 'withLocalPaths'>;
  readonly reloadCluster: () => Promise<readonly ReloadResult[]>;
  readonly configText: () => string;
  readonly scrapePools: () => readonly string[];
  /** This node's external URL, without a trailing slash. */
  readonly externalUrl: string;
  readonly ruleCatalog: Pick<RuleCatalog, 'groups'>;
}

export interface BackendDeps {
  /** Undefined while the node starts; requests that need it get "unavailable". */
  readonly parts: () => ClusterParts | undefined;
  readonly clock: Clock;
  readonly workers: LocalWorkers;
  readonly limits: QueryLimits;
  /** Whether `stats=all` counts the samples of each step. */
  readonly countsSteps: boolean;
  /** The default for requests without the parameter. */
  readonly partialResponse: boolean;
  readonly flags: Readonly<Record<string, string>>;
  readonly retentionText: () => string;
  readonly startedAtMs: number;
  readonly features: FeatureList;
  readonly notifications: LiveNotifications;
  readonly configStatus: () => ConfigStatus;
  readonly isReady: () => boolean;
  readonly metrics: () => Promise<{ contentType: string; body: string }>;
  readonly reload: () => Promise<void>;
  readonly quit: () => void;
  readonly remote: RemoteBackend;
}

function responseOf(value: unknown, warnings: readonly string[] = []): Reply {
  return { data: encoder.encode(JSON.stringify(value)), warnings, infos: [] };
}

interface ActiveTarget {
  readonly scrapeUrl: string;
  readonly node: string;
  readonly scrapePool: string;
  readonly labels: Readonly<Record<string, string>>;
}

interface MetadataItem {
  readonly metric: string;
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

function originOf({ request, caller }: QueryOptions): QueryOrigin {
  return request === undefined
    ? {}
    : { httpRequest: { ...request, ...(caller === undefined ? {} : { caller }) } };
}

export class NodeBackend implements PrometheusBackend {
  readonly #deps: BackendDeps;
  readonly #valueCounter: ValueCounter;
  readonly #ruleListings: RuleListings;

  constructor(deps: BackendDeps) {
    this.#deps = deps;
    this.#valueCounter = new ValueCounter(deps.clock);
    this.#ruleListings = new RuleListings(() => this.#parts, deps.clock);
  }

  get remote(): RemoteBackend {
    return this.#deps.remote;
  }

  /** Throws CodedError `unavailable` while the node starts. */
  get #parts(): ClusterParts {
    const parts = this.#deps.parts();
    if (parts !== undefined) return parts;
    throw new CodedError('unavailable', 'this node is starting');
  }

  query(expr: string, timeMs: number, options: QueryOptions, signal: AbortSignal): Promise<Reply> {
    const range = { startMs: timeMs, endMs: timeMs, stepMs: 1, instant: true };
    return this.#withInfos(
      this.#parts.queries.query(this.#spec(expr, range, options), signal, originOf(options)),
    );
  }

  queryRange(
    expr: string,
    range: { readonly startMs: number; readonly endMs: number; readonly stepMs: number },
    options: QueryOptions,
    signal: AbortSignal,
  ): Promise<Reply> {
    const spec = this.#spec(expr, { ...range, instant: false }, options);
    return this.#withInfos(this.#parts.queries.query(spec, signal, originOf(options)));
  }

  async #withInfos(running: Promise<Reply>): Promise<Reply> {
    const infos = unreachableInfos(this.#parts.cluster, this.#deps.clock.monotonicMs());
    const response = await running;
    return infos.length === 0 ? response : { ...response, infos: [...response.infos, ...infos] };
  }

  #spec(
    expr: string,
    range: Pick<QuerySpec, 'startMs' | 'endMs' | 'stepMs' | 'instant'>,
    { timeoutMs, lookbackMs, limit, partialResponse, stats, ...options }: QueryOptions,
  ): QuerySpec {
    const { limits, countsSteps } = this.#deps;
    const { samplesMax, memoryMax } = limits;
    return {
      expr,
      ...range,
      ...(options.consumer !== undefined && { consumer: options.consumer }),
      ...(options.scope && { scope: options.scope }),
      limits: {
        samplesMax,
        ...(memoryMax === undefined ? {} : { memoryMax }),
        timeoutMs: Math.min(timeoutMs ?? limits.timeoutMs, limits.timeoutMs),
        lookbackMs: lookbackMs ?? limits.lookbackMs,
      },
      partialResponse: !options.refusesPartial && (partialResponse ?? this.#deps.partialResponse),
      seriesMax: limit ?? 0,
      explains: options.explains === true,
      isFresh: options.isFresh === true,
      ...(options.traceparent === undefined ? {} : { traceparent: options.traceparent }),
      ...(stats === undefined ? {} : { stats: countsSteps && stats === 'all' ? 'steps' : 'samples' }),
    };
  }

  series(request: SelectorsRequest, signal: AbortSignal): Promise<Reply> {
    return this.#lookup('series', '', request, signal);
  }

  labelNames(request: SelectorsRequest, signal: AbortSignal): Promise<Reply> {
    return this.#lookup('labelNames', '', request, signal);
  }

  labelValues(name: string, request: SelectorsRequest, signal: AbortSignal): Promise<Reply> {
    return this.#lookup('labelValues', name, request, signal);
  }

  #lookup(
    what: LookupSpec['what'],
    label: string,
    { selectors, fromMs, toMs, limit = 0, scope, ...options }: SelectorsRequest,
    signal: AbortSignal,
  ): Promise<Reply> {
    const partialResponse =
      !options.refusesPartial && (options.partialResponse ?? this.#deps.partialResponse);
    const spec = { what, label, selectors, fromMs, toMs, limit, partialResponse, scope };
    return this.#withInfos(this.#parts.queries.lookup(spec, signal, options));
  }

  exemplars(expr: string, request: Omit<SelectorsRequest, 'selectors'>, signal: AbortSignal): Promise<Reply> {
    return this.#lookup('exemplars', '', { ...request, selectors: [expr] }, signal);
  }

  formatQuery(expr: string, signal: AbortSignal): Promise<Reply> {
    return this.#lookup('format', '', { selectors: [expr], fromMs: 0, toMs: 0 }, signal);
  }

  parseQuery(expr: string, signal: AbortSignal): Promise<Reply> {
    return this.#lookup('tree', '', { selectors: [expr], fromMs: 0, toMs: 0 }, signal);
  }

  async targets({ state, scrapePool, scope }: TargetsFilter, signal: AbortSignal): Promise<Reply> {
    const { reports } = this.#parts;
    const inPool = (item: unknown): boolean =>
      scrapePool === undefined || (item as ActiveTarget).scrapePool === scrapePool;
    const active =
      state === 'dropped' ? { items: [], warnings: [] } : await reports.everywhere('targets', signal);
    const pace = new Pace(this.#deps.clock, signal);
    const respond = async (value: object): Promise<Reply> => {
      const data = await inSlices(jsonInSteps(value, ['activeTargets', 'droppedTargets']), pace);
      return { data, warnings: active.warnings, infos: [] };
    };
    const visible = await inSlices(withLabelsIn(scope, active.items.filter(inPool) as ActiveTarget[]), pace);
    const found = await inSlices(sortInSteps(visible, byPoolAndInstance), pace);
    const activeTargets = found.map((target) => ({ ...target, globalUrl: this.#globalUrl(target) }));
    // Dropped targets have no final labels to filter by.
    if (state === 'active' || scope !== undefined) {
      return respond({ activeTargets, droppedTargets: [], droppedTargetCounts: null });
    }
    const dropped = (await reports.here('droppedTargets')).flat() as {
      scrapePool: string;
      omitted?: number;
    }[];
    const droppedTargetCounts = Object.fromEntries(this.scrapePools().map((pool) => [pool, 0]));
    for (const { scrapePool: pool, omitted } of dropped) {
      droppedTargetCounts[pool] = (droppedTargetCounts[pool] ?? 0) + (omitted ?? 1);
    }
    const droppedTargets = dropped.filter((item) => item.omitted === undefined && inPool(item));
    return respond({ activeTargets, droppedTargets, droppedTargetCounts });
  }

  #globalUrl({ scrapeUrl, node }: ActiveTarget): string {
    const { cluster, externalUrl: own } = this.#parts;
    const address = cluster.member(node)?.meta.httpAddress ?? '';
    const externalUrl = node === cluster.nodeId ? own : `http://${address}`;
    return globalUrl(scrapeUrl, { externalUrl, port: address.slice(address.lastIndexOf(':') + 1) });
  }

  scrapePools(): readonly string[] {
    return [...this.#parts.scrapePools()].sort();
  }

  async scrapePoolsIn(scope: SeriesScope, signal: AbortSignal): Promise<readonly string[]> {
    const { items } = await this.#parts.reports.everywhere('targets', signal);
    return [
      ...new Set(atOnce(withLabelsIn(scope, items as ActiveTarget[])).map(({ scrapePool }) => scrapePool)),
    ].sort();
  }

  async metadata(filter: MetadataFilter, signal: AbortSignal): Promise<Reply> {
    const { items, warnings } = await this.#parts.reports.everywhere('metadata', signal, filter);
    return responseOf(joinedMetadata(items as MetadataItem[], filter), warnings);
  }

  async targetMetadata(filter: TargetMetadataFilter, signal: AbortSignal): Promise<Reply> {
    // Validated here, so that not every node reports the same error.
    if (filter.matchTarget !== undefined) parseSelector(filter.matchTarget, { emptyAllowed: true });
    const { items, warnings } = await this.#parts.reports.everywhere('targetMetadata', signal, filter);
    return responseOf(items, warnings);
  }

  async tsdbStatus(limit: number, signal: AbortSignal, permit: Permit = {}): Promise<Reply> {
    if (permit.scope !== undefined) {
      const range = { fromMs: this.#deps.clock.nowMs() - scopedCardinalityMs, toMs: Number.MAX_SAFE_INTEGER };
      const counted = await this.#lookup('cardinality', '', { ...permit, ...range, selectors: [] }, signal);
      return { ...counted, data: encoder.encode(scopedTsdbStatus(counted.data, limit)) };
    }
    const { reports, queries } = this.#parts;
    const filter = { limit: askedEntries(limit) };
    const { items, warnings } = await reports.everywhere('cardinality', signal, filter);
    const lookup = (spec: LookupSpec): Promise<Reply> => queries.lookup(spec, signal);
    const parts = items as WorkerCardinality[];
    const status = tsdbStatus(parts, limit, await this.#valueCounter.count(parts, lookup));
    return {
      data: encoder.encode(status.data),
      warnings: [...new Set([...warnings, ...status.warnings])],
      infos: [],
    };
  }

  walReplay(): { readonly min: number; readonly max: number; readonly current: number } {
    const { workers } = this.#deps;
    if (workers.isComplete) return { min: 0, max: 0, current: 0 };
    return { min: 0, max: workers.layout.workers, current: workers.running.length };
  }

  features(): FeatureList {
    return this.#deps.features;
  }

  get notifications(): LiveNotifications {
    return this.#deps.notifications;
  }

  get admin(): AdminBackend {
    return this.#parts.admin;
  }

  async rules(filter: RulesFilter, signal: AbortSignal): Promise<Reply> {
    return this.#ruleListings.rules(filter, signal);
  }

  async reloadCluster(): Promise<readonly ReloadResult[]> {
    return this.#parts.reloadCluster();
  }

  alerts(signal: AbortSignal, permit?: Permit): Promise<Reply> {
    return this.#ruleListings.alerts(signal, permit);
  }

  configText(): string {
    return this.#parts.configText();
  }

  flags(): Readonly<Record<string, string>> {
    return this.#deps.flags;
  }

  buildInfo(): Readonly<Record<string, string>> {
    return buildInfo;
  }

  runtimeInfo(): Promise<Readonly<Record<string, unknown>>> {
    const { startedAtMs, configStatus, retentionText } = this.#deps;
    const { isLastReloadGood, lastConfigMs } = configStatus();
    return Promise.resolve({
      startTime: new Date(startedAtMs).toISOString(),
      CWD: process.cwd(),
      hostname: hostname(),
      serverTime: new Date().toISOString(),
      reloadConfigSuccess: isLastReloadGood,
      lastConfigTime: new Date(lastConfigMs).toISOString(),
      corruptionCount: 0,
      goroutineCount: 0,
      GOMAXPROCS: cpus().length,
      GOMEMLIMIT: 0,
      GOGC: '',
      GODEBUG: '',
      storageRetention: retentionText(),
    });
  }

  alertmanagers(): unknown {
    const { active, dropped } = this.#parts.endpoints.list();
    const shown = (urls: readonly string[]): { url: string }[] => urls.map((url) => ({ url }));
    return { activeAlertmanagers: shown(active), droppedAlertmanagers: shown(dropped) };
  }

  async cluster(): Promise<ClusterOverview> {
    return this.#parts.status.view();
  }

  async bucketStatus(signal: AbortSignal): Promise<Reply> {
    const { items, warnings } = await this.#parts.reports.everywhere('bucket', signal);
    return responseOf(bucketStatus(items as BucketReport[]), warnings);
  }

  verifyCluster(start: boolean): Promise<readonly NodeVerification[]> {
    return verifyCluster(this.#parts.cluster, this.#parts.reports, start);
  }

  recoverCluster(gone: readonly string[], isConfirmed: boolean): Promise<RecoveryView> {
    return this.#parts.recovery.run(gone, isConfirmed);
  }

  planSplit(): Promise<SplitView> {
    return planSplit(this.#parts);
  }

  startSplit(shards: number): Promise<void> {
    return startSplit(this.#parts, shards);
  }

  changeCluster(action: ClusterAction, nodeId: string): Promise<void> {
    return changeCluster(this.#parts.cluster, action, nodeId);
  }

  gaps(): ReturnType<typeof gapsBackend> {
    return gapsBackend(this.#parts.gaps, this.#parts.cluster.table()?.shards.length ?? 0);
  }

  setMaintenance(nodeId: string, forMs: number): Promise<void> {
    const untilMs = forMs === 0 ? undefined : Math.ceil(this.#deps.clock.nowMs() + forMs);
    return changeMaintenance(this.#parts.cluster, nodeId, untilMs);
  }

  metrics(): Promise<{ readonly contentType: string; readonly body: string }> {
    return this.#deps.metrics();
  }

  healthy(): boolean {
    return true;
  }

  ready(): boolean {
    return this.#deps.isReady();
  }

  reload(): Promise<void> {
    return this.#deps.reload();
  }

  quit(): void {
    this.#deps.quit();
  }
}

/**
 * Merges the entries of all nodes by metric, without duplicates, within the limits on metrics and on entries per
 * metric.
 */
function joinedMetadata(
  items: readonly MetadataItem[],
  { limit, limitPerMetric = 0 }: MetadataFilter,
): Record<string, Omit<MetadataItem, 'metric'>[]> {
  const byMetric = new Map<string, Map<string, Omit<MetadataItem, 'metric'>>>();
  for (const { metric, type, help, unit } of items) {
    const known = byMetric.get(metric) ?? new Map<string, Omit<MetadataItem, 'metric'>>();
    byMetric.set(metric, known);
    if (limitPerMetric > 0 && known.size >= limitPerMetric) continue;
    known.set(`${type}\n${unit}\n${help}`, { type, unit, help });
  }
  const metrics = [...byMetric.keys()].sort().slice(0, limit ?? byMetric.size);
  return Object.fromEntries(metrics.map((metric) => [metric, [...(byMetric.get(metric)?.values() ?? [])]]));
}

function byPoolAndInstance(a: ActiveTarget, b: ActiveTarget): number {
  const key = ({ scrapePool, labels }: ActiveTarget): string => `${scrapePool}\n${labels['instance'] ?? ''}`;
  return key(a) < key(b) ? -1 : 1;
}
