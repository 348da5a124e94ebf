/**
 * Reports that are collected per node rather than per shard: targets, metadata, rules. Each node returns a JSON list;
 * the requesting node merges them, and names the nodes that did not respond.
 */

import type { ClusterNode } from '../../cluster/index.ts';
import { type Clock, CodedError, delay, errorText, nextTurn, type Problem } from '../../lib/base/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import type { RuleManager } from '../rules/rule_manager.ts';
import type { ReportFilter, ReportKind } from './messages.ts';

export const reportPrefix = 'report.';
const reportDeadlineMs = 5_000;
const problemsDeadlineMs = 500;
/** Parsing a chunk this large yields to the event loop first. */
const largeChunkBytes = 1 << 16;
const silentWorker: Problem = {
  code: 'worker_unavailable',
  severity: 'warning',
  message: 'A shard worker did not report in time, so its problems are unknown',
};

/** Reports of the workers, and those of the control thread. */
export type NodeReport =
  | ReportKind
  | 'droppedTargets'
  | 'clock'
  | 'rules'
  | 'queries'
  | 'splitCapacity'
  | 'callers'
  | 'cancelQuery'
  | 'committedSplits'
  | 'metricUse'
  | 'privateConfig'
  | 'shadow'
  | 'usage';

export interface JoinedReport {
  readonly items: readonly unknown[];
  readonly warnings: readonly string[];
}

const decoder = new TextDecoder();
const encoder = new TextEncoder();

export class Reports {
  readonly #cluster: Pick<ClusterNode, 'nodeId' | 'members' | 'client' | 'problems'>;
  readonly #workers: LocalWorkers;
  readonly #rules: Pick<RuleManager, 'views'>;
  readonly #clock: Clock;
  readonly #providers = new Map<string, (filter: ReportFilter) => Promise<object>>();
  /** Supplies the `clock` report. */
  clockReading: (() => object) | undefined;

  constructor(
    cluster: Pick<ClusterNode, 'nodeId' | 'members' | 'client' | 'problems'>,
    workers: LocalWorkers,
    rules: Pick<RuleManager, 'views'>,
    clock: Clock,
  ) {
    this.#clock = clock;
    this.#cluster = cluster;
    this.#workers = workers;
    this.#rules = rules;
  }

  /** Adds a report to which this node contributes one item. */
  provide(kind: NodeReport, item: (filter: ReportFilter) => Promise<object>): void {
    this.#providers.set(kind, item);
  }

  /** This node's part: one JSON list per chunk. `kind` and `filter`, a ReportFilter as JSON, are what a peer sent. */
  async local(kind: string, filterBytes: Uint8Array): Promise<Uint8Array[]> {
    const filter = filterBytes.length === 0 ? {} : (JSON.parse(decoder.decode(filterBytes)) as ReportFilter);
    const provider = this.#providers.get(kind);
    if (provider !== undefined) return [encoder.encode(JSON.stringify([await provider(filter)]))];
    switch (kind) {
      case 'rules':
        return this.#rules.views(filter.alerts !== 'none');
      case 'problems':
        return this.#problems();
      case 'clock':
        return this.clockReading === undefined ? [] : [encoder.encode(JSON.stringify([this.clockReading()]))];
      case 'bucket':
      case 'retention':
      case 'targets':
      case 'metadata':
      case 'targetMetadata':
      case 'cardinality':
      case 'shardSizes':
      case 'scrub':
      case 'startScrub':
      case 'senders':
      case 'refusedSeries':
      case 'largeTargets':
      case 'seriesQuotas':
      case 'seriesGroups':
      case 'split':
      case 'moves':
        // The report would silently lack the data of a restarting worker.
        if (!this.#workers.isComplete)
          throw new CodedError('unavailable', 'a worker of this node is starting');
        return Promise.all(this.#workers.running.map((worker) => this.#ask(worker, kind, filter)));
      default:
        throw new CodedError('unknown_report', `there is no report ${JSON.stringify(kind)}`);
    }
  }

  /** A worker that is busy or restarting must not hide the problems of the other threads. */
  async #problems(): Promise<Uint8Array[]> {
    const asked = this.#workers.running.map((worker) =>
      this.#ask(worker, 'problems', {}, problemsDeadlineMs),
    );
    const responses = await Promise.allSettled(asked);
    const own = this.#cluster.problems.list();
    if (responses.some(({ status }) => status === 'rejected')) own.push(silentWorker);
    return [
      encoder.encode(JSON.stringify(own)),
      ...responses.flatMap((response) => (response.status === 'fulfilled' ? [response.value] : [])),
    ];
  }

