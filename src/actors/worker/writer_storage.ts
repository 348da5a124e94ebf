/** Connects staleness to a worker's shards. Each writer is stored as a note, which replicates with its shard. */

import { decodeWriter, type MarkerDeps, Staleness, type WriterLists } from '../../collect/staleness/index.ts';
import { type Clock, CodedError, type Logger } from '../../lib/base/index.ts';
import { type BatchMetadata, Labels, notePrefix, WriteBatchBuilder } from '../../lib/model/index.ts';
import { type Replicas, selectSeries } from '../../query/distributed/index.ts';
import type { Engine } from '../../query/promql/index.ts';
import type { Router } from '../../storage/ingest/index.ts';
import { type ClusterView, type HostedShards, notesOf } from '../../storage/shards/index.ts';
import type { ShardReader } from '../../storage/tsdb/index.ts';

export interface StalenessParts {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly router: Router;
  readonly replicasFor: (deadlineMs: number) => Replicas;
  readonly engine: Pick<Engine, 'budgetFor'>;
  readonly lookbackMs: number;
  readonly clock: Clock;
  readonly log: Logger;
}

const writerPrefix = `${notePrefix}writer/`;
const readDeadlineMs = 30_000;

/** The writer notes to add to a handoff, which does not include notes otherwise. */
export const writerNotes = (store: ShardReader): BatchMetadata[] => notesOf(store, writerPrefix);

const heartbeats = new WeakMap<BatchMetadata, readonly Labels[]>();

/** The heartbeat series of the targets that are recorded in a worker's shards. */
export function heartbeatsIn(hosted: HostedShards): Labels[] {
  const stores = hosted.hosted.flatMap((shard) => hosted.store(shard) ?? []);
  return stores.flatMap(writerNotes).flatMap((note) => {
    if (!heartbeats.has(note)) {
      const writer = decodeWriter(note.help);
      heartbeats.set(note, writer?.kind === 'target' ? [Labels.fromSortedFlat(writer.heartbeat)] : []);
    }
    return heartbeats.get(note) ?? [];
  });
}

export function createStaleness(parts: StalenessParts): Staleness {
  const staleness = new Staleness(writerLists(parts), { ...parts, ...markerAccess(parts) });
  let { splits } = parts.view;
  parts.view.onUpdate(() => {
    if (parts.view.splits !== splits) staleness.review();
    splits = parts.view.splits;
  });
  return staleness;
}

function writerLists({ view, hosted, router }: StalenessParts): WriterLists {
  const owns = (shard: number): boolean => view.owns(shard) && hosted.isMine(shard) && !view.isSplitting;
  const write = async (shard: number, entries: readonly (readonly [string, string])[]): Promise<void> => {
    const metadata = entries.map(([id, help]) => ({ metric: writerPrefix + id, type: '', unit: '', help }));
    await router.write(shard, { ...new WriteBatchBuilder().finish(), metadata }, { kind: 'notes' });
  };
  return {
    owns,
    shardOfTarget: (labels) => router.shardOf(labels),
    shards: () => hosted.hosted.filter(owns),
    // A stored note with the empty text counts as removed.
    get: (shard, id) =>
      hosted
        .store(shard)
        ?.metadata()
        .get(writerPrefix + id)?.help || undefined,
    entries: (shard) => {
      const store = hosted.store(shard);
      const notes = store === undefined ? [] : writerNotes(store);
      return notes.map(({ metric, help }) => [metric.slice(writerPrefix.length), help]);
    },
    set: write,
    remove: (shard, ids) =>
      write(
        shard,
        ids.map((id) => [id, '']),
      ),
  };
}

export function markerAccess({
  view,
  router,
  replicasFor,
  engine,
}: StalenessParts): Pick<MarkerDeps, 'lastDeletion' | 'read' | 'append'> {
  return {
    lastDeletion: () => view.deletions.last,
    read: ({ isNewestOnly, ...request }, signal) =>
      selectSeries(
        replicasFor(readDeadlineMs),
        {
          ...request,
          stepMs: 0,
          isOneOff: true,
          ...(isNewestOnly && { newestAt: { firstMs: request.toMs, stepMs: 1, steps: 1 } }),
        },
        { timeoutMs: readDeadlineMs },
        engine.budgetFor(signal, { memoryMax: 0, isEssential: true }),
      ),
    append: async (markers, lastDeletion) => {
      const { unavailable, unavailableReason = '' } = await router.ingest(markers, {
        kind: 'markers',
        lastDeletion,
      });
      if (unavailable > 0) throw new CodedError('unavailable', unavailableReason);
    },
  };
}
