import assert from 'node:assert/strict';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { test } from 'node:test';
import type { Clock } from './clock.ts';
import { keepHeapSmall } from './memory.ts';

test('garbage is collected incrementally, without stopping the thread', async () => {
  let look: () => void = () => undefined;
  const clock: Clock = {
    nowMs: () => 0,
    monotonicMs: () => 0,
    after: (_, run) => {
      look = run;
      return { cancel: () => undefined };
    },
  };
  const collected = Promise.withResolvers<number>();
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind, flags } = (entry as unknown as { readonly detail: Collection }).detail;
      // V8's own collections have other flags.
      const isPrompted = (flags & constants.NODE_PERFORMANCE_GC_FLAGS_ALL_EXTERNAL_MEMORY) !== 0;
      if (kind === constants.NODE_PERFORMANCE_GC_MAJOR && isPrompted) collected.resolve(flags);
    }
  });
  const stop = keepHeapSmall(clock);
  const garbage = Array.from({ length: 2_000_000 }, (_, i) => i / 3);
  observer.observe({ entryTypes: ['gc'] });
  look();
  const isForced = (await collected.promise) & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED;
  observer.disconnect();
  stop();
  assert.equal(isForced, 0);
  assert.equal(garbage.length, 2_000_000);
});

interface Collection {
  readonly kind: number;
  readonly flags: number;
}
