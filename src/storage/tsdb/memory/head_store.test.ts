import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../../lib/base/index.ts';
import { Labels, Matcher, MatchType, SymbolTable, setStaleNaN } from '../../../lib/model/index.ts';
import { labelSetsOf } from '../testing/labels_of.ts';
import { type HeadOptions, HeadStore } from './head_store.ts';
import { Verdict } from './verdict.ts';

const one = Float64Array.of(1, 2);

function newHead(options: Partial<HeadOptions> = {}): HeadStore {
  return new HeadStore({
    symbols: new SymbolTable({ symbolsMax: 100_000, bytesMax: 1e8 }),
    hashSeed: 3,
    outOfOrderSamplesMax: 10,
    ...options,
  });
}

function series(n: number): Labels {
  return Labels.fromRecord({ __name__: `m${n % 10}`, n: String(n) });
}

test('a reference lives as long as its series has samples; its slot then serves another series', () => {
  const head = newHead();
  const old = head.ref(1, series(1));
  assert.equal(head.append(old, 100, one, 0), Verdict.ok);
  head.setId(old, 77);
  assert.deepEqual([...head.dropBefore(1, 101)].flat(), [77]);
  assert.equal(head.append(old, 200, one, 0), Verdict.unknown);
  assert.equal(head.labelsOf(old), undefined);
  const next = head.ref(1, series(2));
  assert.notEqual(next, old);
  assert.equal(head.append(old, 200, one, 0), Verdict.unknown);
  assert.equal(head.append(next, 150, one, 0), Verdict.ok);
  assert.equal(head.labelsOf(next)?.get('n'), '2');
  assert.equal(head.append(12345, 50, one, 0), Verdict.unknown);
});

test('references are small positive integers through hundreds of generations', () => {
  const head = newHead();
  const seen = new Set<number>();
  for (let n = 0; n < 512; n++) {
    const ref = head.ref(1, series(n));
    assert.ok(ref >= 0 && ref < 2 ** 31 && !seen.has(ref));
    seen.add(ref);
    atOnce(head.dropShard(1));
  }
});

test('limits of symbols and labels answer -1 and leave nothing after', () => {
  const symbols = new SymbolTable({ symbolsMax: 6, bytesMax: 1e6 });
  const head = newHead({ symbols });
  assert.ok(head.ref(1, series(1)) >= 0);
  const used = symbols.size;
  const wide = Labels.fromRecord({ a: '1', b: '2', c: '3' });
  assert.equal(head.ref(1, wide), -1);
  assert.equal(symbols.size, used);
  assert.ok(head.ref(1, series(11)) >= 0);
  assert.ok(head.ref(2, Labels.empty) >= 0);
  const many = Array.from({ length: 2000 }, (_, k): [string, string] => [`l${k}`, 'v']);
  assert.equal(newHead().ref(1, Labels.fromPairs(many)), -1);
});

test('one shard holds more than a million series', () => {
  const head = newHead();
  for (let n = 0; n < 1_000_100; n++)
    head.ref(1, Labels.fromSortedFlat(['a', `${n % 1000}`, 'b', `${Math.floor(n / 1000)}`]));
  assert.equal(head.stats(1).series, 1_000_100);
});

test('the past of series that have newer samples does not stay aside, so that any amount of it is taken', () => {
  const head = newHead({ outOfOrderSamplesMax: 500 });
  for (let n = 0; n < 20; n++) {
    const ref = head.ref(1, series(n));
    head.append(ref, 1000, one, 0);
    for (let t = 0; t < 480; t++) assert.equal(head.appendOutOfOrder(ref, t, one, 0, 0), Verdict.ok);
  }
  head.endAppends();
  assert.deepEqual(
    head.select(1, [], 0, 1000).map(({ values }) => values.length),
    new Array(20).fill(481),
  );
});

