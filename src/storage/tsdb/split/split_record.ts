/** The splits that a store has applied. Reading its shards without them would count series twice, so there are two copies. */

import type { Split } from '../../../lib/model/index.ts';
import type { StoreEngine } from '../engine.ts';
import { StoreError, storeErrorCodes } from '../errors.ts';
import { decodeFrame, encodeFrame } from '../wal/frame.ts';
import { storeKey } from '../wal/keys.ts';

/** The part of a parent's WAL that its other half needs. */
export interface WalCopy {
  readonly parent: number;
  readonly child: number;
  readonly throughSequence: number;
}

export interface SplitRecord {
  readonly splits: readonly Split[];
  /** By shard and split: the first series ID that the WAL gave out after it. */
  readonly firstIds: Readonly<Record<number, readonly number[]>>;
  /** A split has begun but is not committed. Shards from this number on are incomplete. */
  readonly preparing?: number;
  /** Unfinished ones, of the last split. */
  readonly walCopies: readonly WalCopy[];
}

const unsplit: SplitRecord = { splits: [], firstIds: {}, walCopies: [] };
const key = storeKey('N');
const folder = 'splits';
const fileName = `${folder}/record`;

/** Repairs a copy that is damaged or behind. Throws StoreError (`store_open`) if no copy is readable. */
export async function readSplitRecord(engine: StoreEngine): Promise<SplitRecord> {
  const size = await engine.files.size(fileName);
  const copies = [
    size === undefined ? undefined : await engine.files.read(fileName, 0, size),
    await engine.get(key),
  ];
  if (copies.every((copy) => copy === undefined)) return unsplit;
  const [ofFile, ofEngine] = copies.map((copy) => {
    const frame = copy && decodeFrame(key, copy);
    return frame?.ok === true ? new TextDecoder().decode(frame.payload) : undefined;
  });
  const text = ofFile ?? ofEngine;
  if (text === undefined)
    throw new StoreError(
      storeErrorCodes.open,
      `both copies of the store's blocks/${fileName} are damaged; replace the node's data directory`,
    );
  const record = JSON.parse(text) as SplitRecord;
  if (ofFile !== ofEngine) await writeSplitRecord(engine, record);
  return record;
}

/** Takes effect with the file's rename. */
export async function writeSplitRecord(engine: StoreEngine, record: SplitRecord): Promise<void> {
  const { files } = engine;
  const value = encodeFrame(key, new TextEncoder().encode(JSON.stringify(record)));
  await files.remove(`${fileName}.new`);
  await files.write(`${fileName}.new`, 0, [value]);
  await files.rename(`${fileName}.new`, fileName);
  await files.sync(folder);
  await engine.write([{ type: 'put', key, value }], true);
}
