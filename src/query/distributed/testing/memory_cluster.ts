/**
 * A cluster in memory for tests of the planner: nodes with workers, shards with series, a table that moves. Each node
 * runs the real executor over its own share of the series; nothing is a socket, and payloads go through their codecs.
 */
import { Pace, type Random, systemClock } from '../../../lib/base/index.ts';
import {
  type Assignment,
  compareBytes,
  type FoldKind,
  Folds,
  foldedSeries,
  type Labels,
  matchesAll,
  type PastChangeList,
  PastChanges,
  type SeriesColumns,
  type ShardsAt,
  StaleTableError,
  type UnreachableShards,
} from '../../../lib/model/index.ts';
import { Engine, type SelectRequest } from '../../promql/index.ts';
import { GivenStorage } from '../../promql/testing/storage.ts';
import { combineResponses } from '../combine.ts';
import { execute } from '../executor.ts';
import type { ExemplarSeries } from '../exemplars.ts';
import type { LocalShards } from '../local_shards.ts';
import { joinRepeated } from '../merge.ts';
import { ExecuteKind, type LookupRequest, matcherSets } from '../payload.ts';
import type { NearReplicas, OpenShards, Replicas, SeriesPlacement } from '../replicas.ts';
import { decodeBatch, encodeBatch, isBatch } from '../request_batches.ts';
import { errorResponse, okResponse, type Unreadable } from '../response.ts';

/** Shards that the coordinating thread reads per batch. */
const shardsOfGroup = 8;

export const testLimits = { samplesMax: 1_000_000, timeoutMs: 10_000, lookbackMs: 300_000 } as const;
export const testEngine = (): Engine =>
  new Engine({ limits: testLimits, features: { experimentalFunctions: true }, clock: systemClock });

/** For one shard, the series on each node. More than one node means that the shard is moving. */
export type ShardReplicas = ReadonlyMap<string, readonly SeriesColumns[]>;

class SeriesShards extends GivenStorage implements LocalShards {
  readonly #labels: readonly Labels[];
  readonly pastChanges: PastChangeList;

  readonly #byShard: ReadonlyMap<number, readonly SeriesColumns[]>;

  constructor(byShard: ReadonlyMap<number, readonly SeriesColumns[]>, pastChanges: PastChangeList) {
    const parts = [...byShard.values()].flat();
    const series = joinRepeated(parts.toSorted((a, b) => a.labels.compare(b.labels)));
    super(series);
    this.#byShard = byShard;
    this.pastChanges = pastChanges;
    this.#labels = series.map(({ labels }) => labels);
  }

  /** Folds whatever it is allowed to, as a store does. */
  override async select(request: SelectRequest): Promise<readonly SeriesColumns[]> {
    for (const [shard, own] of request.readShard === undefined ? [] : this.#byShard)
      await request.readShard?.(shard, async () => [...(await new GivenStorage(own).select(request))]);
    const series = await super.select(request);
    const { fold } = request;
    return fold === undefined ? series : series.map((one) => folded(one, fold.kind));
  }

  #matching(request: LookupRequest): Labels[] {
    return this.#labels.filter((labels) => matcherSets(request).some((set) => matchesAll(set, labels)));
  }

  async series(request: LookupRequest): Promise<Labels[]> {
    const { limit = 0, after } = request;
    return first(
      limit,
      this.#matching(request).filter((labels) => after === undefined || labels.compare(after) > 0),
    );
  }

  async labels(name: string | undefined, request: LookupRequest): Promise<string[]> {
    const texts = this.#matching(request).flatMap((labels) =>
      name === undefined ? Object.keys(labels.toRecord()) : labels.get(name) || [],
    );
    return first(request.limit ?? 0, [...new Set(texts)].sort(compareBytes));
  }

  /** The last sample of each series serves as its exemplar. */
  async exemplars(request: LookupRequest): Promise<ExemplarSeries[]> {
    const found = this.#matching(request);
    return found.map((labels) => ({ labels, exemplars: [{ labels, value: 1, timestampMs: 1500 }] }));
  }
}

function folded(series: SeriesColumns, kind: FoldKind): SeriesColumns {
  if ((series.startTimes ?? series.summaries) !== undefined) return series;
  const folds = new Folds(kind, 1);
  folds.addSamples(0, series.timestamps, series.values, series.histograms);
  return folds.isExact(0) ? foldedSeries(series.labels, folds, 0) : series;
}

const first = <T>(limit: number, values: T[]): T[] => (limit > 0 ? values.slice(0, limit) : values);

