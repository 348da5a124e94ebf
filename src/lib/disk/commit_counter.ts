/**
 * Detects a lost WAL tail, which leaves a valid but older database. Every write stores its number in the database, and
 * after the write the number goes to a separate file. A database whose number is lower than the file's has lost writes.
 * The file is not synced: it may fall behind, but it never names a write that did not complete.
 */
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';

const stampBytes = 12;

/** Where the number is kept outside the database. */
export interface CommitMark {
  read(): Uint8Array;
  write(stamp: Uint8Array): void;
  close(): void;
}

export function openCommitMark(path: string): CommitMark {
  let descriptor: number | undefined = openSync(path, constants.O_RDWR | constants.O_CREAT);
  return {
    read: () => {
      const stamp = new Uint8Array(stampBytes);
      return stamp.subarray(0, descriptor === undefined ? 0 : readSync(descriptor, stamp, 0, stampBytes, 0));
    },
    write: (stamp) => {
      if (descriptor !== undefined) writeSync(descriptor, stamp, 0, stampBytes, 0);
    },
    close: () => {
      if (descriptor !== undefined) closeSync(descriptor);
      descriptor = undefined;
    },
  };
}

export class CommitCounter {
  /** Completed writes that the database lacked when it was opened. Undefined without a mark to compare with. */
  readonly lostWrites: number | undefined;
  readonly #mark: CommitMark;
  /** Concurrent writes may be applied in any order, so each stores its number under a key of its own. */
  readonly #busySlots = new Set<number>();
  #issued: number;
  #completed = 0;

  /** `stamps` are the values of all slots in the database. */
  constructor(mark: CommitMark, stamps: readonly Uint8Array[]) {
    const stored = Math.max(0, ...stamps.map((stamp) => decode(stamp) ?? 0));
    const marked = decode(mark.read());
    this.lostWrites = marked === undefined ? undefined : Math.max(0, marked - stored);
    this.#mark = mark;
    this.#issued = Math.max(stored, marked ?? 0);
  }

  /** `write` must store the stamp under the slot's key, atomically with its data. */
  async commit(write: (slot: number, stamp: Uint8Array) => Promise<void>): Promise<void> {
    let slot = 0;
    while (this.#busySlots.has(slot)) slot++;
    this.#busySlots.add(slot);
    const number = ++this.#issued;
    const stamp = encode(number);
    try {
      await write(slot, stamp);
    } finally {
      this.#busySlots.delete(slot);
    }
    if (number < this.#completed) return;
    this.#completed = number;
    this.#mark.write(stamp);
  }

  close(): void {
    this.#mark.close();
  }
}

function encode(number: number): Uint8Array {
  const stamp = Buffer.allocUnsafe(stampBytes);
  stamp.writeDoubleLE(number);
  stamp.writeUInt32LE(crc32(stamp.subarray(0, 8)), 8);
  return stamp;
}

function decode(bytes: Uint8Array): number | undefined {
  const stamp = Buffer.from(bytes);
  const isValid = stamp.length === stampBytes && stamp.readUInt32LE(8) === crc32(stamp.subarray(0, 8));
  return isValid ? stamp.readDoubleLE() : undefined;
}
