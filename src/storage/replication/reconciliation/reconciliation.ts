/**
 * Makes a time range of a shard equal on its in-sync replicas. It compares digests by day and by slice of time, narrows a
 * difference down to groups of series, and writes the differing samples to the owner, which replicates them. Blocks that one side
 * lacks entirely are sent unchanged. Each step reads the range once.
 */
import { CodedError } from '../../../lib/base/index.ts';
import type { Router } from '../../ingest/index.ts';
import type { ClusterView } from '../../shards/index.ts';
import { compactedBlockRangeMs, digestSliceMs, type TimeRange } from '../../tsdb/index.ts';
import { type Difference, differingKeys, differingRanges, differingSamples } from './differences.ts';
import type { LocalDeps, Replica, SliceDigests } from './replica.ts';
import { LocalReplica } from './replica.ts';

const batchSamples = 20_000;

export interface ReconciliationDeps extends LocalDeps {
  readonly view: ClusterView;
  readonly router: Pick<Router, 'write'>;
  /** `lengthMsMax` is the longest range that can be exchanged with it at once. */
  readonly replicaOn: (node: string, shard: number) => Replica & { readonly lengthMsMax?: number };
  readonly onCompared: () => void;
  /** A difference was seen twice unchanged. Called once per node. */
  readonly onConfirmed: (node: string, range: TimeRange) => void;
  readonly onMerged: (samples: number) => void;
}

/** Without a node, the range has not been compared yet. */
type Pending = TimeRange & { readonly node?: string; readonly fingerprint?: string };

export class Reconciliation {
  readonly shard: number;
  /** The first confirmed difference of each node. */
  readonly confirmed: Map<string, TimeRange> = new Map();
  readonly #deps: ReconciliationDeps;
  readonly #local: LocalReplica;
  #pending: readonly Pending[];
  #isPartial = false;

  constructor(shard: number, range: TimeRange, deps: ReconciliationDeps) {
    this.shard = shard;
    this.#deps = deps;
    this.#local = new LocalReplica(shard, deps);
    this.#pending = [range];
  }

  /**
   * Compares what is left, and repairs the differences that the last attempt saw too: others may be writes in flight.
   * `blocked`: the replicas may differ for a reason that will pass. `partial`: equal, but old samples were left out, because
   * the replicas are at different stages of the policy. Rejects when a replica cannot be read. `pause` is
   * awaited after each day of data.
   */
  async attempt(pause?: () => Promise<void>): Promise<'equal' | 'different' | 'blocked' | 'partial'> {
    const { view } = this.#deps;
    const { epoch = 0, inSync = [] } = view.table.shards[this.shard] ?? {};
    if (!this.#isSettled(epoch)) return 'blocked';
    const others = inSync.filter((node) => node !== view.self);
    const left: Pending[] = [];
    for (const pending of this.#pending) {
      const nodes = others.filter((node) => node === (pending.node ?? node));
      for (const span of nodes.length === 0 ? [] : this.#spans(pending)) {
        const found = await this.#compare(span, nodes, pending.node === undefined);
        if (found === undefined || !this.#isSettled(epoch)) return 'blocked';
        for (const difference of found)
          if (difference.fingerprint === pending.fingerprint) await this.#repair(difference, epoch);
        left.push(...found);
        await pause?.();
      }
    }
    this.#pending = left;
    if (left.length > 0) return 'different';
    return this.#isPartial ? 'partial' : 'equal';
  }

  #isSettled(epoch: number): boolean {
    const { view } = this.#deps;
    const entry = view.table.shards[this.shard];
    if (entry?.epoch !== epoch || !view.hasQuorum || view.isUnlisted || view.isSplitting) return false;
    const isLive = (node: string): boolean => view.isLive(node);
    return entry.inSync.includes(view.self) && entry.inSync.every(isLive) && !entry.holders.some(isLive);
  }

  /** Covers the range with spans in which this replica has samples of one day at most, or one long block. */
  *#spans(range: TimeRange): Generator<TimeRange> {
    const extents =
      range.toMs - range.fromMs < compactedBlockRangeMs ? [] : this.#deps.hosted.store(this.shard)?.extents();
    let { fromMs } = range;
    for (const { lastMs } of extents?.sort((a, b) => a.lastMs - b.lastMs) ?? []) {
      const endMs = (Math.floor(lastMs / compactedBlockRangeMs) + 1) * compactedBlockRangeMs;
      if (endMs <= fromMs || endMs > range.toMs) continue;
      yield { fromMs, toMs: endMs - 1 };
      fromMs = endMs;
    }
    yield { fromMs, toMs: range.toMs };
  }

