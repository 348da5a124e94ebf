import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher, MatchType } from '../../../../lib/model/index.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import type { BlockSet } from '../block_set.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { blockRangeMs } from '../limits.ts';
import { copyBlocks, everything, inOrder, oneSeries, openSet, shown } from '../testing/fixtures.ts';
import type { BlockCopy } from './block_copy.ts';
import { copyOfBlock } from './block_copy.ts';
import { readHead } from './block_head.ts';
import type { BlockIntake } from './block_intake.ts';

const W = blockRangeMs;
const up = { __name__: 'up', job: 'a' };
const isUp = Matcher.create(MatchType.Equal, '__name__', 'up');
const isDown = Matcher.create(MatchType.Equal, '__name__', 'down');

/** Some hundred series, so that there are several pages and, with columns of noise, several pieces. */
async function filledSet(disk = new MemoryDisk(), blocks = 3): Promise<BlockSet> {
  const set = await openSet(disk);
  for (let at = 0; at < blocks; at++) {
    const series = Array.from({ length: 800 }, (_, i) =>
      oneSeries(
        { __name__: i % 2 === 0 ? 'up' : 'down', i: `${i}` },
        ...Array.from({ length: 120 }, (_, k) => [at * W + k * 15_000, Math.sin(i * 1000 + k + at)] as const),
      ),
    );
    await set.flush({ startMs: at * W, epoch: at + 1, series: inOrder(series) });
  }
  return set;
}

const samplesOf = async (set: BlockSet): Promise<string[]> => shown(await set.select([], ...everything));

async function firstCopy(set: BlockSet, take: (copy: BlockCopy) => Promise<void>): Promise<void> {
  for await (const copy of set.copies.except(new Set())) {
    await take(copy);
    return;
  }
}

async function firstAsItems(set: BlockSet, take: (copy: BlockCopy) => Promise<void>): Promise<void> {
  await take(await copyOfBlock(set.local[0] ?? assert.fail()));
}

async function piecesOf(copy: BlockCopy): Promise<Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  for await (const piece of copy.pieces()) pieces.push(piece);
  return pieces;
}

/** Begins to take the first block of a filled set. */
async function begun(
  to: BlockSet,
  withCopy = firstCopy,
): Promise<{ intake: BlockIntake; pieces: Uint8Array[] }> {
  let result: { intake: BlockIntake; pieces: Uint8Array[] } | undefined;
  await withCopy(await filledSet(undefined, 1), async (copy) => {
    const intake = await to.receive(copy.head);
    if (intake !== undefined) result = { intake, pieces: await piecesOf(copy) };
  });
  assert.ok(result !== undefined && result.pieces.length > 1);
  return result;
}

test('copied blocks are the same blocks, also after reopening, and are not copied twice', async () => {
  const [from, disk] = [await filledSet(), new MemoryDisk()];
  const to = await openSet(disk);
  assert.ok((await copyBlocks(from, to)) > 3);
  const expected = await samplesOf(from);
  for (const set of [to, await openSet(disk)]) {
    assert.deepEqual(await samplesOf(set), expected);
    assert.equal(set.stats().samples, from.stats().samples);
    assert.equal(await copyBlocks(from, set), 0);
  }
});

test('only the very same block is known again, whoever has flushed it', async () => {
  const [holder, owner] = [await openSet(), await openSet()];
  for (const [at, set] of [holder, owner].entries()) {
    await set.flush({ startMs: 0, epoch: 1, series: [oneSeries(up, [0, 1], [1000, 2])] });
    // As many bytes, and another value.
    await set.flush({ startMs: W, epoch: 1, series: [oneSeries(up, [W, 1 + at])] });
    await set.flush({ startMs: 2 * W, epoch: 1 + at, series: [oneSeries(up, [2 * W, 1])] });
  }
  const unknown = async (): Promise<number[]> => {
    const starts: number[] = [];
    for await (const { head } of holder.copies.except(new Set()))
      if (!(await owner.copies.has(head))) starts.push(readHead(head).startMs / W);
    return starts;
  };
  assert.deepEqual(await unknown(), [1, 2]);
  await owner.delete([isUp], 0, 0);
  assert.deepEqual(await unknown(), [1, 2], 'what is deleted there does not come back');
});

