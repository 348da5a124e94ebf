import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, seededRandom } from '../../../lib/base/index.ts';
import { type RecordOrigin, StampLog } from './stamp_log.ts';
import { decodeStampState, encodeStampState, stampAt } from './stamp_state.ts';
import { hasStamp, noStamps, type Stamp } from './stamps.ts';

let lastWriter = 0;

/** A replica whose samples are numbers. Its disk has the saved states and the records in the order of their writes. */
class Replica {
  disk: ({ state: Uint8Array } | { samples: readonly number[] })[] = [];
  log = this.#open();

  get records(): (readonly number[])[] {
    return this.disk.flatMap((one) => ('samples' in one ? [one.samples] : []));
  }

  get samples(): Set<number> {
    return new Set(this.records.flat());
  }

  #open(): StampLog {
    const log = new StampLog({
      fail: (violation) => violation,
      newWriter: () => ++lastWriter,
      save: (state) => this.disk.push({ state: encodeStampState(state).finish() }),
    });
    const saved = this.disk.findLast((one) => 'state' in one);
    if (saved === undefined) log.forget(this.records.length, this.records.length > 0);
    else log.load(decodeStampState(new ByteReader(saved.state)), this.records.length);
    log.start();
    return log;
  }

  append(samples: readonly number[], origin: RecordOrigin): void {
    this.log.note(this.records.length + 1, origin, 0);
    this.disk.push({ samples });
  }

  /** As after a power failure, or from an older copy. */
  restart(lostWrites = 0): void {
    this.disk.length = Math.max(0, this.disk.length - lostWrites);
    this.log = this.#open();
  }

  /** The records that the other lacks, with their own stamps. */
  missing({ log }: Replica): { samples: readonly number[]; stamp?: Stamp }[] {
    const [found, { records }] = [[] as ReturnType<Replica['missing']>, this];
    for (
      let one = this.log.missing(log.have);
      one !== undefined;
      one = this.log.missing(log.have, one.through)
    ) {
      const { from, through, span } = one;
      if (span.sequence === 0) found.push({ samples: records.flat() });
      for (let sequence = from; span.sequence > 0 && sequence <= through; sequence++)
        found.push({
          samples: records[sequence - 1] ?? [],
          ...(span.kind === 'stamped' && { stamp: stampAt(span, sequence) }),
        });
    }
    return found;
  }

  /** Stops after `recordsMax`. Returns the number of records sent. */
  syncFollower(other: Replica, recordsMax = Infinity): number {
    const [own, records] = [this.log.own(), this.missing(other)];
    for (const { samples, stamp } of records.slice(0, recordsMax)) {
      const had = other.samples;
      const isStamped = stamp !== undefined && !hasStamp(other.log.have, stamp);
      other.append(
        samples.filter((one) => !had.has(one)),
        { stamp: stamp ?? own, isStamped },
      );
    }
    if (records.length > recordsMax) return recordsMax;
    if (other.log.missing(this.log.have) === undefined) other.log.checkpoint(other.records.length, own);
    other.log.merge(this.log.have);
    other.log.save();
    return records.length;
  }

  handOff(owner: Replica): number {
    const records = this.missing(owner);
    for (const { samples } of records) owner.append(samples, 'own');
    this.log.checkpoint(this.records.length, owner.log.own());
    this.log.save();
    return records.length;
  }
}

function write(replica: Replica, from: number, count: number): void {
  for (let i = 0; i < count; i++) replica.append([from + i], 'own');
}

test('a replica is sent only what it lacks, whoever wrote it and whoever has restarted', () => {
  const [a, b, c] = [new Replica(), new Replica(), new Replica()];
  write(a, 0, 100);
  assert.deepEqual([a.syncFollower(b), a.syncFollower(c)], [100, 100]);
  write(a, 100, 10);
  a.syncFollower(b);
  for (const one of [a, b, c]) one.restart();
  write(b, 110, 5);
  assert.deepEqual([b.syncFollower(c), b.syncFollower(a), b.syncFollower(c)], [15, 5, 0]);
  assert.deepEqual([a.missing(b), c.missing(b)], [[], []]);
});

test('consecutive records do not save the stamp state again', () => {
  const replica = new Replica();
  write(replica, 0, 1_000);
  assert.equal(replica.disk.length, 1_001);
});

