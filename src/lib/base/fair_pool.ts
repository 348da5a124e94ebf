/**
 * Tracks each consumer's share of a bounded resource, so that the largest consumer is refused or evicted
 * first. A consumer is a user or tenant, or '' if there is none. Pure. See docs/design/runtime.md.
 */

export interface PoolLimits {
  /** Up to this total, everyone is admitted. */
  readonly limit: number;
  /** Room beyond the limit for the smaller consumers; at most the limit, and by default a quarter of it. */
  readonly reserve?: number;
  /** A total that must never be exceeded, not even by the reserve. */
  readonly ceiling?: number;
}

interface Holding<K> {
  readonly consumer: string;
  /** Oldest first. */
  readonly items: Map<K, { readonly size: number; readonly serial: number }>;
  size: number;
}

export class FairPool<K> {
  readonly #byConsumer = new Map<string, Holding<K>>();
  readonly #byKey = new Map<K, Holding<K>>();
  #used = 0;
  #serial = 0;

  get used(): number {
    return this.#used;
  }

  keys(): Iterable<K> {
    return this.#byKey.keys();
  }

  sizeOf(key: K): number {
    return this.#byKey.get(key)?.items.get(key)?.size ?? 0;
  }

  /**
   * Whether the item may be added, or grow to this size. Beyond the limit, a consumer's total may not exceed
   * the unused part of the reserve, so each leaves room for the next. The first half of the reserve is also
   * open to all but the largest consumer.
   */
  admits(limits: PoolLimits, key: K, consumer: string, size = 1): boolean {
    const { ceiling = Number.POSITIVE_INFINITY } = limits;
    const limit = Math.min(limits.limit, ceiling);
    const growth = size - this.sizeOf(key);
    if (growth <= 0 || this.#used + growth <= limit) return true;
    const reserve = Math.min(limits.reserve ?? Math.ceil(limit / 4), ceiling - limit);
    const holding = this.#byConsumer.get(consumer);
    const held = (holding?.size ?? 0) - (holding?.items.get(key)?.size ?? 0) + size;
    if (held <= Math.min(reserve, limit + reserve - this.#used)) return true;
    return (
      this.#used + growth <= limit + reserve / 2 &&
      [...this.#byConsumer.values()].some((other) => other.size > held)
    );
  }

  /** Sets the item if it is admitted, and returns whether it was. */
  take(limits: PoolLimits, key: K, consumer: string, size = 1): boolean {
    const isAdmitted = this.admits(limits, key, consumer, size);
    if (isAdmitted) this.set(key, consumer, size);
    return isAdmitted;
  }

  /** Adds or replaces an item, as its consumer's newest. Sizes are whole numbers. */
  set(key: K, consumer: string, size = 1): void {
    this.delete(key);
    const holding = this.#byConsumer.get(consumer) ?? { consumer, items: new Map(), size: 0 };
    holding.items.set(key, { size, serial: this.#serial++ });
    holding.size += size;
    this.#used += size;
    this.#byConsumer.set(consumer, holding);
    this.#byKey.set(key, holding);
  }

  delete(key: K): void {
    const holding = this.#byKey.get(key);
    if (holding === undefined) return;
    const size = this.sizeOf(key);
    holding.size -= size;
    this.#used -= size;
    holding.items.delete(key);
    this.#byKey.delete(key);
    if (holding.items.size === 0) this.#byConsumer.delete(holding.consumer);
  }

  /**
   * The oldest item of the largest consumer, or of all that are equally large. The Raft state machine evicts by this, so the
   * order must not change without a cluster version.
   */
  nextToEvict(): K | undefined {
    let largest: Holding<K> | undefined;
    const oldest = ({ items }: Holding<K>): number => items.values().next().value?.serial ?? 0;
    for (const holding of this.#byConsumer.values()) {
      if (largest === undefined || (holding.size - largest.size || oldest(largest) - oldest(holding)) > 0)
        largest = holding;
    }
    return largest?.items.keys().next().value;
  }

  /** Removes items until the total is within the limit, and returns them. */
  evictTo(limit: number): K[] {
    const evicted: K[] = [];
    while (this.#used > limit) {
      const key = this.nextToEvict() as K;
      this.delete(key);
      evicted.push(key);
    }
    return evicted;
  }
}
