import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { Sample } from './sample.ts';
import { SenderChoice, type TargetChoice } from './sender_choice.ts';

const intervalMs = 15_000;
const sample = (seconds: number, value: number | 'stale'): Sample => ({
  timeMs: Math.round(seconds * 1000),
  value: value === 'stale' ? Number.NaN : value,
  isStale: value === 'stale',
  histogram: null,
  startMs: 0,
});

function series({ isUp = false, target = { sender: '' } as TargetChoice } = {}) {
  const stored = new Map<number, Sample>();
  const newChoice = () => new SenderChoice(isUp, (senders) => (senders.length > 1 ? target : { sender: '' }));
  let choice = newChoice();
  const samples = () => [...stored.values()].sort((a, b) => a.timeMs - b.timeMs);
  return {
    samples,
    sender: () => choice.activeSender,
    text: () =>
      samples()
        .map((one) => `${one.timeMs / 1000}:${one.isStale ? 'stale' : one.value}`)
        .join(' '),
    offer(sender: string, seconds: number, value: number | 'stale') {
      const late: [string, Sample][] = [];
      choice.offer(sender, sample(seconds, value), (kind, one, from) => {
        if (kind === 'next') assert.ok(one.timeMs > (samples().at(-1)?.timeMs ?? -1));
        if (kind === 'next') stored.set(one.timeMs, { ...one });
        else if (kind === 'late') late.push([from, { ...one }]);
      });
      for (const [from, one] of late)
        if (choice.judgeLate(from, one, samples()) === 'fill') stored.set(one.timeMs, one);
    },
    changeOwner() {
      choice = newChoice();
      choice.resume(samples());
    },
  };
}

/** Offers a script such as `a0:1 b5:stale`. */
function play(script: string, options = {}) {
  const one = series(options);
  for (const [, sender = '', seconds, value] of script.matchAll(/(\w)(\d+):(\w+)/g))
    one.offer(sender, Number(seconds), value === 'stale' ? value : Number(value));
  return one;
}

test('one sender is stored while it keeps up, and the standby continues where it stopped', () => {
  assert.equal(play('a0:0 b5:5 a15:15 b20:20 a30:30 b35:35').text(), '0:0 15:15 30:30');
  assert.equal(play('a0:0 b5:5 a15:15 b20:20 b35:35 a45:45 b50:50').text(), '0:0 15:15 20:20 35:35 50:50');
});

test("one sender's staleness marker or failed scrape does not end what the other still scrapes", () => {
  assert.equal(play('a0:0 b5:5 a15:stale b20:20 b35:35').text(), '0:0 5:5 20:20 35:35');
  assert.equal(play('a0:0 b5:5 a15:stale b20:stale').text(), '0:0 5:5 20:stale');
  assert.equal(play('a0:0 b5:5 a15:15 b20:stale a30:stale').text(), '0:0 15:15 30:stale');
  const up = { isUp: true };
  assert.equal(play('a0:1 b5:1 a15:0 b20:1 a30:0 a45:0 b35:1', up).text(), '0:1 5:1 20:1 35:1');
  assert.equal(play('a0:1 b5:1 a15:0 b20:0 a30:0 b35:0', up).text(), '0:1 5:1 20:0 35:0');
  assert.equal(play('a0:1 b5:1 a15:1 a30:1 a45:1 a60:0', up).text(), '0:1 15:1 30:1 45:1 60:0');
});

test('while the interval is unknown, the standby takes over with its second sample', () => {
  assert.equal(play('a0:0 b40:40').text(), '0:0');
  assert.equal(play('a0:0 b40:40 b55:55').text(), '0:0 40:40 55:55');
});

test('a real counter reset at a switch is kept', () => {
  assert.equal(play('a0:100 b5:105 a15:115 b20:2 b35:17').text(), '0:100 15:115 20:2 35:17');
});

test('a backlog fills the gap that the sender in use left', () => {
  const { text } = play('a0:0 b5:5 a15:15 a75:75 a90:90 b20:20 b35:35 b50:50 b65:65 b80:80');
  assert.equal(text(), '0:0 15:15 35:35 50:50 65:65 75:75 90:90');
});

test('a value from before a reset does not follow it when the clock of the standby is ahead', () => {
  const { text } = play('a0:1000 b2:998 a15:1015 b17:1013 a30:1 b32:1028 b47:14 b62:29');
  assert.equal(text(), '0:1000 15:1015 30:1 47:14 62:29');
  assert.equal(play('a0:1000 b2:998 a15:5 b17:3 b32:18').text(), '0:1000 15:5 32:18');
});

test('a sample that no stored one covers is stored at once', () => {
  assert.equal(play('a0:0 a15:15 b200:200').text(), '0:0 15:15 200:200');
  assert.equal(play('a0:1 a15:1 b30:0 b45:0 b60:1', { isUp: true }).text(), '0:1 15:1 30:0 45:0 60:1');
});

test('a backlog keeps the resets and the staleness markers inside a gap', () => {
  const { text } = play('a0:10 a15:25 a200:90 b30:40 b45:2 b60:stale');
  assert.equal(text(), '0:10 15:25 30:40 45:2 60:stale 200:90');
});

test("a backlog's staleness marker is dropped if the other sender continues the series soon after", () => {
  assert.equal(
    play('a0:0 a15:15 b20:20 a75:75 b35:35 b50:50 b65:stale').text(),
    '0:0 15:15 35:35 50:50 75:75',
  );
});

