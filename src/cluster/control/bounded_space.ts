/** The keyed entries of one space, bounded by count and size. */

import { FairPool } from '../../lib/base/index.ts';
import { type EntrySpace, isDocumentSpace, type KeyedEntry } from './commands.ts';

const mebibyte = 1024 * 1024;

/** Eviction is part of the replicated state machine, so a limit changes only with the cluster version. */
export const spaceLimits: Readonly<Record<EntrySpace, { entries: number; bytes?: number }>> = {
  notification: { entries: 50_000 },
  silence: { entries: 62_500 },
  deletion: { entries: 50_000 },
  feature: { entries: 1_000, bytes: mebibyte },
  alert: { entries: 200_000, bytes: 20 * mebibyte },
  rule: { entries: 200_000, bytes: 16 * mebibyte },
  history: { entries: 10_000, bytes: 6 * mebibyte },
  // Never evicted: the leader refuses a push that would exceed these.
  push: { entries: 37_500, bytes: 17 * mebibyte },
  pushState: { entries: 100, bytes: 65_536 },
  // Holds the IDs of more groups than can exist at a time.
  pushRemoval: { entries: 50_000, bytes: 3 * mebibyte },
  policy: { entries: 10_000, bytes: mebibyte },
  session: { entries: 5_000, bytes: mebibyte },
  audit: { entries: 10_000, bytes: 2 * mebibyte },
  ruleGroup: { entries: 10_000, bytes: 16 * mebibyte },
  alertmanagerConfig: { entries: 1_000, bytes: 4 * mebibyte },
  dashboard: { entries: 5_000, bytes: 16 * mebibyte },
  size: { entries: 5_000, bytes: 8 * mebibyte },
  // Never evicted: it has a few entries for each shard and node.
  bucket: { entries: 1_000_000 },
};

/** Before cluster version 0.4, these spaces have no room for a reserve. Log entries of that time are replayed with these limits. */
const earlierLimits: typeof spaceLimits = {
  ...spaceLimits,
  silence: { entries: 50_000 },
  push: { entries: 30_000, bytes: 12 * mebibyte },
};

const spaceLimitsAt = (isFair: boolean): typeof spaceLimits => (isFair ? spaceLimits : earlierLimits);

const sizeOf = ({ key, payload }: KeyedEntry): number => key.length + payload.length;

interface ConsumerFields {
  readonly of: 'payload' | 'key';
  readonly fields: readonly (string | number)[];
  /** The field with the key of an alert group. If the group is a team's, its owner is the consumer instead. */
  readonly groupKey?: string | number;
}

/**
 * A team's group keys start with its ID, such as `tenant:eu:user:shop/`, in which the owner comes last. All others start
 * with `{`.
 */
const teamOwner = /^(?:tenant:[^:/]*:)?(\w+:[^:/]*)\//;

/** For the spaces that users can fill: the fields of the JSON payload, or of the JSON key, that name an entry's consumer. */
const consumerFields: Partial<Record<EntrySpace, ConsumerFields>> = {
  notification: { of: 'key', fields: [0], groupKey: 3 },
  alert: { of: 'payload', fields: [8] },
  rule: { of: 'payload', fields: ['holder'] },
  history: { of: 'payload', fields: ['receiver'], groupKey: 'groupKey' },
  session: { of: 'payload', fields: ['identity'] },
  // The outcome is part of the consumer, so that failed requests do not evict the same user's changes.
  audit: { of: 'payload', fields: ['user', 'outcome'] },
};

const decoder = new TextDecoder();

export function consumerOfEntry(space: EntrySpace, { key, payload }: KeyedEntry): string {
  const { of, fields = [], groupKey } = consumerFields[space] ?? {};
  try {
    const value = JSON.parse(of === 'key' ? key : decoder.decode(payload));
    const owner = groupKey === undefined ? undefined : teamOwner.exec(value[groupKey])?.[1];
    return owner ?? JSON.stringify(fields.map((field) => value[field]));
  } catch {
    // The state machine must accept any entry.
    return '';
  }
}

