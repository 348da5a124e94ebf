import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { systemClock } from './clock.ts';
import { hurryLongWork, Pace } from './pace.ts';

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

/** The order in which the slices of `slices` each run, when all begin with a pause. */
async function orderOf(works: Record<string, { pace: Pace; slices: number }>): Promise<string> {
  let order = '';
  await Promise.all(
    Object.entries(works).map(async ([name, { pace, slices }]) => {
      for (let slice = 0; slice < slices; slice++) {
        await pace.pause();
        order += name;
      }
    }),
  );
  return order;
}

/** Turns are counted for each clock. */
let clock = systemClock;
beforeEach(() => {
  clock = { ...systemClock };
});

const newPace = (isUrgent = false): Pace => new Pace(clock, new AbortController().signal, isUrgent);

test('work that is hurried goes ahead of urgent work', async () => {
  clock = { ...systemClock, monotonicMs: () => 0 };
  hurryLongWork(clock);
  const order = await orderOf({ a: { pace: newPace(), slices: 3 }, U: { pace: newPace(true), slices: 2 } });
  assert.equal(order, 'aaaUU');
});

test('urgent work goes first, and leaves every fourth turn to the rest', async () => {
  clock = { ...systemClock, monotonicMs: () => 0 };
  const order = await orderOf({
    a: { pace: newPace(), slices: 1 },
    b: { pace: newPace(), slices: 1 },
    U: { pace: newPace(true), slices: 7 },
  });
  assert.equal(order, 'UUUaUUUbU');
});

test('new work overtakes work that has had many slices', async () => {
  const old = newPace();
  await orderOf({ o: { pace: old, slices: 10 } });
  assert.equal(await orderOf({ o: { pace: old, slices: 1 }, n: { pace: newPace(), slices: 2 } }), 'nno');
});

test('new work waits for a turn while other work is waiting, unless it is urgent', async () => {
  const clock = { ...systemClock, monotonicMs: () => 0 };
  const { signal } = new AbortController();
  const first = new Pace(clock, signal);
  assert.equal(first.due, false);
  const paused = first.pause();
  assert.deepEqual([new Pace(clock, signal).due, new Pace(clock, signal, true).due], [true, false]);
  await paused;
});

test('work that begins in one turn of the event loop shares a slice', async () => {
  let nowMs = 0;
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const isNewWorkDue = (): boolean => new Pace(clock, new AbortController().signal).due;
  assert.equal(isNewWorkDue(), false);
  nowMs += 50;
  assert.equal(isNewWorkDue(), true);
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(isNewWorkDue(), false);
});

test('old work rests after urgent work has begun, but not for more than half of the time', async () => {
  let nowMs = 0;
  const after = (delayMs: number, run: () => void) => {
    nowMs += delayMs;
    return systemClock.after(0, run);
  };
  clock = { ...systemClock, monotonicMs: () => nowMs, after };
  const old = newPace();
  await orderOf({ o: { pace: old, slices: 20 } });
  newPace(true);
  await newPace().pause();
  assert.equal(clock.monotonicMs(), 0);
  await old.pause();
  assert.equal(clock.monotonicMs(), 25);

  for (; nowMs < 10_000; nowMs += 5) newPace(true);
  let slices = 0;
  for (; nowMs < 10_200; nowMs += 2, slices++) {
    newPace(true);
    await old.pause();
  }
  assert.ok(slices >= 40 && slices <= 60, `${slices} slices of 2 ms in 200 ms`);
});

test('a scrape gets half of the time beside any number of rules whose slices overrun, and they go on too', async () => {
  let nowMs = 0;
  clock = { ...systemClock, monotonicMs: () => nowMs };
  const endOf = async (pace: Pace, slices: number, sliceMs: number) => {
    for (let slice = 0; slice < slices; slice++) {
      await pace.pause();
      nowMs += sliceMs;
    }
    return nowMs;
  };
  const rules = Array.from({ length: 30 }, () => endOf(newPace(true), 20, 50));
  const endMs = await endOf(Pace.ofIngestion(clock), 1000, 2);
  await Promise.all(rules);
  assert.ok(endMs > 3500 && endMs <= 4000, `2,000 ms of work took ${endMs} ms`);
});

test('a small query does not wait for many slices of scrapes and rules that overrun', async () => {
  let nowMs = 0;
  clock = { ...systemClock, monotonicMs: () => nowMs };
  const endOf = async (pace: Pace, slices: number, sliceMs: number) => {
    for (let slice = 0; slice < slices; slice++) {
      await pace.pause();
      nowMs += sliceMs;
    }
    return nowMs;
  };
  const heavy = [Pace.ofIngestion(clock), newPace(true)].map((pace) => endOf(pace, 100, 50));
  assert.equal(await endOf(newPace(), 6, 2), 62);
  await Promise.all(heavy);
});
