import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from './clock.ts';
import { Pace } from './pace.ts';

test('other events come in after each slice, however many work, and all have their turns', async () => {
  const order: string[] = [];
  const work = async (name: string): Promise<void> => {
    const pace = new Pace(systemClock, new AbortController().signal);
    for (let slice = 0; slice < 2; slice++) {
      await pace.pause();
      order.push(name);
      setImmediate(() => order.push('.'));
      while (!pace.due);
    }
  };
  await Promise.all(['a', 'b', 'c'].map(work));
  assert.equal(order.join(''), 'a.b.c.a.b.c');
});