export interface EntryChanges {
  /** The keys that were put or removed. Undefined if they are not known, so that the caller must read all entries. */
  readonly keys: Iterable<string> | undefined;
  /** Pass this to the next `changesSince`. */
  readonly mark: object;
}

export class BoundedSpace {
  readonly #space: EntrySpace;
  readonly #limits: (typeof spaceLimits)[EntrySpace];
  readonly #entries = new Map<string, KeyedEntry>();
  #bytes = 0;
  /** Built at the first eviction, since most spaces never fill up. */
  #consumers: FairPool<string> | undefined;
  #changed: Set<string> | undefined;

  constructor(space: EntrySpace) {
    this.#space = space;
    this.#limits = spaceLimits[space];
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): KeyedEntry | undefined {
    return this.#entries.get(key);
  }

  /** In the order of writing, which is part of the state: replicas that restored a snapshot must evict alike. */
  values(): IterableIterator<KeyedEntry> {
    return this.#entries.values();
  }

  /** Supports a single reader: each call invalidates the previous mark. */
  changesSince(mark: object | undefined): EntryChanges {
    const keys = mark === this.#changed ? this.#changed : undefined;
    this.#changed = new Set();
    return { keys, mark: this.#changed };
  }

  /** `isFair`: allow for reserves and evict from the largest consumer, as all members do from cluster version 0.4. */
  put(entry: KeyedEntry, isFair = false): void {
    const { entries, bytes = Number.POSITIVE_INFINITY } = spaceLimitsAt(isFair)[this.#space];
    if (isDocumentSpace(this.#space) && !this.#fits(entry, entries, bytes)) return;
    this.delete(entry.key);
    while (this.size >= entries || this.#bytes + sizeOf(entry) > bytes) {
      const evicted =
        isFair && this.#space in consumerFields ? this.#oldestOfLargest() : this.#nextToEvict()?.key;
      if (evicted === undefined) break;
      this.delete(evicted);
    }
    this.#entries.set(entry.key, entry);
    this.#bytes += sizeOf(entry);
    this.#hold(entry);
    this.#noteChange(entry.key);
  }

  #fits(entry: KeyedEntry, entries: number, bytes: number): boolean {
    const replaced = this.get(entry.key);
    const growth = sizeOf(entry) - (replaced === undefined ? 0 : sizeOf(replaced));
    return (replaced !== undefined || this.size < entries) && this.#bytes + growth <= bytes;
  }

  #oldestOfLargest(): string | undefined {
    if (this.#consumers === undefined) {
      this.#consumers = new FairPool();
      for (const entry of this.values()) this.#hold(entry);
    }
    return this.#consumers.nextToEvict();
  }

  /** An entry's weight is the larger of its shares of the entry limit and the byte limit. */
  #hold(entry: KeyedEntry): void {
    const { entries, bytes } = this.#limits;
    const weight = bytes === undefined ? 1 : Math.max(sizeOf(entry), Math.floor(bytes / entries));
    this.#consumers?.set(entry.key, consumerOfEntry(this.#space, entry), weight);
  }

  #noteChange(key: string): void {
    if ((this.#changed?.add(key).size ?? 0) > this.#limits.entries) this.#changed = undefined;
  }

  /** The entry written longest ago. A space without a size limit evicts the entry that expires first. */
  #nextToEvict(): KeyedEntry | undefined {
    if (this.#limits.bytes !== undefined) return this.values().next().value;
    let first: KeyedEntry | undefined;
    for (const each of this.values()) {
      if (first === undefined || each.expiresAtMs < first.expiresAtMs) first = each;
    }
    return first;
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#bytes -= sizeOf(entry);
    this.#consumers?.delete(key);
    this.#noteChange(key);
  }

  clear(): void {
    this.#entries.clear();
    this.#consumers = undefined;
    this.#changed = undefined;
    this.#bytes = 0;
  }
}
