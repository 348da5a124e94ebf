/** Overlaps the requests of a backup or restore, a few at a time so that memory stays bounded. */

const atOnce = 4;

/** Like `items.map(work)`, in order. When it ends, early or by a failure, no call of `work` is still running. */
export async function* mapAhead<T, R>(items: Iterable<T>, work: (item: T) => Promise<R>): AsyncGenerator<R> {
  const running: Promise<R>[] = [];
  try {
    for (const item of items) {
      const result = work(item);
      // It is awaited in its turn.
      result.catch(() => undefined);
      running.push(result);
      if (running.length >= atOnce) yield await (running.shift() as Promise<R>);
    }
    while (running.length > 0) yield await (running.shift() as Promise<R>);
  } finally {
    await Promise.allSettled(running);
  }
}
