import type { Entry } from '../engine.ts';

type Rows = AsyncIterable<readonly Entry[]>;

/** Merges two sorted streams. Of two equal keys, that of `first` is kept. */
export async function* mergedRows(first: Rows, second: Rows): AsyncGenerator<readonly Entry[]> {
  const iterator = first[Symbol.asyncIterator]();
  try {
    let next = await iterator.next();
    let at = 0;
    for await (const rows of second) {
      let merged: Entry[] = [];
      let taken = 0;
      while (next.done !== true && taken < rows.length) {
        const [a, b] = [next.value[at], rows[taken] as Entry];
        if (a === undefined) {
          if (merged.length > 0) yield merged;
          [merged, at, next] = [[], 0, await iterator.next()];
          continue;
        }
        const order = Buffer.compare(a[0], b[0]);
        merged.push(order <= 0 ? a : b);
        if (order <= 0) at++;
        if (order >= 0) taken++;
      }
      yield merged.concat(rows.slice(taken));
    }
    for (; next.done !== true; [at, next] = [0, await iterator.next()]) yield next.value.slice(at);
  } finally {
    await iterator.return?.();
  }
}
