/**
 * Reads what is stored of the series that an owner is about to continue. That is in its own replica, unless a handoff is
 * pending or other placement rules have put it into another shard. Then the whole cluster is read.
 */
import { type Clock, CodedError, errorText, type Timer } from '../../lib/base/index.ts';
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
) => Promise<{ readonly series: readonly SeriesColumns[]; readonly isIncomplete: boolean }>;

interface Found {
  readonly samples: SeriesColumns | undefined;
  /** A node that may have more samples was not read. */
  readonly isIncomplete: boolean;
}

type Waiting = SeriesRange & PromiseWithResolvers<Found>;

/** The reads that share a select. */
interface Group {
  readonly key: string;
  readonly reads: Waiting[];
  readonly deadline: Timer;
}

const seriesPerSelectMax = 500;
const selectsMax = 4;
/** Includes the time in the queue. A write waits for the read, which must end before the write's attempt does. */
const readDeadlineMs = 4_000;
/** Sharing a select widens a read by less than this at each end. */
const rangeStepMs = 3_600_000;

export class StoredSamples {
  readonly #view: ClusterView;
  readonly #select: SelectFromCluster;
  readonly #clock: Clock;
  readonly #queue = new Set<Group>();
  /** The queued groups that have room, by key. */
  readonly #open = new Map<string, Group>();
  #selects = 0;

  constructor(view: ClusterView, select: SelectFromCluster, clock: Clock) {
    this.#clock = clock;
    this.#view = view;
    this.#select = select;
  }

  /** Whether former placement rules may have put samples of the range into another shard. */
  hasMoved(range: SeriesRange): boolean {
    const { placement } = this.#view.table;
    if (placement === undefined) return false;
    const { labels, fromMs } = range;
    if (labels.get('instance') === '') return false;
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
  async read(store: ShardReader, range: SeriesRange): Promise<Found> {
    const { labels, fromMs, toMs } = range;
    if (!this.mayBeElsewhere(store.shard, range))
      return { samples: await store.bySeries.samples(labels, fromMs, toMs), isIncomplete: false };
    const waiting = { labels, fromMs, toMs, ...Promise.withResolvers<Found>() };
    // Each select goes to every node, so a job's waiting series share one, whatever their shard.
    const key = `${Math.floor(fromMs / rangeStepMs)} ${Math.floor(toMs / rangeStepMs)} ${labels.get('job')}`;
    const { reads } = this.#open.get(key) ?? this.#enqueue(key);
    if (reads.push(waiting) === seriesPerSelectMax) this.#open.delete(key);
    return waiting.promise;
  }

  #enqueue(key: string): Group {
    const deadline = this.#clock.after(readDeadlineMs, () => {
      this.#dequeue(group);
      fail(group, `timed out after ${readDeadlineMs} ms`);
    });
    const group: Group = { key, reads: [], deadline };
    this.#open.set(key, group);
    this.#queue.add(group);
    // The other series of the caller's batch join the group first.
    queueMicrotask(() => void this.#drain());
    return group;
  }

  #dequeue(group: Group): void {
    this.#queue.delete(group);
    if (this.#open.get(group.key) === group) this.#open.delete(group.key);
  }

  async #drain(): Promise<void> {
    if (this.#selects === selectsMax) return;
    this.#selects++;
    for (const group of this.#queue) {
      this.#dequeue(group);
      await this.#selectFor(group).catch((error: unknown) => fail(group, errorText(error)));
      group.deadline.cancel();
    }
    this.#selects--;
  }

  async #selectFor({ reads }: Group): Promise<void> {
    const names = new Set(reads.flatMap(({ labels }) => namesOf(labels)));
    const { series, isIncomplete } = await this.#select(
      [...names].map((name) => Matcher.oneOf(name, new Set(reads.map(({ labels }) => labels.get(name))))),
      Math.min(...reads.map(({ fromMs }) => fromMs)),
      Math.max(...reads.map(({ toMs }) => toMs)),
    );
    const byKey = new Map(series.map((one) => [one.labels.key(), one]));
    for (const { labels, resolve } of reads) resolve({ samples: byKey.get(labels.key()), isIncomplete });
  }
}

function fail({ reads }: Group, cause: string): void {
  const reason = `failed to read the earlier samples of series that have moved: ${cause}`;
  const failure = new CodedError(actorErrorCodes.unavailable, reason);
  for (const { reject } of reads) reject(failure);
}

const namesOf = (labels: Labels): string[] => [...labels].map(([name]) => name);
