/** The keyed entries of one space, bounded by count and size. The entries written longest ago are evicted first. */
import type { EntrySpace, KeyedEntry } from './commands.ts';

const mebibyte = 1024 * 1024;

/**
 * Eviction is part of the replicated state machine, so a released limit never changes. All spaces together must fit
 * into a snapshot message of 64 MiB.
 */
export const spaceLimits: Readonly<Record<EntrySpace, { entries: number; bytes?: number }>> = {
  notification: { entries: 50_000 },
  silence: { entries: 50_000 },
  deletion: { entries: 50_000 },
  feature: { entries: 1_000, bytes: mebibyte },
  alert: { entries: 200_000, bytes: 20 * mebibyte },
  rule: { entries: 200_000, bytes: 16 * mebibyte },
  history: { entries: 10_000, bytes: 6 * mebibyte },
  // Never evicted: the leader refuses a push that would exceed these.
  push: { entries: 30_000, bytes: 12 * mebibyte },
  pushState: { entries: 100, bytes: 65_536 },
  policy: { entries: 10_000, bytes: mebibyte },
  session: { entries: 5_000, bytes: mebibyte },
  audit: { entries: 10_000, bytes: 2 * mebibyte },
};

const sizeOf = ({ key, payload }: KeyedEntry): number => key.length + payload.length;

export class BoundedSpace {
  readonly #limits: (typeof spaceLimits)[EntrySpace];
  readonly #entries = new Map<string, KeyedEntry>();
  #bytes = 0;

  constructor(space: EntrySpace) {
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

  put(entry: KeyedEntry): void {
    const { entries, bytes = Number.POSITIVE_INFINITY } = this.#limits;
    this.delete(entry.key);
    while (this.size >= entries || this.#bytes + sizeOf(entry) > bytes) {
      const evicted = this.#nextToEvict();
      if (evicted === undefined) break;
      this.delete(evicted.key);
    }
    this.#entries.set(entry.key, entry);
    this.#bytes += sizeOf(entry);
  }

  /** The spaces of release 0.1.0, which have no size limit, evict the entry that expires first. */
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
  }

  clear(): void {
    this.#entries.clear();
    this.#bytes = 0;
  }
}