test('they join what is there: the higher epoch wins', async () => {
  const from = await openSet();
  const to = await openSet();
  await from.flush({ startMs: 0, epoch: 2, series: [oneSeries(up, [1, 1], [2, 2])] });
  await to.flush({ startMs: 0, epoch: 1, series: [oneSeries(up, [2, 7], [3, 7])] });
  await to.flush({ startMs: 0, epoch: 3, series: [oneSeries(up, [1, 9])] });
  await copyBlocks(from, to);
  assert.deepEqual(await samplesOf(to), ['up{job="a"} 1=9 2=2 3=7']);
});

test('a block with deletions comes as series, and what is deleted on the way is deleted there, too', async () => {
  const from = await filledSet();
  await from.delete([isDown], 0, W - 1);
  const copied = new Set<BlockHeader>();
  const to = await openSet();
  for await (const copy of from.copies.except(copied)) {
    const intake = await to.receive(copy.head);
    // It is on its way to this one already.
    if (copied.size === 1) await to.delete([isDown], W, 2 * W - 1);
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  assert.equal(copied.size, 3);
  const ofFirst = await to.select([], 0, W - 1);
  assert.deepEqual(new Set(ofFirst.map(({ labels }) => labels.metricName)), new Set(['up']));
  assert.equal(ofFirst.length, 400);
  assert.equal((await to.select([isDown], W, 2 * W - 1)).length, 0);
  assert.equal((await to.select([isDown], 2 * W, 3 * W)).length, 400);
});

for (const when of ['before', 'during']) {
  test(`samples deleted ${when} a copy are left out, although compaction replaces their block meanwhile`, async () => {
    const from = await openSet();
    for (const at of [0, 1])
      await from.flush({ startMs: at * W, epoch: 1, series: [oneSeries(up, [at * W, 1], [at * W + 1, 2])] });
    if (when === 'before') await from.delete([isUp], W, W);
    const samples: number[] = [];
    for await (const copy of from.copies.except(new Set())) {
      if (samples.push(copy.samples) > 1) continue;
      if (when === 'during') await from.delete([isUp], W, W);
      assert.equal(await from.compact(0), true);
    }
    assert.deepEqual(samples, [2, 1]);
    await from.compact(0);
    assert.equal(from.stats().tombstones, 0);
  });
}

test('a crash on the way leaves nothing', async () => {
  const disk = new MemoryDisk();
  const { intake, pieces } = await begun(await openSet(disk));
  for (const piece of pieces) await intake.put(piece);
  disk.nextWriteError = new Error('crashed');
  await assert.rejects(intake.end(), /crashed/);
  assert.equal(disk.files.names.length, 1);
  const set = await openSet(disk);
  assert.equal(set.stats().blocks, 0);
  await set.compact(0);
  assert.deepEqual(disk.everything, []);
});

test('pieces of items may come twice, and none may be missing or damaged', async () => {
  const set = await openSet();
  const { intake, pieces } = await begun(set, firstAsItems);
  const [first, second, ...others] = pieces as [Uint8Array, Uint8Array, ...Uint8Array[]];
  await assert.rejects(intake.put(second), { code: 'window_damaged' });
  await intake.put(first);
  await intake.put(first);
  const damaged = second.slice();
  damaged[100] = (damaged[100] as number) ^ 1;
  await assert.rejects(intake.put(damaged), { code: 'window_damaged' });
  await assert.rejects(intake.end(), { code: 'window_damaged' });
  for (const piece of [second, ...others]) await intake.put(piece);
  await intake.end();
  assert.equal(set.stats().blocks, 1);
});

test('a shard that is deleted on the way stays so', async () => {
  const disk = new MemoryDisk();
  const set = await openSet(disk);
  const { intake, pieces } = await begun(set);
  for (const piece of pieces) await intake.put(piece);
  await set.dropAll();
  await assert.rejects(intake.end(), { code: 'window_unreadable' });
  await intake.abandon();
  assert.equal(set.stats().blocks, 0);
  assert.deepEqual(disk.everything, []);
});

test('a page that is not what was written is not passed on', async () => {
  const disk = new MemoryDisk();
  await filledSet(disk);
  disk.files.flipBit(disk.files.names[0] ?? '', 50);
  await firstAsItems(await openSet(disk), async (copy) => {
    await assert.rejects(piecesOf(copy), { code: 'window_damaged' });
  });
  const to = await openSet();
  await assert.rejects(copyBlocks(await openSet(disk), to), /checksum mismatch in page 0/);
  assert.equal(to.stats().blocks, 0);
});

test('a file arrives byte for byte, with its pieces in any order and repeated', async () => {
  const disks = [new MemoryDisk(), new MemoryDisk()] as const;
  const to = await openSet(disks[1]);
  await firstCopy(await filledSet(disks[0], 1), async (copy) => {
    const intake = (await to.receive(copy.head)) ?? assert.fail();
    const pieces = await piecesOf(copy);
    assert.ok(pieces.length > 1);
    await Promise.all([...pieces.toReversed(), ...pieces].map((piece) => intake.put(piece)));
    await intake.end();
  });
  const [sent, received] = disks.map(({ files }) => files.contents(files.blockNames[0] ?? ''));
  assert.deepEqual(received, sent);
});

test('a change of any byte of a file in transit is refused, and leaves nothing on the disk', async () => {
  const [from, disk] = [await openSet(), new MemoryDisk()];
  const to = await openSet(disk);
  await from.flush({ startMs: 0, epoch: 1, series: [oneSeries(up, [1, 1], [20, 2], [300, 5])] });
  await firstCopy(from, async (copy) => {
    const sent = Buffer.concat([copy.head, ...(await piecesOf(copy))]);
    const receive = async (bytes: Uint8Array): Promise<void> => {
      const intake = await to.receive(bytes.subarray(0, copy.head.length));
      await intake?.put(bytes.subarray(copy.head.length));
      await intake?.end();
    };
    for (const at of sent.keys()) {
      await assert.rejects(receive(sent.map((byte, i) => (i === at ? byte ^ 4 : byte))), `byte ${at}`);
      assert.deepEqual(disk.everything, []);
    }
    await receive(sent);
  });
  assert.deepEqual(await samplesOf(to), await samplesOf(from));
});

for (const fault of ['a missing piece', 'a full disk'])
  test(`after ${fault} the partial file is deleted, and the block has to be sent again`, async () => {
    const disk = new MemoryDisk();
    const { intake, pieces } = await begun(await openSet(disk));
    const [first, ...rest] = pieces as [Uint8Array, ...Uint8Array[]];
    for (const piece of rest) await intake.put(piece);
    disk.files.isFull = fault === 'a full disk';
    if (disk.files.isFull) await assert.rejects(intake.put(first), { code: 'ENOSPC' });
    else await assert.rejects(intake.end(), /some of it is missing/);
    assert.deepEqual(disk.everything, []);
    disk.files.isFull = false;
    await assert.rejects(intake.put(first), /must be sent again/);
    await assert.rejects(intake.end(), /must be sent again/);
  });

test('a copied block keeps its digests, unless they arrive damaged', async () => {
  const digestsOf = (set: BlockSet): Promise<unknown[]> =>
    set.reading(...everything, ({ blocks }) => Promise.all(blocks.map((block) => set.digests.stored(block))));
  const source = await openSet();
  await source.flush({ startMs: 0, epoch: 1, series: [oneSeries({ __name__: 'up' }, [1, 1])] });
  for (const flipped of [0, 1]) {
    const target = await openSet();
    for await (const copy of source.copies.except(new Set())) {
      const intake = await target.receive(copy.head);
      for await (const piece of copy.pieces()) await intake?.put(piece);
      const end = (await copy.headWithDigests?.()) ?? assert.fail('no digests');
      await intake?.end(end.map((byte, i) => (i === end.length - 5 ? byte ^ flipped : byte)));
      assert.ok(await target.copies.has(end));
    }
    assert.deepEqual(await digestsOf(target), flipped ? [undefined] : await digestsOf(source));
  }
});
