/**
 * Reads what is stored of the series that an owner is about to continue. That is in its own replica, unless a handoff is
 * pending or other placement rules have put it into another shard. Then the whole cluster is read.
 */
import { CodedError, errorText } from '../../lib/base/index.ts';
import { type Labels, Matcher, type SeriesColumns } from '../../lib/model/index.ts';
import { actorErrorCodes, type ClusterView } from '../shards/index.ts';
import type { ShardReader } from '../tsdb/index.ts';

export interface SeriesRange {
  readonly labels: Labels;
  readonly fromMs: number;
  readonly toMs: number;
}

export type SelectFromCluster = (
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
) => Promise<readonly SeriesColumns[]>;

type Waiting = SeriesRange & PromiseWithResolvers<SeriesColumns | undefined>;

const seriesPerSelectMax = 500;

export class StoredSamples {
  readonly #view: ClusterView;
  readonly #select: SelectFromCluster;
  readonly #waiting: Waiting[] = [];
  #selects: Promise<void> = Promise.resolve();

  constructor(view: ClusterView, select: SelectFromCluster) {
    this.#view = view;
    this.#select = select;
  }

  /** Whether former placement rules may have put samples of the range into another shard. */
  hasMoved({ labels, fromMs }: SeriesRange): boolean {
    const { placement } = this.#view.table;
    if (placement === undefined || labels.get('instance') === '') return false;
    const job = labels.get('job');
    return placement.jobs.some((one) => one.job === job && one.mixedUntilMs >= Math.max(1, fromMs));
  }

  mayBeElsewhere(shard: number, range: SeriesRange): boolean {
    return this.hasMoved(range) || this.#view.awaitsHandoff(shard, Number.POSITIVE_INFINITY);
  }

  /** Whether another shard or node, reachable or not, may have a sample that a staleness marker of that time ends. */
  mayBeLiveElsewhere(shard: number, labels: Labels, timeMs: number): boolean {
    const { hasQuorum, table, state } = this.#view;
    if (!hasQuorum || state.unlisted?.length || table.shards[shard]?.holders.length) return true;
    return this.hasMoved({ labels, fromMs: timeMs, toMs: timeMs });
  }

  /** The result may exceed the range. Rejects with CodedError. */
  read(store: ShardReader, range: SeriesRange): Promise<SeriesColumns | undefined> {
    if (!this.mayBeElsewhere(store.shard, range))
      return store.bySeries.samples(range.labels, range.fromMs, range.toMs);
    const waiting = { ...range, ...Promise.withResolvers<SeriesColumns | undefined>() };
    // Each select goes to every node, so the series of all shards that wait meanwhile share the next one.
    if (this.#waiting.push(waiting) === 1) this.#selects = this.#selects.then(() => this.#selectWaiting());
    return waiting.promise;
  }

  async #selectWaiting(): Promise<void> {
    const all = this.#waiting.splice(0);
    const kindOf = ({ labels }: Waiting): string => JSON.stringify([labels.get('job'), namesOf(labels)]);
    try {
      for (const alike of Map.groupBy(all, kindOf).values())
        while (alike.length > 0) await this.#selectAlike(alike.splice(0, seriesPerSelectMax));
    } catch (error) {
      const reason = `failed to read the earlier samples of series that have moved: ${errorText(error)}`;
      const failure = new CodedError(actorErrorCodes.unavailable, reason);
      for (const { reject } of all) reject(failure);
    }
  }

  /** The series have the same label names. */
  async #selectAlike(alike: readonly Waiting[]): Promise<void> {
    const found = await this.#select(
      namesOf((alike[0] as Waiting).labels).map((name) =>
        Matcher.oneOf(name, new Set(alike.map(({ labels }) => labels.get(name)))),
      ),
      Math.min(...alike.map(({ fromMs }) => fromMs)),
      Math.max(...alike.map(({ toMs }) => toMs)),
    );
    const byKey = new Map(found.map((series) => [series.labels.key(), series]));
    for (const { labels, resolve } of alike) resolve(byKey.get(labels.key()));
  }
}

const namesOf = (labels: Labels): string[] => [...labels].map(([name]) => name);
