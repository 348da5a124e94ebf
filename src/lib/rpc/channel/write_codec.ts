/** The payload and the response of an `appends` request. See docs/formats/channel.md. */
import { ByteFormatError, ByteReader, ByteWriter, CodedError, pooledCopy } from '../../base/index.ts';
import { codedError, TransportError, transportErrorCodes } from '../errors.ts';

/** A batch for one shard from another thread or node. */
export interface ShardBatch {
  readonly shard: number;
  /** The epoch under which handed-off data was stored; 0 for other writes. */
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly batch: Uint8Array;
  /** The table version that introduced the placement rules used to choose the shard; 0 if there are none. */
  readonly placedSince: number;
  /** The write will be acknowledged to a client as durable. */
  readonly isAcknowledged: boolean;
  /** For handed-off data, the number of the last deletion that was applied to it. Default 0. */
  readonly lastDeletion?: number | undefined;
}

const bypassFlag = 1;
const acknowledgedFlag = 2;
const deletionFlag = 4;

/** Writers are reused, because allocating costs more than encoding. */
const spareWriters: ByteWriter[] = [];
const spareWritersMax = 32;
const spareBytesMax = 128 << 10;

export class ShardBatchesWriter {
  readonly shards: number[] = [];
  readonly #writer = spareWriters.pop() ?? new ByteWriter(1 << 12);

  get length(): number {
    return this.#writer.length;
  }

  add(one: ShardBatch): void {
    this.shards.push(one.shard);
    writeBatchHeader(this.#writer, one);
    this.#writer.block(one.batch);
  }

  /** Call this last. The payload is valid until another writer is created. */
  finish(): Uint8Array {
    const { bytes, length } = this.#writer;
    this.#writer.reset();
    if (spareWriters.length < spareWritersMax && bytes.length <= spareBytesMax)
      spareWriters.push(this.#writer);
    return bytes.subarray(0, length);
  }
}

/** The batches share the payload's memory. Throws CodedError. */
export function decodeShardBatches(payload: Uint8Array): ShardBatch[] {
  return decoded(payload, (reader) => {
    const batches: ShardBatch[] = [];
    while (reader.remaining > 0) batches.push(readShardBatch(reader));
    return batches;
  });
}

function writeBatchHeader(into: ByteWriter, one: ShardBatch): void {
  into.u8(
    (one.bypassOutOfOrder ? bypassFlag : 0) |
      (one.isAcknowledged ? acknowledgedFlag : 0) |
      (one.lastDeletion === undefined ? 0 : deletionFlag),
  );
  into.varint(one.shard);
  into.varint(one.epoch);
  into.varint(one.placedSince);
  if (one.lastDeletion !== undefined) into.varint(one.lastDeletion);
}

function readShardBatch(reader: ByteReader): ShardBatch {
  const flags = reader.u8();
  return {
    shard: reader.varint(),
    epoch: reader.varint(),
    placedSince: reader.varint(),
    bypassOutOfOrder: (flags & bypassFlag) !== 0,
    isAcknowledged: (flags & acknowledgedFlag) !== 0,
    lastDeletion: (flags & deletionFlag) === 0 ? undefined : reader.varint(),
    batch: reader.block(),
  };
}

/** The store's `AppendOutcome`. */
interface AppendOutcome {
  appended: number;
  duplicates: number;
  outOfOrder: number;
  tooOld: number;
  tooFarInFuture: number;
  conflicts: number;
  limited: number;
  exemplarsRefused: number;
  exemplarsOutOfOrder: number;
  firstError?: string;
  /** The node that responds to a client needs them to tell which samples were refused. */
  verdicts?: Uint8Array;
}

const resultKinds = { skipped: 0, outcome: 1, failure: 2 } as const;
const resultsWriter = new ByteWriter();

/** One result for each batch of the request. The value is undefined for a batch of another worker. */
export function encodeAppendResults(
  results: readonly PromiseSettledResult<AppendOutcome | undefined>[],
): Uint8Array {
  const into = resultsWriter;
  into.reset();
  for (const result of results) {
    if (result.status === 'rejected') {
      const { code, message } = codedError(result.reason);
      into.u8(resultKinds.failure);
      into.text(code);
      into.text(message);
    } else if (result.value === undefined) into.u8(resultKinds.skipped);
    else {
      const { verdicts } = result.value;
      into.u8(resultKinds.outcome);
      writeOutcome(into, result.value);
      if (verdicts === undefined) into.varint(0);
      else into.block(verdicts);
    }
  }
  return pooledCopy(into);
}

/** Joins the responses of all workers to a request of `count` batches. Throws CodedError. */
export function decodeAppendResults(
  responses: readonly Uint8Array[],
  count: number,
): (AppendOutcome | CodedError)[] {
  const results = new Array<AppendOutcome | CodedError | undefined>(count).fill(undefined);
  for (const response of responses) {
    decoded(response, (reader) => {
      for (let part = 0; part < count; part++) {
        const kind = reader.u8();
        if (kind === resultKinds.outcome) results[part] = readOutcome(reader);
        else if (kind === resultKinds.failure)
          results[part] = new TransportError(reader.text(), reader.text());
        else if (kind !== resultKinds.skipped) throw new ByteFormatError(`unknown kind of result ${kind}`);
      }
    });
  }
  return results.map(
    (result) => result ?? new TransportError(transportErrorCodes.unavailable, 'no worker took the batch'),
  );
}

/** Writes all but the verdicts. */
function writeOutcome(into: ByteWriter, outcome: AppendOutcome): void {
  into.varint(outcome.appended);
  into.varint(outcome.duplicates);
  into.varint(outcome.outOfOrder);
  into.varint(outcome.tooOld);
  into.varint(outcome.tooFarInFuture);
  into.varint(outcome.conflicts);
  into.varint(outcome.limited);
  into.varint(outcome.exemplarsRefused);
  into.varint(outcome.exemplarsOutOfOrder);
  into.text(outcome.firstError ?? '');
}

function readOutcome(reader: ByteReader): AppendOutcome {
  const outcome: AppendOutcome = {
    appended: reader.varint(),
    duplicates: reader.varint(),
    outOfOrder: reader.varint(),
    tooOld: reader.varint(),
    tooFarInFuture: reader.varint(),
    conflicts: reader.varint(),
    limited: reader.varint(),
    exemplarsRefused: reader.varint(),
    exemplarsOutOfOrder: reader.varint(),
  };
  const firstError = reader.text();
  if (firstError !== '') outcome.firstError = firstError;
  const verdicts = reader.varint();
  if (verdicts > 0) outcome.verdicts = reader.raw(verdicts).slice();
  return outcome;
}

function decoded<T>(payload: Uint8Array, read: (reader: ByteReader) => T): T {
  try {
    return read(new ByteReader(payload));
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw new CodedError('bad_batch', 'invalid message from another worker', { cause });
  }
}
