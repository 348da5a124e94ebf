/** The backend of the Prometheus API, served by the actors of this node and its peers. */

import { cpus, hostname } from 'node:os';
import {
  type ActiveTarget,
  distinctMetadata,
  metadataCall,
  type QueryOrigin,
  targetMetadataCall,
  targetsCall,
} from '../../actors/index.ts';
import { atOnce, CodedError, errorText, inSlices, Pace, sortInSteps } from '../../lib/base/index.ts';
import type { SeriesScope } from '../../lib/model/index.ts';
import { parseSelectors } from '../../lib/promql/index.ts';
import type { LookupSpec, QuerySpec } from '../../query/serving/index.ts';
import type {
  AdminBackend,
  LiveNotifications,
  MetadataFilter,
  Permit,
  PrometheusBackend,
  QueryOptions,
  RemoteBackend,
  Reply,
  RulesFilter,
  SelectorsRequest,
  TargetMetadataFilter,
  TargetsFilter,
} from '../../server/api/index.ts';
import { bucketCall } from '../../storage/bucket/index.ts';
import { cardinalityCall } from '../../storage/shards/index.ts';
import type { PrometheusConfig } from '../config/config_types.ts';
import { statusYaml } from '../config/status_yaml.ts';
import { type FeatureList, featureList } from '../flags/feature_list.ts';
import { countsSteps } from '../flags/features.ts';
import { ownMetrics } from '../own_metrics.ts';
import { unreachableInfos } from '../peers/unreachable_nodes.ts';
import { type NodeApi, replyOf, started } from '../routes/node_api.ts';
import { effectiveRetention, retentionText } from '../storage/storage_settings.ts';
import { buildInfo } from '../version.ts';
import type { NodeServices } from '../wiring/services.ts';
import { bucketStatus } from './bucket_status.ts';
import { globalUrl } from './global_url.ts';
import { jsonInSteps } from './json_in_steps.ts';
import { partialResponseFor } from './partial_response.ts';
import { RuleListings } from './rule_listings.ts';
import { withLabelsIn } from './scoped_views.ts';
import { askedEntries, scopedTsdbStatus, tsdbStatus, ValueCounter } from './tsdb_status.ts';

/** A busy worker counts millions of series only in the turns that scrapes and rules leave. */
const cardinalityDeadlineMs = 20_000;
const encoder = new TextEncoder();
/**
 * For a restricted caller, cardinality counts the series with a sample in this period instead of those in the
 * head.
 */
const scopedCardinalityMs = 2 * 3_600_000;

function originOf({ request, caller }: QueryOptions): QueryOrigin {
  return request === undefined
    ? {}
    : { httpRequest: { ...request, ...(caller === undefined ? {} : { caller }) } };
}

export class NodeBackend implements PrometheusBackend {
  readonly remote: RemoteBackend;
  readonly #node: NodeApi;
  readonly #startedAtMs: number;
  readonly #valueCounter: ValueCounter;
  readonly #ruleListings: RuleListings;
  /** Printing parses the file again, and the UI asks every minute. */
  readonly #configTexts = new WeakMap<PrometheusConfig, string>();

  constructor(node: NodeApi, remote: RemoteBackend) {
    this.remote = remote;
    this.#node = node;
    this.#startedAtMs = node.clock.nowMs();
    this.#valueCounter = new ValueCounter(node.clock);
    this.#ruleListings = new RuleListings(() => this.#parts, node.clock);
  }

  get #config(): PrometheusConfig {
    started(this.#node);
    return this.#node.config().prometheus;
  }

