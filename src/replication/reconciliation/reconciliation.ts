/**
 * Makes a time range of a shard equal on its in-sync replicas. It compares digests by slice of time, narrows a difference
 * down to groups of series, and writes the differing samples to the owner, which replicates them. Blocks that one side
 * lacks entirely are sent unchanged. Each step reads the range once.
 */
import { CodedError } from '../../base/index.ts';
import type { Router } from '../../ingest/index.ts';
import type { ClusterView } from '../../shards/index.ts';
import { compactedBlockRangeMs, type TimeRange } from '../../tsdb/index.ts';
import { type Difference, differingGroups, differingRanges, differingSamples } from './differences.ts';
import type { LocalDeps, Replica } from './replica.ts';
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

  constructor(shard: number, range: TimeRange, deps: ReconciliationDeps) {
    this.shard = shard;
    this.#deps = deps;
    this.#local = new LocalReplica(shard, deps);
    this.#pending = [range];
  }

  /**
   * Compares what is left, and repairs the differences that the last attempt saw too: others may be writes in flight.
   * `blocked`: the replicas may differ for a reason that will pass. Rejects when a replica cannot be read. `pause` is
   * awaited after each day of data.
   */
  async attempt(pause?: () => Promise<void>): Promise<'equal' | 'different' | 'blocked'> {
    const { view } = this.#deps;
    const { epoch = 0, inSync = [] } = view.table.shards[this.shard] ?? {};
    if (!this.#isSettled(epoch)) return 'blocked';
    const others = inSync.filter((node) => node !== view.self);
    const left: Pending[] = [];
    for (const pending of this.#pending) {
      const nodes = others.filter((node) => node === (pending.node ?? node));
      for (const span of nodes.length === 0 ? [] : this.#spans(pending)) {
        const found = await this.#compare(span, nodes);
        if (found === undefined || !this.#isSettled(epoch)) return 'blocked';
        for (const difference of found)
          if (difference.fingerprint === pending.fingerprint) await this.#repair(difference, epoch);
        left.push(...found);
        await pause?.();
      }
    }
    this.#pending = left;
    return left.length === 0 ? 'equal' : 'different';
  }

  #isSettled(epoch: number): boolean {
    const { view } = this.#deps;
    const entry = view.table.shards[this.shard];
    if (entry?.epoch !== epoch || !view.hasQuorum || view.isUnlisted) return false;
    const isLive = (node: string): boolean => view.isLive(node);
    return entry.inSync.includes(view.self) && entry.inSync.every(isLive) && !entry.holders.some(isLive);
  }

  /** Covers the range with spans in which this replica has samples of one day at most. */
  *#spans(range: TimeRange): Generator<TimeRange> {
    const extents =
      range.toMs - range.fromMs < compactedBlockRangeMs ? [] : this.#deps.hosted.store(this.shard)?.extents();
    let { fromMs } = range;
    for (const { maxTimeMs } of extents?.sort((a, b) => a.maxTimeMs - b.maxTimeMs) ?? []) {
      const endMs = (Math.floor(maxTimeMs / compactedBlockRangeMs) + 1) * compactedBlockRangeMs;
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
  ): Promise<(Difference & { node: string })[] | undefined> {
    const ours = await this.#local.sliceDigests(span);
    const found: (Difference & { node: string })[] = [];
    for (const node of ours.fromMs > span.toMs ? [] : nodes) {
      const replica = this.#deps.replicaOn(node, this.shard);
      const theirs = await replica.sliceDigests({ fromMs: ours.fromMs, toMs: span.toMs }, ours.digests);
      const shared = { fromMs: theirs.fromMs, toMs: span.toMs };
      const ranges = differingRanges(
        ours.digests,
        theirs.digests,
        shared,
        replica.lengthMsMax ?? compactedBlockRangeMs,
      );
      this.#deps.onCompared();
      if (ranges.length > 0 && (theirs.isDeleting || this.#local.isDeleting)) return undefined;
      for (const range of ranges) found.push({ ...range, node });
    }
    return found;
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
    const groups = differingGroups(
      ...(await Promise.all([local.groupDigests(range), remote.groupDigests(range)])),
    );
    for await (const differing of differingSamples(
      local.series(range, groups),
      remote.series(range, groups),
      batchSamples,
    )) {
      if (!this.#isSettled(epoch)) return;
      local.assertNotDeleting();
      // The owner also replicates the samples that it already has.
      const { limited } = await router.write(this.shard, differing.batch, { handOverEpoch: differing.epoch });
      if (limited > 0) throw new CodedError('unavailable', `the owner has no room for ${limited} samples`);
      onMerged(differing.batch.refs.length);
    }
  }
}
