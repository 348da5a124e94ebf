import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from './clock.ts';
import { watchHeap } from './heap_watch.ts';

const megabyte = 1024 * 1024;

test('a heap is collected when garbage gathers, unless it is large', () => {
  let look: (() => void) | undefined;
  const clock: Clock = {
    nowMs: () => 0,
    monotonicMs: () => 0,
    after: (_, run) => {
      look = run;
      return {
        cancel: () => {
          look = undefined;
        },
      };
    },
  };
  let used = 20;
  let live = 20;
  let collections = 0;
  let shrinks = 0;
  /** Megabytes emptied by a collection. */
  let emptied = 2;
  let held = 100;
  const stop = watchHeap({
    clock,
    usedBytes: () => used * megabyte,
    heldBytes: () => held * megabyte,
    beginCollection: () => {
      collections++;
      used = live;
      held -= emptied;
    },
    shrink: () => shrinks++,
    youngBytes: () => 0,
    cpuMs: () => 0,
  });
  const seen = (megabytes: number): number => {
    used = megabytes;
    look?.();
    return collections;
  };
  assert.equal(seen(30), 0);
  assert.equal(seen(40), 1);
  live = 50;
  assert.equal(seen(62), 2);
  assert.equal(seen(60), 2, 'what is in use is no garbage');
  assert.equal(seen(300), 2, 'large heaps are left to V8');
  live = 30;
  assert.equal(seen(32), 2);
  assert.equal(seen(50), 3, 'V8 has collected meanwhile');
  assert.equal(shrinks, 0, 'a few empty pages are used again soon');
  emptied = 10;
  assert.equal(seen(30), 3);
  assert.equal(seen(50), 4);
  assert.equal(seen(30), 4);
  assert.equal(shrinks, 1, 'many are given back');
  live = 80;
  assert.equal(seen(80), 5);
  assert.equal(seen(110), 5, 'a larger heap may gather more garbage');
  assert.equal(seen(125), 6);
  assert.equal(seen(80), 6);
  assert.equal(shrinks, 1, 'and is not shrunk');
  stop();
  assert.equal(look, undefined);
});

test('the young generation is shrunk after an idle minute, and kept while the thread works', () => {
  let [nowMs, look] = [0, (): void => undefined];
  const clock: Clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    after: (_, run) => {
      look = run;
      return { cancel: () => undefined };
    },
  };
  let [young, cpuMs] = [64, 0];
  const stop = watchHeap({
    clock,
    usedBytes: () => 20 * megabyte,
    heldBytes: () => 20 * megabyte,
    beginCollection: () => assert.fail(),
    youngBytes: () => young * megabyte,
    cpuMs: () => cpuMs,
    shrink: () => (young /= 8),
  });
  const afterMinute = (cpuShare: number, burstMs = 0): number => {
    cpuMs += burstMs;
    for (let check = 0; check < 30; check++) {
      cpuMs += cpuShare * 2_000;
      nowMs += 2_000;
      look();
    }
    return young;
  };
  assert.equal(afterMinute(0.1), 64);
  assert.equal(afterMinute(0.01, 500), 64, 'a burst is work');
  assert.equal(afterMinute(0.01), 8);
  assert.equal(afterMinute(0.01), 8, 'a small one is left alone');
  stop();
});