test('samples kept aside are bounded over all shards', () => {
  const head = newHead();
  for (const shard of [1, 2]) head.append(head.ref(shard, series(1)), 1000, one, 0);
  for (let t = 0; t < 10; t++)
    assert.equal(head.appendOutOfOrder(head.ref(t % 2 === 0 ? 1 : 2, series(1)), t, one, 0, 0), Verdict.ok);
  assert.equal(head.appendOutOfOrder(head.ref(1, series(1)), 500, one, 0, 0), Verdict.limited);
  assert.equal(head.appendOutOfOrder(head.ref(1, series(1)), 0, one, 0, 0), Verdict.duplicate);
  assert.equal(head.appendOutOfOrder(head.ref(1, series(1)), 0, one, 1, 0), Verdict.conflict);
  head.restore(() => assert.equal(head.appendOutOfOrder(head.ref(1, series(1)), 499, one, 0, 0), Verdict.ok));
  for (const _ of head.dropBefore(1, 500));
  assert.equal(head.stats(1).samples, 1);
  assert.equal(head.appendOutOfOrder(head.ref(2, series(1)), 500, one, 0, 0), Verdict.ok);
});

test('a block goes on while series come and go', () => {
  const head = newHead();
  for (let n = 0; n < 5; n++) head.append(head.ref(1, series(n)), 100, one, 0);
  const seen: string[] = [];
  const cut = head.cut(1, 150);
  for (const part of head.block(cut, 0, 7_200_000, 0)) {
    seen.push(part?.labels.get('n') ?? 'pause');
    if (seen.length > 1) continue;
    atOnce(head.dropShard(1));
    for (let n = 3; n < 12; n++) head.append(head.ref(1, series(n)), 200, one, 0);
  }
  assert.deepEqual(seen, ['0']);
});

test('thousands of series over many shards are found by label, and memory follows what is held', () => {
  const head = newHead();
  const shards = 16;
  const count = 20_000;
  const noise = Float64Array.from({ length: 40 }, (_, k) => Math.sin(k) * 1e6);
  for (let n = 0; n < count; n++) {
    const ref = head.ref(n % shards, series(n));
    for (let t = 0; t < noise.length; t++) head.append(ref, t * 15_000, noise, t);
  }
  const byName = [Matcher.create(MatchType.Equal, '__name__', 'm3')];
  let found = 0;
  for (let shard = 0; shard < shards; shard++) found += labelSetsOf(head, shard, byName, 0, 1e9).length;
  assert.equal(found, count / 10);
  const byNumber = [Matcher.create(MatchType.Regexp, 'n', '1234.')];
  assert.deepEqual(
    labelSetsOf(head, 12_345 % shards, byNumber, 0, 1e9).map((labels) => labels.get('n')),
    ['12345'],
  );
  const { chunksHeld } = head.memory();
  for (let shard = 0; shard < shards; shard++) for (const _ of head.dropBefore(shard, 1e9));
  assert.ok(head.memory().chunksHeld < chunksHeld / 3, 'slabs are given back');
  assert.equal(head.memory().chunksLive, 0);
  for (let n = 0; n < 100; n++) assert.equal(head.find(n % shards, series(n)), -1);
});

/** A head that takes rows, or each sample by itself. */
class RowTaker {
  readonly head = newHead();
  readonly #refs: Int32Array;
  readonly #takesRows: boolean;