test('property: the stored series covers every sample, in any order of the two backlogs', async () => {
  const world = fc.record({
    interval: fc.constantFrom(1, 15, 60, 240),
    offset: fc.nat(99),
    turns: fc.array(
      fc.record({
        sender: fc.nat(1),
        skipped: fc.nat(12),
        sent: fc.integer({ min: 2, max: 9 }),
        moves: fc.boolean(),
      }),
      { minLength: 12, maxLength: 20 },
    ),
  });
  await fc.assert(
    fc.property(world, ({ interval, offset, turns }) => {
      const one = series();
      const steps = [0, offset / 100];
      const times: number[] = [];
      for (const { sender, skipped, sent, moves } of turns) {
        if (moves) one.changeOwner();
        const first = (steps[sender] ?? 0) + skipped;
        steps[sender] = first + sent;
        for (let i = 0; i < sent; i++) {
          const seconds = (first + i) * interval;
          times.push(seconds);
          one.offer(`s${sender}`, seconds, seconds);
        }
      }
      const stored = one.samples().map(({ timeMs }) => timeMs / 1000);
      const reach = Math.max(1.5 * interval, 7) + 0.001;
      assert.deepEqual(
        times.filter((time) => !stored.some((near) => Math.abs(near - time) <= reach)),
        [],
      );
    }),
    { seed: 48, numRuns: 500 },
  );
});

test('the series of a target follow one sender, whichever they saw first', () => {
  const target = { sender: '' };
  const [first, second] = [
    play('a0:0 b5:5 a15:15 b20:20', { target }),
    play('b5:5 a0:0 a15:15 b20:20', { target }),
  ];
  assert.deepEqual([first.sender(), second.sender()], ['a', 'a']);
});

test('property: a counter has no gap and no reset, whatever happens to one sender or to the owner', async () => {
  const steps = 40;
  const outage = fc.record({
    from: fc.integer({ min: 3, max: 30 }),
    length: fc.nat(6),
    kind: fc.constantFrom('down', 'backlog', 'unreachable'),
    sender: fc.nat(1),
  });
  const world = fc.record({
    outage,
    offset: fc.integer({ min: 0, max: 149 }),
    skew: fc.integer({ min: -20, max: 20 }),
    ownerChangeAt: fc.integer({ min: 8, max: 80 }),
    delays: fc.array(fc.nat(50), { minLength: 80, maxLength: 80 }),
  });
  await fc.assert(
    fc.property(
      world,
      ({ outage: { from, length, kind, sender: hurt }, offset, skew, ownerChangeAt, delays }) => {
        const events = [0, 1].flatMap((sender) =>
          Array.from({ length: steps }, (_, step) => step).flatMap((step) => {
            const readAt = 10 + step * 15 + (sender * offset) / 10;
            const isHurt = sender === hurt && step >= from && step < from + length;
            if (isHurt && (kind === 'down' || (kind === 'unreachable' && step > from))) return [];
            const arrivesAt =
              isHurt && kind === 'backlog'
                ? 10 + (from + length) * 15 - 1
                : readAt + (delays[step * 2 + sender] ?? 0) / 10;
            const value = isHurt && kind === 'unreachable' ? ('stale' as const) : readAt;
            return [{ sender: 'ab'[sender] ?? '', seconds: readAt + (sender * skew) / 10, value, arrivesAt }];
          }),
        );
        const one = series();
        for (const [at, { sender, seconds, value }] of events
          .sort((a, b) => a.arrivesAt - b.arrivesAt)
          .entries()) {
          if (at === ownerChangeAt) one.changeOwner();
          one.offer(sender, seconds, value);
        }
        const stored = one.samples();
        assert.ok(
          stored.length <= steps + 4 && (stored.at(-1)?.timeMs ?? 0) > (steps - 1) * intervalMs,
          one.text(),
        );
        for (const [at, { timeMs, value }] of stored.slice(1).entries()) {
          const before = stored[at] as Sample;
          assert.ok(value >= before.value, `a reset or an end at ${timeMs}: ${one.text()}`);
          // A change of owner may lose the standby's held samples as well.
          const isNearChange =
            Math.abs(timeMs - (events[ownerChangeAt]?.seconds ?? -99) * 1000) < 3 * intervalMs;
          assert.ok(
            timeMs - before.timeMs <= (isNearChange ? 3 : 1.5) * intervalMs,
            `a gap before ${timeMs}: ${one.text()}`,
          );
        }
      },
    ),
    { seed: 38, numRuns: 2_000 },
  );
});

test('property: a reset near a switch is stored once, whichever clock is ahead', async () => {
  const world = fc.record({
    interval: fc.constantFrom(1, 2, 5, 15),
    offset: fc.nat(99),
    skew: fc.integer({ min: -4, max: 4 }),
    resetAt: fc.integer({ min: 150, max: 250 }),
  });
  await fc.assert(
    fc.property(world, ({ interval, offset, skew, resetAt }) => {
      const one = series();
      const valueAt = (step: number): number => step + (step < resetAt / 10 ? 1e6 : -resetAt / 10);
      for (let step = 5; step < 45; step++) {
        if (step <= 20) one.offer('a', step * interval, valueAt(step));
        one.offer('b', (step + offset / 100) * interval + skew, valueAt(step + offset / 100));
      }
      const resets = one.samples().filter(({ value }, at, all) => value < (all[at - 1]?.value ?? 0));
      assert.equal(resets.length, 1, one.text());
    }),
    { seed: 48, numRuns: 500 },
  );
});

test('a zero at a start time is not stored behind newer samples', () => {
  const choice = new SenderChoice(false, () => ({ sender: '' }));
  const zero = (seconds: number): Sample => ({ ...sample(seconds, 0), startMs: seconds * 1000 + 1 });
  const stored: number[] = [];
  for (const one of [zero(5), sample(20, 1), zero(5), zero(10), sample(35, 2)])
    choice.offer('a', one, (_, { timeMs }) => stored.push(timeMs / 1000));
  assert.deepEqual(stored, [5, 20, 35]);
});
