import { HashIndex } from '../hashing/hash_index.ts';
import type { Labels } from './labels.ts';

/** Distinct label sets in insertion order. Unlike a Set of `Labels.key()`, it builds no strings. */
export class LabelsIndex {
  readonly #index = new HashIndex();
  readonly #keys: Labels[] = [];

  get keys(): readonly Labels[] {
    return this.#keys;
  }

  get size(): number {
    return this.#keys.length;
  }

  /** -1 if absent. */
  indexOf(labels: Labels): number {
    const hash = labels.fingerprint();
    for (let at = this.#index.first(hash); at >= 0; at = this.#index.next(hash))
      if (labels.equals(this.#keys[at] as Labels)) return at;
    return -1;
  }

  /** The index of the label set. That of a new one is the former size. */
  add(labels: Labels): number {
    const at = this.indexOf(labels);
    if (at >= 0) return at;
    this.#index.push(labels.fingerprint());
    return this.#keys.push(labels) - 1;
  }
}

/** A map with label sets as keys, in insertion order. */
export class LabelsMap<V> {
  readonly #index = new LabelsIndex();
  readonly #values: V[] = [];

  get size(): number {
    return this.#values.length;
  }

  keys(): readonly Labels[] {
    return this.#index.keys;
  }

  values(): readonly V[] {
    return this.#values;
  }

  get(labels: Labels): V | undefined {
    const at = this.#index.indexOf(labels);
    return at < 0 ? undefined : this.#values[at];
  }

  set(labels: Labels, value: V): void {
    this.#values[this.#index.add(labels)] = value;
  }
}
