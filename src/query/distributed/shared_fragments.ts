/** Computes a subexpression once if it occurs several times, as in `sum(x) / (sum(x) + sum(y))`. */
import { decodePartial, encodePartial, type Fragment, type PartialAggregate } from '../promql/index.ts';

/** Inside a subquery the same text has other steps. */
const keyOf = ({ text, startMs, endMs, stepMs, histogramUse }: Fragment): string =>
  `${startMs} ${endMs} ${stepMs} ${histogramUse} ${text}`;

export class SharedFragments {
  /** The results of repeated fragments, encoded because finishing a result consumes it. */
  readonly #shared = new Map<string, Promise<Uint8Array> | undefined>();

  constructor(fragments: readonly Fragment[]) {
    const keys = fragments.length > 1 ? fragments.map(keyOf) : [];
    for (const [i, key] of keys.entries()) if (keys.indexOf(key) < i) this.#shared.set(key, undefined);
  }

  /** What `compute` gives for the fragment: the caller's own. Rejects as that does. */
  get(fragment: Fragment, compute: () => Promise<PartialAggregate>): Promise<PartialAggregate> {
    const key = this.#shared.size === 0 ? '' : keyOf(fragment);
    if (!this.#shared.has(key)) return compute();
    const computing = this.#shared.get(key) ?? compute().then(encodePartial);
    this.#shared.set(key, computing);
    return computing.then((bytes) => decodePartial(bytes));
  }
}