  /** Undefined if a deletion may explain a difference. */
  async #compare(
    span: TimeRange,
    nodes: readonly string[],
    isFirst: boolean,
  ): Promise<(Difference & { node: string })[] | undefined> {
    const found: (Difference & { node: string })[] = [];
    let ofSpan: SliceDigests | undefined;
    for (const node of nodes) {
      const replica = this.#deps.replicaOn(node, this.shard);
      for (const range of isFirst ? await this.#suspectRanges(span, replica) : [span]) {
        const own = (range === span ? ofSpan : undefined) ?? (await this.#local.sliceDigests(range));
        if (range === span) ofSpan = own;
        if (own.fromMs > range.toMs) continue;
        const theirs = await replica.sliceDigests({ fromMs: own.fromMs, toMs: range.toMs }, own.digests);
        const shared = { fromMs: this.#sharedFromMs(own, theirs), toMs: range.toMs };
        const lengthMsMax = replica.lengthMsMax ?? compactedBlockRangeMs;
        const ranges = differingRanges(own.digests, theirs.digests, shared, lengthMsMax);
        if (ranges.length > 0 && (theirs.isDeleting || this.#local.isDeleting)) return undefined;
        for (const one of ranges) found.push({ ...one, node });
      }
      this.#deps.onCompared();
    }
    return found;
  }

  /** The days of a long span whose digests differ; any other span as it is. */
  async #suspectRanges(span: TimeRange, replica: Replica): Promise<TimeRange[]> {
    if (span.toMs - span.fromMs < compactedBlockRangeMs - 1) return [span];
    const ours = await this.#local.dayDigests(span);
    if (ours.fromMs > span.toMs) return [];
    const theirs = await replica.dayDigests({ fromMs: ours.fromMs, toMs: span.toMs });
    const fromMs = this.#sharedFromMs(ours, theirs);
    return [...differingKeys(ours.digests, theirs.digests)]
      .map((slice) => slice * digestSliceMs)
      .map((dayMs) => ({
        fromMs: Math.max(dayMs, fromMs),
        toMs: Math.min(dayMs + compactedBlockRangeMs - 1, span.toMs),
      }))
      .filter((day) => day.fromMs <= day.toMs);
  }

  /** From this time on, both replicas should have the same samples. */
  #sharedFromMs(ours: SliceDigests, theirs: SliceDigests): number {
    const beforeMs =
      ours.stage.id === theirs.stage.id ? 0 : Math.max(ours.stage.beforeMs, theirs.stage.beforeMs);
    this.#isPartial ||= beforeMs > theirs.fromMs;
    return Math.max(theirs.fromMs, beforeMs);
  }

  async #repair(
    { node, emptySide, fromMs, toMs }: Difference & { node: string },
    epoch: number,
  ): Promise<void> {
    const { router, replicaOn, onConfirmed, onMerged } = this.#deps;
    const range = { fromMs, toMs };
    if (!this.confirmed.has(node)) {
      this.confirmed.set(node, range);
      onConfirmed(node, range);
    }
    const [local, remote] = [this.#local, replicaOn(node, this.shard)];
    // The next attempts find what the blocks did not cover.
    if (emptySide !== undefined && (await (emptySide === 'ours' ? remote : local).shareBlocks(range)) > 0)
      return;
    // The other replica applies at least these deletions before it responds.
    const lastDeletion = this.#deps.view.deletions.appliedTo(this.#deps.hosted.store(this.shard));
    const groups = differingKeys(
      ...(await Promise.all([local.groupDigests(range), remote.groupDigests(range)])),
    );
    await local.shareBlocks(range, groups);
    await remote.shareBlocks(range, groups);
    for await (const differing of differingSamples(
      local.series(range, groups),
      remote.series(range, groups),
      batchSamples,
    )) {
      if (!this.#isSettled(epoch)) return;
      local.assertNotDeleting();
      // The owner also replicates the samples that it already has.
      const { limited } = await router.write(this.shard, differing.batch, {
        kind: 'merge',
        epoch: differing.epoch,
        lastDeletion,
      });
      if (limited > 0) throw new CodedError('unavailable', `the owner has no room for ${limited} samples`);
      onMerged(differing.batch.refs.length);
    }
  }
}
