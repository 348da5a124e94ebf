/** Finds the teams that see an alert without testing each: the leader routes all alerts again at every change. */
import {
  compileScope,
  type Labels,
  type Matcher,
  MatchType,
  matchesAll,
  type SeriesScope,
} from '../../../lib/model/index.ts';

interface Entry<T> {
  readonly selector: readonly Matcher[];
  readonly item: T;
}

export class ScopeIndex<T> {
  /** By the name and value of a selector's first equality. Selectors without one are under the empty name and value. */
  readonly #entries = new Map<string, Map<string, Entry<T>[]>>();

  add(scope: SeriesScope, item: T): void {
    for (const selector of compileScope(scope)) {
      const { name = '', value = '' } = selector.find(({ type }) => type === MatchType.Equal) ?? {};
      const byValue = this.#entries.get(name) ?? new Map<string, Entry<T>[]>();
      const entries = byValue.get(value) ?? [];
      entries.push({ selector, item });
      this.#entries.set(name, byValue.set(value, entries));
    }
  }

  /** The items whose scope contains the labels. */
  find(labels: Labels): T[] {
    const found: T[] = [];
    for (const [name, byValue] of this.#entries)
      for (const { selector, item } of byValue.get(name && labels.get(name)) ?? [])
        if (matchesAll(selector, labels) && !found.includes(item)) found.push(item);
    return found;
  }
}