test('an older copy of a disk lacks what was written since, and continues under another writer', () => {
  const [a, b] = [new Replica(), new Replica()];
  write(a, 0, 100);
  a.syncFollower(b);
  a.restart(40);
  write(a, 1_000, 40);
  assert.deepEqual([b.handOff(a), b.missing(a).length], [40, 0]);
  a.syncFollower(b);
  assert.deepEqual([a.samples.size, b.samples.size], [140, 140]);
});

test('old spans are folded, and a replica that is not far behind still gets only its records', () => {
  const [a, b] = [new Replica(), new Replica()];
  for (let i = 0; i < 600; i++) {
    const [owner, follower] = i % 2 === 0 ? [a, b] : [b, a];
    write(owner, i, 1);
    assert.equal(owner.syncFollower(follower), 1);
    assert.equal(follower.log.missing(owner.log.have), undefined);
  }
  assert.ok(a.log.have.size <= 257, `${a.log.have.size} writers`);
  assert.equal(a.log.missing(noStamps)?.span.sequence, 0);
});

test('a block that a crash has left without its record is found again', () => {
  const replica = new Replica();
  write(replica, 0, 1);
  replica.log.markBlocks({ fromMs: 1, toMs: 2 }, true);
  replica.restart();
  assert.deepEqual([replica.log.arriving?.fromMs, replica.log.arriving?.toMs], [1, 2]);
});

test('a crash finds each arriving block that no mark has named', () => {
  const replica = new Replica();
  const blocks = [1, 3, 5].map((fromMs) => ({ fromMs, toMs: fromMs + 1, checksum: fromMs }));
  for (const block of blocks) replica.log.noteArriving(block);
  for (const checksum of [undefined, 7]) replica.log.markBlocks({ fromMs: 1, toMs: 2, checksum }, true);
  replica.log.markBlocks({ fromMs: 5, toMs: 6, checksum: 5 }, true);
  write(replica, 0, 1);
  replica.restart();
  assert.deepEqual(replica.log.arriving, { fromMs: 1, toMs: 4 });
});

test('a violated invariant throws before anything is saved', () => {
  const faults: Record<string, (log: StampLog) => void> = {
    'every record is noted': (log) => log.note(5, 'own', 0),
    'no stamp is given twice': (log) => {
      log.merge(new Map([[lastWriter, 100]]));
      log.note(4, 'own', 0);
    },
    'a new writer has no stamps': (log) => {
      log.merge(new Map([[lastWriter + 1, 1]]));
      log.endWriter();
      log.own();
    },
    'checkpoints ascend within the WAL': (log) => {
      log.checkpoint(4, log.own());
      log.save();
    },
  };
  for (const [invariant, fault] of Object.entries(faults)) {
    const replica = new Replica();
    write(replica, 0, 3);
    assert.throws(() => fault(replica.log), new RegExp(invariant));
    assert.equal(replica.disk.length, 4);
  }
});

test('a saved state that contradicts itself is forgotten, so that the whole shard is exchanged', () => {
  const replica = new Replica();
  write(replica, 0, 3);
  replica.append([], 'empty');
  const saved = replica.disk.findLast((one) => 'state' in one) ?? assert.fail();
  const state = decodeStampState(new ByteReader(saved.state));
  for (const change of [{ spans: state.spans.toReversed() }, { have: new Map() }]) {
    saved.state = encodeStampState({ ...state, ...change }).finish();
    replica.restart();
    assert.equal(replica.log.missing(state.have)?.span.sequence, 0);
  }
});

test('the stamps never hide a sample that another replica lacks, in any order of writes, syncs and losses', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = seededRandom(seed);
    const replicas = [new Replica(), new Replica(), new Replica()];
    for (let step = 0; step < 80; step++) {
      const first = random.below(3);
      const [a, b] = [replicas[first], replicas[(first + 1 + random.below(2)) % 3]] as [Replica, Replica];
      const choice = random.below(8);
      if (choice < 2) write(a, step * 10, 1 + random.below(3));
      else if (choice < 4) a.syncFollower(b, random.below(3) === 0 ? random.below(4) : Infinity);
      else if (choice === 4) a.handOff(b);
      else if (choice === 5) a.restart(random.below(2) * random.below(8));
      else if (choice === 6) a.append([], 'empty');
      else a.append([step * 10], {});
      for (const [from, to] of [
        [a, b],
        [b, a],
      ] as const) {
        const known = new Set([...to.samples, ...from.missing(to).flatMap(({ samples }) => samples)]);
        assert.ok(
          [...from.samples].every((one) => known.has(one)),
          `seed ${seed}, step ${step}`,
        );
      }
    }
  }
});
