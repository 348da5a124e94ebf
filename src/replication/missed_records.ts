/**
 * Catches a replica up with the WAL records that it missed, page by page. Records appended meanwhile are held back
 * and sent afterwards, because in-order samples are cheapest for the replica.
 */
import type { ShardStore } from '../tsdb/index.ts';
import type { Delivery } from './peer_link.ts';

const pageBytes = 1 << 20;
const heldBytesMax = 8 << 20;

export interface LoggedRecord {
  readonly bytes: Uint8Array;
  /** Of the WAL when it was appended. */
  readonly sequence: number;
}

/** What was sent to replicas that lacked something. */
export interface Copied {
  /** Shards of which only missed records were sent, and how many. */
  resumedShards: number;
  records: number;
  /** Shards that were sent whole, and their samples. */
  wholeShards: number;
  samples: number;
  bytes: number;
}

export interface MissedOptions {
  readonly store: Pick<ShardStore, 'lastSequence' | 'recordsSince'>;
  readonly deliver: (records: readonly Uint8Array[]) => Promise<Delivery>;
  /** Hears up to which record the replica has everything. */
  readonly passed: (sequence: number) => void;
  /** Is given, when the replica has all before them, the records that are to follow before any other. */
  readonly goLive: (rest: readonly LoggedRecord[]) => void;
}

export const nothingCopied: Copied = { resumedShards: 0, records: 0, wholeShards: 0, samples: 0, bytes: 0 };

export class MissedRecords {
  readonly #options: MissedOptions;
  /** Undefined when it was too much: the next page has it. */
  #held: LoggedRecord[] | undefined;
  #heldBytes = 0;

  constructor(options: MissedOptions) {
    this.#options = options;
  }

  /** A record that is appended while `send` is under way. */
  hold(record: LoggedRecord): void {
    this.#heldBytes += record.bytes.length;
    if (this.#heldBytes > heldBytesMax) this.#held = undefined;
    this.#held?.push(record);
  }

  /**
   * Sends what was logged after `sequence`. Resolves with `ok`, with why the replica did not take it, or with
   * undefined when some of it is gone from the WAL.
   */
  async send(sequence: number, copied: Copied): Promise<Delivery | undefined> {
    const { store, deliver, passed, goLive } = this.#options;
    for (let from = sequence; ; ) {
      this.#held = [];
      this.#heldBytes = 0;
      const present = store.lastSequence;
      const page = await store.recordsSince(from, pageBytes);
      if (page === undefined) return undefined;
      const delivery = await deliver(page.records);
      if (delivery !== 'ok') return delivery;
      copied.records += page.records.length;
      for (const { length } of page.records) copied.bytes += length;
      from = page.throughSequence;
      passed(from);
      if (from < present || this.#held === undefined) continue;
      copied.resumedShards++;
      goLive(this.#held);
      return 'ok';
    }
  }
}