export class MemoryCluster implements Replicas {
  readonly #engine: Engine;
  readonly #workers: number;
  #shards: readonly ShardReplicas[];
  #tableVersion = 1;
  /** What the coordinator knows of the table; nodes always know the newest. */
  #known: { version: number; shards: readonly ShardReplicas[] };
  /** Nodes that all members know to be down. */
  readonly away: Map<string, { readonly isSettled: boolean }> = new Map();
  /** Nodes whose requests fail, with the error. */
  readonly failing: Map<string, Error> = new Map();
  /** Nodes that have to leave shards out. */
  readonly unreadable: Map<string, Unreadable> = new Map();
  /** `node kind shards` per call. */
  readonly calls: string[] = [];
  /** Shared by all nodes. */
  readonly pastChanges: PastChanges = new PastChanges();
  /** Runs before a node answers. */
  onExecute: (nodeId: string) => void = () => undefined;

  /** Whether a node merges its workers' partial aggregates into one. */
  combines = false;

  /** The placement, known to all nodes. */
  placed: SeriesPlacement = { since: 0, mixed: [] };

  /** The coordinating thread is worker 0 of this node. */
  nearNode: string | undefined;

  constructor(shards: readonly ShardReplicas[], workers = 1, engine: Engine = testEngine()) {
    this.#engine = engine;
    this.#shards = shards;
    this.#workers = workers;
    this.#known = { version: 1, shards };
  }

  /** Installs a new table. The coordinator learns of it when a node reports that its table is stale. */
  move(shards: readonly ShardReplicas[]): void {
    this.#tableVersion++;
    this.#shards = shards;
  }

  assignment(): Assignment {
    const whole = new Map<string, number[]>();
    const scattered = new Map<string, number[]>();
    const missing = new Map<string, number[]>();
    const add = (to: Map<string, number[]>, node: string, shard: number): void => {
      to.set(node, [...(to.get(node) ?? []), shard]);
    };
    for (const [shard, replicas] of this.#known.shards.entries()) {
      const living = [...replicas.keys()].filter((node) => !this.away.has(node));
      for (const node of living) add(living.length === 1 ? whole : scattered, node, shard);
      for (const node of replicas.keys()) if (this.away.has(node)) add(missing, node, shard);
    }
    const list = (of: Map<string, number[]>): ShardsAt[] =>
      [...of].map(([nodeId, shards]) => ({ nodeId, shards }));
    const isSettled = ({ nodeId }: ShardsAt): boolean => this.away.get(nodeId)?.isSettled === true;
    const gone: UnreachableShards[] = list(missing).map((at) => ({ ...at, isSettled: isSettled(at) }));
    return {
      tableVersion: this.#known.version,
      whole: list(whole),
      scattered: list(scattered),
      missing: gone,
    };
  }