  get #parts(): NodeServices {
    return started(this.#node);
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
    const infos = unreachableInfos(this.#parts.cluster.members, this.#node.clock.monotonicMs());
    const response = await running;
    return infos.length === 0 ? response : { ...response, infos: [...response.infos, ...infos] };
  }

  #spec(
    expr: string,
    range: Pick<QuerySpec, 'startMs' | 'endMs' | 'stepMs' | 'instant'>,
    { timeoutMs, lookbackMs, limit, stats, ...options }: QueryOptions,
  ): QuerySpec {
    const { limits } = this.#node.settings;
    const hasSteps = stats === 'all' && countsSteps(this.#node.flags.enableFeatures);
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
      partialResponse: partialResponseFor(options, this.#node.flags.queryPartialResponse),
      seriesMax: limit ?? 0,
      explains: options.explains === true,
      isFresh: options.isFresh === true,
      ...(options.traceparent === undefined ? {} : { traceparent: options.traceparent }),
      ...(stats === undefined ? {} : { stats: hasSteps ? 'steps' : 'samples' }),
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
    const partialResponse = partialResponseFor(options, this.#node.flags.queryPartialResponse);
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
    const { calls, targets } = this.#parts;
    const inPool = (item: { scrapePool: string }) =>
      scrapePool === undefined || item.scrapePool === scrapePool;
    const active =
      state === 'dropped'
        ? { results: [], warnings: [] }
        : await calls.all(targetsCall, undefined, { signal });
    const pace = new Pace(this.#node.clock, signal);
    const respond = async (value: object): Promise<Reply> => {
      const data = await inSlices(jsonInSteps(value, ['activeTargets', 'droppedTargets']), pace);
      return { data, warnings: active.warnings, infos: [] };
    };
    const visible = await inSlices(withLabelsIn(scope, active.results.filter(inPool)), pace);
    const found = await inSlices(sortInSteps(visible, byPoolAndInstance), pace);
    const activeTargets = found.map((target) => ({ ...target, globalUrl: this.#globalUrl(target) }));
    // Dropped targets have no final labels to filter by.
    if (state === 'active' || scope !== undefined) {
      return respond({ activeTargets, droppedTargets: [], droppedTargetCounts: null });
    }
    const dropped = await targets.droppedTargets();
    const droppedTargetCounts = Object.fromEntries(this.scrapePools().map((pool) => [pool, 0]));
    for (const { scrapePool: pool, omitted } of dropped) {
      droppedTargetCounts[pool] = (droppedTargetCounts[pool] ?? 0) + (omitted ?? 1);
    }
    const droppedTargets = dropped.filter((item) => item.omitted === undefined && inPool(item));
    const invalidTargets = targets.invalidTargets().filter(inPool);
    const listed = { activeTargets, droppedTargets, droppedTargetCounts };
    return respond(invalidTargets.length > 0 ? { ...listed, invalidTargets } : listed);
  }

  #globalUrl({ scrapeUrl, node }: ActiveTarget): string {
    const { cluster, externalUrl: own } = this.#parts;
    const address = cluster.members.get(node)?.meta.httpAddress ?? '';
    const externalUrl = node === cluster.nodeId ? own : `http://${address}`;
    return globalUrl(scrapeUrl, { externalUrl, port: address.slice(address.lastIndexOf(':') + 1) });
  }

  scrapePools(): readonly string[] {
    return this.#config.scrapeConfigs.map(({ jobName }) => jobName).sort();
  }

  async scrapePoolsIn(scope: SeriesScope, signal: AbortSignal): Promise<readonly string[]> {
    const { results } = await this.#parts.calls.all(targetsCall, undefined, { signal });
    return [...new Set(atOnce(withLabelsIn(scope, results)).map(({ scrapePool }) => scrapePool))].sort();
  }

  async metadata({ scope, ...filter }: MetadataFilter, signal: AbortSignal): Promise<Reply> {
    const { results, warnings } = await this.#parts.calls.all(metadataCall, filter, { signal, scope });
    const byMetric = distinctMetadata(results, filter).map(([metric, entries]) => [
      metric,
      entries.map(({ type, unit, help }) => ({ type, unit, help })),
    ]);
    return replyOf(Object.fromEntries(byMetric), warnings);
  }

  async targetMetadata({ scope, ...filter }: TargetMetadataFilter, signal: AbortSignal): Promise<Reply> {
    // Validated here, so that not every node reports the same error.
    if (filter.matchTarget !== undefined) parseSelectors([filter.matchTarget], { emptyAllowed: true });
    const { results, warnings } = await this.#parts.calls.all(targetMetadataCall, filter, { signal, scope });
    return replyOf(results, warnings);
  }

  async tsdbStatus(limit: number, signal: AbortSignal, permit: Permit = {}): Promise<Reply> {
    if (permit.scope !== undefined) {
      const range = { fromMs: this.#node.clock.nowMs() - scopedCardinalityMs, toMs: Number.MAX_SAFE_INTEGER };
      const counted = await this.#lookup('cardinality', '', { ...permit, ...range, selectors: [] }, signal);
      return { ...counted, data: encoder.encode(scopedTsdbStatus(counted.data, limit)) };
    }
    const { calls, queries } = this.#parts;
    const filter = { limit: askedEntries(limit) };
    const { results: parts, warnings } = await calls.all(cardinalityCall, filter, {
      signal,
      deadlineMs: cardinalityDeadlineMs,
    });
    // Without any response, the sums would describe an empty database.
    if (parts.length === 0 && warnings.length > 0) throw new CodedError('unavailable', warnings.join('; '));
    const lookup = (spec: LookupSpec): Promise<Reply> => queries.lookup(spec, signal);
    // The series counts are needed most when too many series have left no memory for this lookup.
    const counted = await this.#valueCounter.count(parts, lookup).catch((error: unknown) => {
      signal.throwIfAborted();
      return {
        values: [],
        warnings: [`incomplete answer: label values were not counted (${errorText(error)})`],
      };
    });
    const status = tsdbStatus(parts, limit, counted);
    return {
      data: encoder.encode(status.data),
      warnings: [...new Set([...warnings, ...status.warnings])],
      infos: [],
    };
  }

  walReplay(): { readonly min: number; readonly max: number; readonly current: number } {
    const { workers } = this.#node;
    if (workers.isComplete) return { min: 0, max: 0, current: 0 };
    return { min: 0, max: workers.layout.workers, current: workers.running.length };
  }

  features(): FeatureList {
    return featureList(this.#node.flags);
  }

  get notifications(): LiveNotifications {
    return this.#node.notifications;
  }

  get admin(): AdminBackend {
    return this.#parts.admin;
  }

  async rules(filter: RulesFilter, signal: AbortSignal): Promise<Reply> {
    return this.#ruleListings.rules(filter, signal);
  }

  alerts(signal: AbortSignal, permit?: Permit): Promise<Reply> {
    return this.#ruleListings.alerts(signal, permit);
  }

  configText(): string {
    const config = this.#config;
    const { flags } = this.#node;
    const text =
      this.#configTexts.get(config) ??
      statusYaml(config, flags.configFile, effectiveRetention(config.storage, flags));
    this.#configTexts.set(config, text);
    return text;
  }

  flags(): Readonly<Record<string, string>> {
    return this.#node.flags.flagTexts;
  }

  buildInfo(): Readonly<Record<string, string>> {
    return buildInfo;
  }

  runtimeInfo(): Promise<Readonly<Record<string, unknown>>> {
    const { configStatus, config, flags } = this.#node;
    const { isLastReloadGood, lastConfigMs } = configStatus();
    return Promise.resolve({
      startTime: new Date(this.#startedAtMs).toISOString(),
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
      storageRetention: retentionText(config().prometheus.storage, flags),
    });
  }

  alertmanagers(): unknown {
    const { active, dropped } = this.#parts.endpoints.list();
    const shown = (urls: readonly string[]): { url: string }[] => urls.map((url) => ({ url }));
    return { activeAlertmanagers: shown(active), droppedAlertmanagers: shown(dropped) };
  }

  async bucketStatus(signal: AbortSignal): Promise<Reply> {
    const { results, warnings } = await this.#parts.calls.all(bucketCall, undefined, { signal });
    return replyOf(bucketStatus(results), warnings);
  }

  metrics(): Promise<{ readonly contentType: string; readonly body: string }> {
    return ownMetrics(this.#node.registry, this.#node.workers, this.#node.log);
  }

  healthy(): boolean {
    return true;
  }

  ready(): boolean {
    return this.#node.isReady();
  }

  reload(): Promise<string> {
    return this.#node.reload();
  }

  quit(): void {
    this.#node.quit();
  }
}

function byPoolAndInstance(a: ActiveTarget, b: ActiveTarget): number {
  const key = ({ scrapePool, labels }: ActiveTarget): string => `${scrapePool}\n${labels['instance'] ?? ''}`;
  return key(a) < key(b) ? -1 : 1;
}
