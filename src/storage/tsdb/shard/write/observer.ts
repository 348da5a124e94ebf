/**
 * Lets remote write see what a shard accepts, and keep its position in the shard. A note is a metadata entry under a
 * reserved name: it is logged, replicated and replayed in order with the samples, and needs no format of its own.
 */
import { type BatchMetadata, type Labels, notePrefix, type WriteBatch } from '../../../../lib/model/index.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { type NewSeries, noSamples, type SampleParts } from '../../wal/record.ts';

/** Stores the entry. A note with the empty text removes the note. */
export function setMetadata(metadata: Map<string, BatchMetadata>, entry: BatchMetadata): void {
  if (entry.help === '' && entry.metric.startsWith(notePrefix)) metadata.delete(entry.metric);
  else metadata.set(entry.metric, entry);
}

export interface ShardObserver {
  /**
   * Called for every append, before it is logged. The next append overwrites the columns. `series` lists the batch's
   * series with their IDs. Returns the notes to store in the same record. Must not throw.
   */
  accepted(parts: SampleParts, series: () => Iterable<NewSeries>): readonly BatchMetadata[];
  /** A block from another node has become readable. */
  blockReceived(fromMs: number, toMs: number): void;
}

interface ObservedAppend {
  readonly shard: number;
  readonly head: HeadStore;
  readonly metadata: Map<string, BatchMetadata>;
  readonly batches: readonly WriteBatch[];
  readonly parts: SampleParts | undefined;
}

/** Returns what is to be logged: the accepted parts with the observer's notes. */
export function withNotes(observer: ShardObserver, append: ObservedAppend): SampleParts | undefined {
  const parts = append.parts ?? noSamples;
  const notes = observer.accepted(parts, function* () {
    for (const batch of append.batches) yield* seriesOf(batch, append);
  });
  if (notes.length === 0) return append.parts;
  for (const note of notes) append.metadata.set(note.metric, note);
  return { ...parts, metadata: [...(parts.metadata ?? []), ...notes] };
}

function* seriesOf(batch: WriteBatch, { shard, head }: ObservedAppend): Generator<NewSeries> {
  const places = new Set(batch.refs);
  for (const { ref } of batch.exemplars ?? []) places.add(ref);
  for (const place of places) {
    const labels = batch.series.at(place) as Labels;
    const ref = head.find(shard, labels);
    const id = ref < 0 ? 0 : head.idOf(ref);
    if (id !== 0) yield { id, labels };
  }
}
