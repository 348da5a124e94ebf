/**
 * The durable copy of held samples. A note is logged and replicated with the append that acknowledges them, so the
 * shard's next owner finds it. docs/design/ingestion.md gives the rules.
 */
import {
  type BatchMetadata,
  decodeWriteBatch,
  encodeWriteBatch,
  histogramAt,
  Labels,
  notePrefix,
  RowBuilder,
  senderLabel,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import { compressSamples, decompressSamples, notesOf } from '../../shards/index.ts';
import type { ShardReader } from '../../tsdb/index.ts';

const decoded = new RowBuilder();

const prefix = `${notePrefix}held/`;

/** The text of a note, as JSON. */
interface Fields {
  readonly sender: string;
  readonly lastDeletion: number;
  /** A compressed write batch without the sender label, in base64. */
  readonly samples: string;
}

export const heldNotes = (store: ShardReader): BatchMetadata[] => notesOf(store, prefix);

/** Begins the ID of a note with resent samples, whose arrival time is unknown. Other IDs begin with their time. */
export const resentMark = '0';

/** No held sample of the shard arrived before this time. Undefined if there is none. */
export function heldSinceMs(store: ShardReader): number | undefined {
  const [oldest] = heldNotes(store)
    .map(({ metric }) => metric.slice(prefix.length))
    .sort();
  if (oldest === undefined) return undefined;
  return oldest.startsWith(resentMark) ? 0 : Number.parseInt(oldest, 10);
}

/** The samples of one sender that are still held after a batch. */
export class HeldNote<Series extends { readonly labels: Labels }> {
  readonly name: string;
  readonly sender: string;
  /** One entry per sample, as in `times`. */
  readonly series: Series[] = [];
  readonly times: number[] = [];
  /** Each sample's position in the batch. */
  readonly #sources: number[] = [];

  /** IDs must be unique in the cluster. */
  constructor(id: string, sender: string) {
    this.name = prefix + id;
    this.sender = sender;
  }

  add(series: Series, timeMs: number, source: number): void {
    this.series.push(series);
    this.times.push(timeMs);
    this.#sources.push(source);
  }

  /** Deletions after `lastDeletion` will apply to the samples. */
  encode({ values, histograms, startTimes }: WriteBatch, lastDeletion: number): BatchMetadata {
    const builder = new WriteBatchBuilder();
    for (const [at, source] of this.#sources.splice(0).entries()) {
      const [{ labels }, timeMs] = [this.series[at] as Series, this.times[at] as number];
      const histogram = histogramAt(histograms, source, decoded);
      if (histogram) builder.addHistogram(labels, timeMs, histogram, startTimes?.[source]);
      else builder.addFrom(labels, timeMs, values, source, startTimes?.[source]);
    }
    const samples = Buffer.from(compressSamples(encodeWriteBatch(builder.finish()))).toString('base64');
    const fields: Fields = { sender: this.sender, lastDeletion, samples };
    return { metric: this.name, type: '', unit: '', help: JSON.stringify(fields) };
  }
}

/** The samples as their sender sent them. */
export function decodeNote({ help }: BatchMetadata): { batch: WriteBatch; lastDeletion: number } {
  const { sender, lastDeletion, samples } = JSON.parse(help) as Fields;
  const batch = decodeWriteBatch(decompressSamples(new Uint8Array(Buffer.from(samples, 'base64'))));
  const series = Array.from(batch.series, (labels) =>
    Labels.fromRecord({ ...labels.toRecord(), [senderLabel]: sender }),
  );
  return { batch: { ...batch, series }, lastDeletion };
}

/** The batch that removes the notes from their shard. */
export const removalOf = (notes: readonly BatchMetadata[]): WriteBatch => ({
  ...new WriteBatchBuilder().finish(),
  metadata: notes.map((note) => ({ ...note, help: '' })),
});
