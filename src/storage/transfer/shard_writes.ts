/** A worker's side of writing in bulk: verifies a block, passes it to the in-sync replicas and adds it to the shard. */
import { CodedError, errorText } from '../../lib/base/index.ts';
import type { SeriesColumns } from '../../lib/model/index.ts';
import type { Router } from '../ingest/index.ts';
import {
  assertOwner,
  type ClusterView,
  fenceOf,
  type HostedShards,
  type WriteFence,
} from '../shards/index.ts';
import {
  blockRangeMs,
  compareMetricFirst,
  encodeBlock,
  futureToleranceMs,
  isLong,
  type Pausing,
  PortableBlock,
} from '../tsdb/index.ts';
import { needSingleDays, shardFinder } from './blocks.ts';
import { assertSameShards, badRequest, type Responses, type ShardRequest, unavailable } from './protocol.ts';
import { compareWithStored } from './stored_series.ts';

type WriteRequest = Extract<ShardRequest, { type: 'write' }>;

export interface WriteDeps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly router: Pick<Router, 'own'>;
}

const nothing = { added: 0, present: 0, conflicting: 0 };

class Misplaced extends Error {}

export class ShardWrites {
  readonly #deps: WriteDeps;
  /** A shard takes one block at a time. */
  readonly #last = new Map<number, Promise<unknown>>();

  constructor(deps: WriteDeps) {
    this.#deps = deps;
  }

  write(request: WriteRequest, bytes: Uint8Array, pausing: Pausing): Promise<Responses['write']> {
    const write = (): Promise<Responses['write']> => this.#write(request, bytes, pausing);
    const result = (this.#last.get(request.shard) ?? Promise.resolve()).then(write, write);
    this.#last.set(request.shard, result);
    return result;
  }

  async #write(request: WriteRequest, bytes: Uint8Array, pausing: Pausing): Promise<Responses['write']> {
    const { view, hosted, router } = this.#deps;
    const { shard, mode } = request;
    const block = openBlock(bytes, pausing.clock.nowMs());
    const fence = fenceOf(view, shard);
    const { placedSince } = fence;
    if (request.placedSince > placedSince) throw unavailable('the placement rules have not arrived yet');
    const assertReady = (): void => {
      assertSameShards(request, view);
      if (!view.hasQuorum) throw unavailable('the cluster has no quorum');
      if (view.placedSince !== placedSince) throw unavailable('the placement rules have changed');
      if (mode !== 'check') {
        assertOwner(view, fence);
        router.own.requireReplicas(shard);
      }
      if (view.table.shards[shard]?.inSync.includes(view.self) !== true)
        throw unavailable(`shard ${shard} is not in sync here`);
    };
    const compareAndStore = async (): Promise<Responses['write']> => {
      const { store } = await hosted.host(shard);
      // Samples that are about to be deleted must not count as present.
      await hosted.change(shard, { type: 'awaitDeletions' });
      const range = { fromMs: block.header.minTimeMs, toMs: block.header.maxTimeMs };
      const { startMs, lengthMs } = block.header;
      if (isLong(block.header)) {
        const stored = await store.scan.headers({ fromMs: startMs, toMs: startMs + lengthMs - 1 });
        if (needSingleDays([...stored, block.header])) return { ...nothing, isTooLong: true };
      }
      const kept: SeriesColumns[] = [];
      const keep =
        block.header.resolutionMs === undefined
          ? undefined
          : (series: SeriesColumns) => void kept.push(series);
      const counts = await compareWithStored(store, this.#verified(block, shard, pausing), range, keep);
      const isWanted = mode === 'always' || (mode === 'ifMissing' && counts.added > 0);
      const added = isWanted && keep !== undefined ? await blockOf(block, kept, pausing) : block;
      assertReady();
      if (isWanted && added !== undefined) await this.#store(fence, added);
      assertReady();
      return counts;
    };
    assertReady();
    try {
      return await compareAndStore();
    } catch (error) {
      if (error instanceof Misplaced) return { ...nothing, isMisplaced: true };
      throw error;
    }
  }

  async *#verified(block: PortableBlock, shard: number, pausing: Pausing): AsyncGenerator<SeriesColumns> {
    const { shards, placement } = this.#deps.view.table;
    const shardOf = shardFinder(shards.length, placement);
    try {
      for await (const series of block.series(pausing)) {
        if (shardOf(series.labels) !== shard) throw new Misplaced();
        yield series;
      }
    } catch (error) {
      throw error instanceof CodedError && error.code === 'window_damaged'
        ? badRequest(error.message)
        : error;
    }
  }

  async #store(fence: WriteFence, { copy }: PortableBlock): Promise<void> {
    const { view, hosted } = this.#deps;
    const { shard } = fence;
    // The blocks of the handoff and this one would displace each other.
    if (view.table.shards[shard]?.holders.some((node) => view.isLive(node)) === true)
      throw unavailable(`shard ${shard} has a pending handoff`);
    await hosted.change(shard, { type: 'addBlock', copy, fence });
  }
}

/** Some series of the block as a new one; undefined without samples. */
async function blockOf(
  { header }: PortableBlock,
  series: SeriesColumns[],
  pausing: Pausing,
): Promise<PortableBlock | undefined> {
  const bytes = await encodeBlock(
    header,
    series.sort((a, b) => compareMetricFirst(a.labels, b.labels)),
    pausing,
  );
  return bytes && new PortableBlock(bytes);
}

function openBlock(bytes: Uint8Array, nowMs: number): PortableBlock {
  let block: PortableBlock;
  try {
    block = new PortableBlock(bytes);
  } catch (error) {
    throw badRequest(errorText(error));
  }
  const { startMs, lengthMs, maxTimeMs } = block.header;
  // Compaction would rewrite a long block of the current day with every flush of the head.
  if (maxTimeMs > nowMs + futureToleranceMs || (lengthMs > blockRangeMs && startMs + lengthMs > nowMs))
    throw unavailable("the block reaches into the future by this node's clock");
  return block;
}