  async execute(at: ShardsAt, kind: string, payload: Uint8Array, signal: AbortSignal): Promise<Uint8Array[]> {
    this.calls.push(`${at.nodeId} ${kind} ${at.shards.join(',')}`);
    this.onExecute(at.nodeId);
    const failure = this.failing.get(at.nodeId);
    if (failure !== undefined) throw failure;
    const asked = this.#known.version;
    const current = this.#tableVersion;
    const byWorker = Map.groupBy(at.shards, (shard) => shard % this.#workers);
    const responses = await Promise.all(
      [...byWorker.values()].map((own) => {
        const series = this.#seriesAt(at.nodeId, own);
        const context = {
          engine: this.#engine,
          shards: new SeriesShards(series, this.pastChanges),
          shardOf: this.placed.shardOf ?? (() => -1),
          startDeadline: (): void => undefined,
          checkTable: (): void => {
            if (asked < current) throw new StaleTableError(asked, current);
          },
        };
        const unreadable = this.unreadable.get(at.nodeId);
        const run = (one: Uint8Array): Promise<Uint8Array> =>
          execute(one, context, signal).then((part) => okResponse(part, unreadable), errorResponse);
        return isBatch(payload)
          ? Promise.all(decodeBatch(payload).map(run)).then((parts) => okResponse(encodeBatch(parts)))
          : run(payload);
      }),
    );
    const isCombined = this.combines && kind === ExecuteKind.Partial;
    return isCombined ? [await combineResponses(responses, new Pace(systemClock, signal))] : responses;
  }

  #seriesAt(nodeId: string, shards: readonly number[]): Map<number, readonly SeriesColumns[]> {
    return new Map(shards.map((shard) => [shard, this.#shards[shard]?.get(nodeId) ?? []]));
  }

  placement(): SeriesPlacement {
    return this.placed;
  }

  /** The shard that has a series of the target. */
  shardOfTarget(job: string, instance: string): number | undefined {
    if (this.placed.mixed.some((mixed) => mixed.job === job)) return undefined;
    const isOf = ({ labels }: SeriesColumns): boolean =>
      labels.get('job') === job && labels.get('instance') === instance;
    return this.#shards.findIndex((replicas) => [...replicas.values()].some((series) => series.some(isOf)));
  }

  get near(): NearReplicas | undefined {
    const { nearNode } = this;
    if (nearNode === undefined) return undefined;
    const open = (shards: readonly number[], asked: number): OpenShards => {
      this.calls.push(`${nearNode} near ${shards.join(',')}`);
      this.onExecute(nearNode);
      if (asked < this.#tableVersion) throw new StaleTableError(asked, this.#tableVersion);
      const series = this.#seriesAt(nearNode, shards);
      const unreadable = this.unreadable.get(nearNode);
      return Object.assign(new SeriesShards(series, this.pastChanges), { unreadable });
    };
    const shardsOf = ({ nodeId, shards }: ShardsAt): number[] =>
      nodeId === nearNode ? shards.filter((shard) => shard % this.#workers === 0) : [];
    const groups = (shards: readonly number[]): number[][] =>
      Array.from({ length: Math.ceil(shards.length / shardsOfGroup) }, (_, i) =>
        shards.slice(i * shardsOfGroup, (i + 1) * shardsOfGroup),
      );
    return { shardsOf, groups, open };
  }

  newerTable(): Promise<void> {
    this.#known = { version: this.#tableVersion, shards: this.#shards };
    return Promise.resolve();
  }
}

/**
 * Puts series on random shards, keeping those that differ only in name together, and shards on random nodes. Up to a
 * third of the shards are halfway through a move.
 */
export function scatter(
  series: readonly SeriesColumns[],
  shape: { readonly nodes: number; readonly shards: number; readonly random: Random },
): ShardReplicas[] {
  const { nodes, shards, random } = shape;
  const lists = Array.from({ length: shards }, (): SeriesColumns[] => []);
  const places = new Map<string, number>();
  for (const one of series) {
    const key = one.labels.withoutMetricName().key();
    const place = places.get(key) ?? random.below(shards);
    places.set(key, place);
    lists[place]?.push(one);
  }
  return lists.map((list) => {
    const owner = `n${random.below(nodes)}`;
    const other = `n${random.below(nodes)}`;
    if (owner === other || random.next() > 1 / 3) return new Map([[owner, list]]);
    const parts = list.map((one) => split(one, random));
    return new Map([
      [owner, parts.map(([a]) => a)],
      [other, parts.map(([, b]) => b)],
    ]);
  });
}

/** The shards after a job's placement has changed: its samples newer than `cutMs` are in the next shard. */
export function placedAnew(shards: readonly ShardReplicas[], job: string, cutMs: number): ShardReplicas[] {
  const before = ({ timestamps }: SeriesColumns): number => timestamps.filter((time) => time <= cutMs).length;
  const isOfJob = ({ labels }: SeriesColumns): boolean => labels.get('job') === job;
  return shards.map((replicas, shard) => {
    const kept = [...replicas].map(([node, list]): [string, readonly SeriesColumns[]] => {
      return [node, list.map((one) => (isOfJob(one) ? part(one, 0, before(one)) : one))];
    });
    const from = shards.at(shard - 1) ?? new Map();
    const come = [...from.values()].flat().filter(isOfJob);
    const [owner = 'n0', own = []] = kept[0] ?? [];
    const news = come.map((one) => part(one, before(one), one.timestamps.length));
    return new Map([
      ...kept,
      [owner, joinRepeated([...own, ...news].sort((a, b) => a.labels.compare(b.labels)))],
    ]);
  });
}

/** Two overlapping parts of a series, each with samples that the other lacks. */
function split(series: SeriesColumns, random: Random): [SeriesColumns, SeriesColumns] {
  const count = series.timestamps.length;
  const cut = random.below(count + 1);
  const overlap = random.below(3);
  return [part(series, 0, Math.min(count, cut + overlap)), part(series, Math.max(0, cut - overlap), count)];
}

function part(
  { labels, timestamps, values, histograms }: SeriesColumns,
  from: number,
  to: number,
): SeriesColumns {
  return {
    labels,
    timestamps: timestamps.slice(from, to),
    values: values.slice(from, to),
    ...(histograms && { histograms: histograms.slice(from, to) }),
  };
}