  #ask(
    worker: LocalWorkers['running'][number],
    kind: ReportKind,
    filter: ReportFilter,
    deadlineMs = reportDeadlineMs,
  ): Promise<Uint8Array> {
    return worker.ask<Uint8Array>((replyTo) => ({ type: 'report', kind, filter, replyTo }), deadlineMs);
  }

  /** This node's report, parsed. */
  async here(kind: NodeReport, filter: ReportFilter = {}): Promise<readonly unknown[]> {
    return this.#parse(await this.local(kind, encodeFilter(filter)));
  }

  /** The reports of all live nodes. */
  async everywhere(kind: NodeReport, signal: AbortSignal, filter: ReportFilter = {}): Promise<JoinedReport> {
    const warnings: string[] = [];
    const live = this.#cluster.members().filter(({ state }) => state === 'alive' || state === 'suspect');
    const parts = await Promise.all(
      live.map(async ({ meta: { id } }) => {
        try {
          const isHere = id === this.#cluster.nodeId;
          return isHere ? await this.here(kind, filter) : await this.#of(id, kind, filter, signal);
        } catch (error) {
          signal.throwIfAborted();
          warnings.push(`incomplete answer: node ${id} did not answer (${errorText(error)})`);
          return [];
        }
      }),
    );
    return { items: parts.flat(), warnings };
  }

  /** Best effort: the reports of those nodes that respond in time. */
  async from(nodeIds: readonly string[], kind: NodeReport, deadlineMs: number): Promise<readonly unknown[]> {
    const signal = AbortSignal.timeout(deadlineMs);
    const parts = nodeIds.map((id) =>
      id === this.#cluster.nodeId ? this.here(kind) : this.#of(id, kind, {}, signal),
    );
    const responses = await Promise.allSettled(parts);
    return responses.flatMap((response) => (response.status === 'fulfilled' ? response.value : []));
  }

  /** Best effort: the reports of all live nodes. The deadline also applies to this node's workers. */
  async within(deadlineMs: number, kind: NodeReport, filter: ReportFilter): Promise<readonly unknown[]> {
    const done = new AbortController();
    const late = delay(this.#clock, deadlineMs, done.signal).then(() => []);
    const live = this.#cluster.members().filter(({ state }) => state === 'alive');
    const parts = await Promise.all(
      live.map(({ meta }) => Promise.race([this.ofNode(meta.id, kind, filter), late]).catch(() => [])),
    );
    late.catch(() => undefined);
    done.abort();
    return parts.flat();
  }

  /** Rejects if the node does not respond. */
  ofNode(nodeId: string, kind: NodeReport, filter: ReportFilter = {}): Promise<readonly unknown[]> {
    return nodeId === this.#cluster.nodeId
      ? this.here(kind, filter)
      : this.#of(nodeId, kind, filter, new AbortController().signal);
  }

  async #of(nodeId: string, kind: NodeReport, filter: ReportFilter, signal: AbortSignal): Promise<unknown[]> {
    const payload = encodeFilter(filter);
    // A node that hangs is not waited for: the other reports are returned, with a warning that names it.
    const request = { kind: reportPrefix + kind, payload, deadlineMs: reportDeadlineMs, isReplaceable: true };
    const responses = await this.#cluster.client(nodeId).request(request, signal);
    return this.#parse(responses);
  }

  async #parse(chunks: readonly Uint8Array[]): Promise<unknown[]> {
    const lists: unknown[][] = [];
    for (const chunk of chunks) {
      if (chunk.length > largeChunkBytes) await nextTurn(this.#clock);
      lists.push(JSON.parse(decoder.decode(chunk)));
    }
    return lists.flat();
  }
}

const encodeFilter = (filter: ReportFilter): Uint8Array => encoder.encode(JSON.stringify(filter));