  constructor(takesRows: boolean) {
    this.#takesRows = takesRows;
    // The last one is of another shard, and the one before has no number in the WAL.
    this.#refs = Int32Array.from({ length: 8 }, (_, n) => this.head.ref(n === 7 ? 2 : 1, series(n)));
    for (const [n, ref] of this.#refs.entries()) if (n !== 6) this.head.setId(ref, n + 1);
  }

  /** Verdicts, or WAL numbers of what went in a row. */
  take(timeMs: number, picks: readonly number[], epoch: number): (string | number)[] {
    const { head } = this;
    head.setEpoch(epoch);
    const places = Uint32Array.from(picks);
    const times = new Float64Array(picks.length).fill(timeMs);
    const values = Float64Array.from(picks, (pick, i) => pick + i);
    const row = { refs: this.#refs, series: places, times, values };
    const ids = new Uint32Array(picks.length);
    const taken: (string | number)[] = [];
    for (let i = 0; i < picks.length; i++) {
      const next = this.#takesRows ? head.appendRow(1, row, i, ids, i) : i;
      for (; i < next; i++) taken.push(`${Verdict.ok} ${ids[i]}`);
      if (i === picks.length) break;
      const ref = this.#refs[picks[i] as number] as number;
      taken.push(`${head.appendAt(ref, times, values, i)} ${head.idOf(ref)}`);
    }
    return taken;
  }

  state(): unknown[] {
    const { head } = this;
    return [1, 2].map((shard) => [
      head.stats(shard),
      head.minTimeMs(shard),
      head.maxTimeMs(shard),
      head
        .select(shard, [], 0, 1e6)
        .map(({ labels, timestamps, values }) => [labels.toString(), [...timestamps], [...values]]),
    ]);
  }
}

test('series that came at once are not compressed at once: each scrape has its share', () => {
  const head = newHead();
  // One series on each of the default 32 shards, so a tail of 16 samples is full for two of them at each scrape.
  const refs = Array.from({ length: 32 }, (_, shard) => head.ref(shard, series(shard)));
  const compressed = (): number => head.memory().chunksLive - head.memory().tails;
  const compressedByScrape = Array.from(
    { length: 49 },
    (_, scrape) =>
      refs.filter((ref) => {
        const before = compressed();
        assert.equal(
          head.append(ref, scrape * 15_000, Float64Array.of(Math.sqrt(scrape + ref + 2)), 0),
          Verdict.ok,
        );
        return compressed() !== before;
      }).length,
  );
  assert.deepEqual(compressedByScrape, [0, ...Array(48).fill(2)]);
});

test("a target's series share their times, and its constants need no buffer, also through an outage", () => {
  const head = newHead();
  const refs = Array.from({ length: 1_000 }, (_, i) => head.ref(0, series(i)));
  const values = new Float64Array(refs.length);
  let scrapes = 0;
  const scrape = (): void => {
    const timeMs = 15_000 * scrapes + (scrapes++ % 3);
    for (const [i, ref] of refs.entries()) assert.equal(head.append(ref, timeMs, values, i), Verdict.ok);
  };
  const fill = (): void => {
    for (const i of refs.keys()) values[i] = i < 100 ? i + scrapes : i;
  };
  for (let outage = 0; outage < 2; outage++) {
    for (let k = 0; k < 50; k++) {
      fill();
      scrape();
    }
    assert.equal(head.memory().tails, 100 * 120 + 72 * (1 + outage));
    if (outage === 0) assert.ok(head.memory().chunksLive < 900 * 48 + 100 * 300);
    for (const i of refs.keys()) setStaleNaN(values, i);
    scrape();
    assert.ok(head.memory().tails <= 100 * 120 + 2 * 72);
  }
});

test('series stay in rows after a change of epoch, and each sample keeps its own', () => {
  const head = newHead();
  const refs = Int32Array.of(head.ref(1, series(0)));
  head.setId(refs[0] as number, 1);
  for (const [timeMs, epoch] of [1, 2, 2, 5].entries()) {
    head.setEpoch(epoch);
    const row = {
      refs,
      series: Uint32Array.of(0),
      times: Float64Array.of(timeMs),
      values: Float64Array.of(7),
    };
    assert.equal(head.appendRow(1, row, 0, new Uint32Array(1), 0), 1);
  }
  assert.deepEqual(
    Array.from(head.snapshots.loose([...refs]), ({ epoch, count }) => `${count} in ${epoch}`),
    ['1 in 1', '2 in 2', '1 in 5'],
  );
});

test('a row of samples is judged as each of them would be', async () => {
  const step = fc.record({
    timeMs: fc.integer({ min: 0, max: 60 }),
    picks: fc.array(fc.nat(7), { minLength: 1, maxLength: 12 }),
    epoch: fc.nat(1),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const [rows, single] = [new RowTaker(true), new RowTaker(false)];
      for (const { timeMs, picks, epoch } of steps) {
        assert.deepEqual(rows.take(timeMs, picks, epoch), single.take(timeMs, picks, epoch));
        assert.deepEqual(rows.state(), single.state());
      }
    }),
  );
});
