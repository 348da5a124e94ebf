/**
 * Decoded batches on their way to a shard's owner in another worker or node: rule results, spread targets, handoffs, and
 * pushed series whose shard was not known before they were decoded. A batch stands alone, so both ends need no common state:
 *
 *     4 · kind (text) · is repeated (u8) · two unused varints · labels (block) · WAL record
 *
 * The labels are a snappy block that has one block for each series. The record numbers the series in that order, from 1.
 */
import {
  ByteFormatError,
  ByteReader,
  ByteWriter,
  snappyCompress,
  snappyUncompress,
} from '../../lib/base/index.ts';
import { type LabelSets, type Labels, type WriteBatch, writeLabels } from '../../lib/model/index.ts';
import { type Write, type WriteKind, writeKinds } from '../shards/index.ts';
import { readBatchRecord, writeBatchRecord } from '../tsdb/index.ts';
import type { SeriesRefs } from './series_refs.ts';

const version = 4;
const labelBytesMax = 1 << 30;
const keptBytesMax = 4 << 20;

const newWriters = () => ({
  batch: new ByteWriter(),
  record: new ByteWriter(),
  labels: new ByteWriter(),
  series: new ByteWriter(),
});

/** Encoding is synchronous, so all batches of a thread share them. */
let writers = newWriters();

/**
 * The compressed labels of periodic batches, which cost far more to encode than their samples. A rule or a target keeps its list
 * while its series stay the same, and an entry ends with that list.
 */
const labelBlocks = new WeakMap<LabelSets, Uint8Array>();

/** The bytes are valid until the next call. Throws StoreError (`bad_batch`) for a batch that no store would accept. */
export function encodeSentBatch({
  batch,
  kind,
  isRepeated,
}: Pick<Write, 'batch' | 'kind' | 'isRepeated'>): Uint8Array<ArrayBuffer> {
  const { batch: into, record, labels } = writers;
  for (const writer of [into, record, labels]) writer.reset();
  const { series } = batch;
  const places = writeBatchRecord(record, batch);
  const usesWholeList = places.length === series.length && places.every((place, at) => place === at);
  const isReusable = usesWholeList && writeKinds[kind].isPeriodic === true;
  const block = (isReusable ? labelBlocks.get(series) : undefined) ?? labelBlockOf(series, places);
  if (isReusable) labelBlocks.set(series, block);
  into.u8(version);
  into.text(kind);
  into.u8(Number(isRepeated));
  into.varint(0);
  into.varint(0);
  into.block(block);
  into.raw(written(record));
  if (labels.length + record.length > keptBytesMax) writers = newWriters();
  return written(into);
}

function labelBlockOf(all: LabelSets, places: readonly number[]): Uint8Array {
  const { labels, series } = writers;
  for (const place of places) {
    series.reset();
    writeLabels(series, all.at(place) as Labels);
    labels.block(written(series));
  }
  return snappyCompress(written(labels));
}

const written = ({ bytes, length }: ByteWriter): Uint8Array<ArrayBuffer> => bytes.subarray(0, length);

export interface ReceivedBatch extends Pick<Write, 'kind' | 'isRepeated' | 'encoded'> {
  readonly batch: WriteBatch;
  /** Call it once the shard has stored the batch. */
  readonly stored: () => void;
}

/** Throws if the bytes are not from `encodeSentBatch`. */
export function decodeSentBatch(shard: number, bytes: Uint8Array, refs: SeriesRefs): ReceivedBatch {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== version) throw new ByteFormatError('unknown version of a batch');
  const sentKind = reader.text() as WriteKind;
  const isRepeated = reader.u8() === 1;
  reader.varint();
  reader.varint();
  const found = refs.find(shard, snappyUncompress(reader.block(), labelBytesMax));
  const { batch, encoded, release } = readBatchRecord(reader.raw(reader.remaining), found);
  return {
    kind: withoutWait[sentKind] ?? sentKind,
    isRepeated,
    batch,
    encoded,
    stored: () => {
      // The series of a handoff or a repair do not come again.
      if (!writeKinds[sentKind].isMerged) found.remember();
      release();
    },
  };
}

/** The sender waits for the response, so the owner must not delay the write to save work. */
const withoutWait: Partial<Record<WriteKind, WriteKind>> = { scrape: 'generated', notes: 'internal' };
