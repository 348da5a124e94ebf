import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Problems, Registry, seededRandom, silentLogger } from '../index.ts';
import { VirtualClock } from '../testing/virtual_clock.ts';
import { DelayWindow } from './capacity.ts';
import { Entrance, type EntranceOptions, type Ticket } from './entrance.ts';
import { overloadReporter } from './overload_report.ts';

function world(options: Partial<EntranceOptions> = {}) {
  const [clock, registry] = [new VirtualClock(), new Registry()];
  const observer = overloadReporter('writes', { clock, registry, log: silentLogger });
  const entrance = new Entrance({ clock, capacity: { size: 1_000 }, observer, ...options });
  const inside: { source: string; cost: number; ticket: Ticket }[] = [];
  const errors: string[] = [];
  const offer = (source: string, cost: number, count = 1, signal?: AbortSignal) => {
    for (let i = 0; i < count; i++)
      entrance.enter({ source, cost }, 8_000, signal).then(
        (ticket) => inside.push({ source, cost, ticket }),
        (error) => errors.push(error.reason ?? error),
      );
    return turn();
  };
  const finishOldest = async () => {
    const oldest = inside.shift();
    assert.ok(oldest);
    oldest.ticket.leave();
    await turn();
    return oldest;
  };
  const problems = () =>
    Problems.of(registry)
      .list()
      .map(({ message }) => message);
  return { clock, registry, entrance, inside, errors, offer, finishOldest, problems };
}

test('sources share by cost, not by their number of requests', async () => {
  const { offer, finishOldest } = world();
  await offer('large', 400, 200);
  await offer('many', 100, 1_000);
  const served = { large: 0, many: 0 };
  for (let i = 0; i < 300; i++) {
    const { source, cost } = await finishOldest();
    served[source as 'large'] += cost;
  }
  assert.ok(Math.abs(served.large - served.many) <= 1_200, JSON.stringify(served));
});

test('small work passes the large work of its own source, and does not starve it', async () => {
  const { offer, inside, finishOldest } = world();
  await offer('a', 500, 2);
  await offer('a', 5_000);
  await offer('a', 50, 1_000);
  assert.deepEqual(
    inside.map(({ cost }) => cost),
    [500, 500, 50],
  );
  let before = 0;
  while ((await finishOldest()).cost !== 5_000) before++;
  assert.ok(before < 150, `${before} came first`);
});

test('work that is late, beyond the queue or abandoned never starts', async () => {
  const { offer, clock, errors, inside, finishOldest } = world({ waitingMax: 2 });
  const gone = new AbortController();
  await offer('a', 700, 2);
  await offer('a', 700, 2, gone.signal);
  gone.abort('gone');
  clock.advance(8_000);
  await finishOldest();
  assert.deepEqual([errors, inside, clock.pending], [['full', 'gone', 'late'], [], 0]);
});

test('stalled work stops keeping other work out', async () => {
  const { offer, clock, inside } = world({ stalledMs: () => 2_000 });
  await offer('a', 700, 3);
  clock.advance(2_000);
  await turn();
  assert.equal(inside.length, 2);
});

test('the window follows the delay, within its limits', () => {
  const window = new DelayWindow({ targetMs: 100, min: 10, max: 1_000 });
  const settle = (msPerCost: number, isNeeded = true) => {
    for (let i = 0; i < 20_000; i++) window.observe(1, window.size * msPerCost, isNeeded);
    return Math.round(window.size);
  };
  assert.deepEqual(
    [settle(0, false), settle(0.5), settle(2), settle(0), settle(100)],
    [10, 200, 50, 1_000, 10],
  );
});

test('a lasting delay is reported with its largest source, and a burst is not', async () => {
  const { offer, clock, problems, registry, inside, finishOldest } = world();
  await offer('quiet', 10);
  await offer('busy', 700, 2);
  clock.advance(2_000);
  assert.deepEqual(problems(), []);
  clock.advance(3_000);
  assert.match(String(problems()), /overloaded, and writes are delayed\. .* sender busy$/);
  assert.match(await registry.metrics(), /^torchring_overload_info{work="writes",source="sender busy"} 1$/m);
  while (inside.length > 0) await finishOldest();
  clock.advance(5_001);
  assert.deepEqual(problems(), []);
});

test('in any order of events the capacity is kept, no work is forgotten, and nothing is left behind', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const random = seededRandom(seed);
    const { offer, clock, entrance, inside, errors, finishOldest } = world({ entriesMax: seed % 2 ? 8 : 0 });
    let finished = 0;
    for (let offered = 0; offered < 200; offered++) {
      await offer(`s${random.below(4)}`, 2 ** random.below(12));
      inside[random.below(8)]?.ticket.grow(random.below(2_000));
      assert.ok(entrance.used <= 1_500 && entrance.inside > 0, `seed ${seed}`);
      if (random.below(3) > 0 && (await finishOldest())) finished++;
      clock.advance(random.below(500));
    }
    for (await turn(); inside.length > 0; finished++) await finishOldest();
    assert.deepEqual(
      [finished + errors.length, entrance.used, entrance.waiting, clock.pending],
      [200, 0, 0, 0],
    );
  }
});

test('late work shrinks the window to a sixteenth of its minimum, until work is in time again', () => {
  const window = new DelayWindow({ targetMs: 100, min: 160, max: 1_000, lateMs: 2_000 });
  const settle = (insideMs: number) => {
    for (let i = 0; i < 5_000; i++) window.observe(1, insideMs, true);
    return window.size;
  };
  assert.deepEqual([1_000, 5_000, 1_000].map(settle), [160, 10, 160]);
});

test('such a window starts at a sixteenth, and a pause does not widen it', () => {
  const window = new DelayWindow({ targetMs: 100, min: 160, max: 1_000, lateMs: 2_000 });
  window.rest();
  assert.equal(window.size, 10);
  for (let i = 0; i < 20; i++) window.observe(100, 10, false);
  window.rest();
  assert.equal(window.size, 160);
});
