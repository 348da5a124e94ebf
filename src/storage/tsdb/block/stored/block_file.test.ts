import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { waitMs } from '../../../../lib/base/testing/until.ts';
import { Matcher, MatchType } from '../../../../lib/model/index.ts';
import { engineLayout } from '../../testing/engine_layout.ts';
import { listedSeries } from '../../testing/labels_of.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { everything, inOrder, oneSeries, openSet, shown } from '../testing/fixtures.ts';

const name = '3/0-0-1.block';
const series = [oneSeries({ __name__: 'up', job: 'a' }, [1000, 1], [16_000, 0])];
const expected = ['up{job="a"} 1000=1 16000=0'];
const readAll = async (disk: MemoryDisk): Promise<string[]> =>
  shown(await (await openSet(disk)).select([], ...everything));

async function written(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await (await openSet(disk)).flush({ startMs: 0, epoch: 1, series });
  return disk;
}

test('a file of version 1 is read without a catalog, through its label filter', async () => {
  const golden = readFileSync(new URL('../testdata/block-file-v1.hex', import.meta.url), 'utf8');
  const disk = new MemoryDisk();
  disk.files.set(name, new Uint8Array(Buffer.from(golden.trim(), 'hex')));
  const set = await openSet(disk);
  assert.deepEqual(
    shown(await set.select([Matcher.create(MatchType.Equal, 'job', 'a')], ...everything)),
    expected,
  );
});

test('a flipped bit or a cut at any byte of a file is reported as damage', async () => {
  const disk = await written();
  const sound = disk.files.contents(name);
  for (const [at, byte] of sound.entries()) {
    for (const bytes of [sound.with(at, byte ^ (1 << (at % 8))), sound.subarray(0, at)]) {
      disk.files.set(name, bytes);
      const set = await openSet(disk);
      await assert.rejects(
        set.select([Matcher.create(MatchType.Equal, 'job', 'a')], ...everything),
        { code: 'window_damaged' },
        `byte ${at}`,
      );
    }
  }
});

test('a file under the name of another is reported as damage', async () => {
  const disk = await written();
  await (await openSet(disk)).flush({
    startMs: 0,
    epoch: 1,
    series: [oneSeries({ __name__: 'up', job: 'b' }, [1000, 1], [16_000, 0])],
  });
  disk.files.set(name, disk.files.contents('3/0-1-2.block'));
  await assert.rejects(readAll(disk), /it holds another block/);
});

test('lost and damaged catalog entries are rebuilt with the precedence of their blocks', async () => {
  const disk = await written();
  const set = await openSet(disk);
  await set.flush({ startMs: 0, epoch: 1, series: [oneSeries({ __name__: 'up', job: 'a' }, [1000, 7])] });
  const [first = '', second = ''] = disk.keys;
  disk.delete(first);
  disk.set(second, new Uint8Array());
  assert.deepEqual(await readAll(disk), expected);
  assert.deepEqual((await openSet(disk)).blocks(), set.blocks());
});

test('a moved block keeps its pending deletions, and a reader that began before the move finishes', async () => {
  const [disk, layout] = [new MemoryDisk(), engineLayout()];
  const set = await openSet(disk, { engineLayout: layout });
  const header = (await set.flush({ startMs: 0, epoch: 1, series })) ?? assert.fail();
  const copies = set.copies.except(new Set());
  const copy = (await copies.next()).value;
  await set.delete([Matcher.create(MatchType.Equal, 'job', 'a')], 0, 1000);
  layout.isOn = false;
  await set.moveToFile(header);
  assert.ok((await copy.pieces().next()).value.length > header.pageBytes);
  await copies.return(undefined);
  assert.deepEqual(disk.files.blockNames, ['3/0-1-1.block']);
  assert.deepEqual(await readAll(disk), ['up{job="a"} 16000=0']);
});

test('the label filter spares the file for absent pairs, and hides no series of a label with too many values', async (t) => {
  const disk = new MemoryDisk();
  const set = await openSet(disk);
  const many = Array.from({ length: 2000 }, (_, i) =>
    oneSeries({ __name__: `m${i % 50}`, id: `${i}`, zone: `é${i % 3}` }, [1, 1]),
  );
  await set.flush({ startMs: 0, epoch: 1, series: inOrder(many) });
  const count = async (label: string, value: string): Promise<number> =>
    (await listedSeries(set, [Matcher.create(MatchType.Regexp, label, value)], ...everything)).length;
  const read = t.mock.method(disk.files, 'read');
  assert.deepEqual(
    [await count('__name__', 'm50'), await count('zone', 'a|b'), await count('other', 'm1')],
    [0, 0, 0],
  );
  assert.equal(read.mock.callCount(), 0);
  for (let i = 0; i < 50; i++) assert.equal(await count('__name__', `m${i}|absent`), 40);
  assert.deepEqual(
    [await count('id', '1999'), await count('zone', 'é2'), await count('other', 'x|')],
    [1, 666, 2000],
  );
});

test('a snapshot fails if a block file is missing', async () => {
  const disk = await written();
  const { storage } = await openSet(disk);
  disk.files.set(name, undefined);
  await assert.rejects(storage.snapshot('unused').next(), /a block file is missing/);
});

test('after a full disk, a flush does not wait for the reader of a dropped block', {
  timeout: waitMs,
}, async () => {
  const disk = await written();
  const set = await openSet(disk);
  await set.copies.except(new Set()).next();
  await set.dropOldest();
  disk.files.isFull = true;
  await assert.rejects(set.flush({ startMs: 0, epoch: 1, series }), /No space/);
  disk.files.isFull = false;
  assert.equal((await set.flush({ startMs: 0, epoch: 1, series }))?.generation, 1);
});

test('after a failed commit, a flush neither waits for the reader of a dropped block nor deletes its file', {
  timeout: waitMs,
}, async () => {
  const disk = await written();
  const set = await openSet(disk);
  const reader = set.copies.except(new Set());
  await reader.next();
  await set.dropOldest();
  disk.nextWriteError = new Error('the commit fails');
  await assert.rejects(set.flush({ startMs: 0, epoch: 1, series }), /the commit fails/);
  await set.flush({ startMs: 0, epoch: 1, series });
  assert.equal(disk.files.blockNames.length, 2);
  await reader.return(undefined);
  await set.settle();
  assert.equal(disk.files.blockNames.length, 1);
});
