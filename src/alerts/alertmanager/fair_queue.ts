/** A queue of nested lanes. At each level the lanes take turns, and the innermost ones are first in, first out. */
export class FairQueue<T> {
  /** None is empty. The next to be served comes first. */
  readonly #lanes = new Map<string, FairQueue<T>>();
  readonly #items = new Set<T>();

  get isEmpty(): boolean {
    return this.#lanes.size === 0 && this.#items.size === 0;
  }

  /** The path names the item's lane at each level. */
  add(item: T, [name, ...inner]: readonly string[]): void {
    if (name === undefined) {
      this.#items.add(item);
      return;
    }
    const lane = this.#lanes.get(name) ?? new FairQueue<T>();
    this.#lanes.set(name, lane);
    lane.add(item, inner);
  }

  take(): T | undefined {
    const [next] = this.#lanes;
    if (next === undefined) {
      const [item] = this.#items;
      if (item !== undefined) this.#items.delete(item);
      return item;
    }
    const [name, lane] = next;
    const item = lane.take();
    this.#lanes.delete(name);
    if (!lane.isEmpty) this.#lanes.set(name, lane);
    return item;
  }
}
