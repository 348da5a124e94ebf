/** Real files of both engines, damaged while the store is closed. */

import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { seededRandom } from '../../../src/lib/base/index.ts';
import { VirtualClock } from '../../../src/lib/base/testing/virtual_clock.ts';
import { type EngineName, engineNamed, engineNames } from '../../../src/storage/tsdb/engines.ts';
import { DiskStoreFiles } from '../../../src/storage/tsdb/integrity/disk_store_files.ts';
import { StoreIntegrity } from '../../../src/storage/tsdb/integrity/store_integrity.ts';
import type { ShardStore } from '../../../src/storage/tsdb/shard/shard_store.ts';
import {
  openStoreDirectory,
  type StoreDirectory,
} from '../../../src/storage/tsdb/shard/store/store_directory.ts';
import { engineLayout } from '../../../src/storage/tsdb/testing/engine_layout.ts';
import { batchOf, type Row, storeOptions } from '../../../src/storage/tsdb/testing/fixtures.ts';
import { testedEngines } from '../../../src/storage/tsdb/testing/tested_engines.ts';
import { recordKey } from '../../../src/storage/tsdb/wal/keys.ts';
import { cutOff, flipBit, largestFile, overwrite, quarantinedName } from './damage.ts';

const root = mkdtempSync(join(tmpdir(), 'torchring-integrity-'));
after(() => rmSync(root, { recursive: true }));
const hourMs = 3_600_000;
const startMs = 480_000 * hourMs;
const nowMs = startMs + 4 * hourMs;
const [seriesCount, steps, stepMs] = [300, 160, 90_000];
const wanted = (series: number, timeMs: number): number => Math.sin(series * 7 + timeMs);

interface Opened {
  readonly directory: StoreDirectory;
  readonly integrity: StoreIntegrity;
  readonly shard: ShardStore;
}

/** Opens the store, and once more if a scrub finds damage, as a worker does. */
async function open(
  path: string,
  engine: EngineName,
  clock = new VirtualClock(nowMs),
  hasFiles = true,
): Promise<Opened> {
  const options = storeOptions({ clock, openEngine: engineNamed(engine), snapshotSamplesMin: Infinity });
  const integrity = new StoreIntegrity(new DiskStoreFiles(path, engine), { ...options, clock });
  const directory = await integrity.retryAfterRepair(() =>
    openStoreDirectory(path, { ...options, integrity, engineLayout: engineLayout(!hasFiles) }),
  );
  const shard = await directory.openShard(0).catch(() => undefined);
  await integrity.assess([0], { oldestMs: startMs, oldestInHeadMs: startMs + 2 * hourMs, nowMs });
  const request = await directory.check({ shards: [0], pause: async () => undefined });
  if (request === undefined)
    return { directory, integrity, shard: shard ?? assert.fail('the shard did not open') };
  assert.equal(integrity.request, undefined, 'one repair is enough');
  await integrity.files.writeNote('repair', request);
  await directory.close();
  return open(path, engine, new VirtualClock(nowMs + 1));
}

/** A block of two hours in a table or in a file of its own, and two hours in the engine's WAL. */
async function populate(path: string, engine: EngineName, hasFiles: boolean): Promise<void> {
  for (const half of [0, 1]) {
    const { directory, shard } = await open(join(path, 'store-0'), engine, undefined, hasFiles);
    for (let step = (half * steps) / 2; step < ((half + 1) * steps) / 2; step++) {
      const timeMs = startMs + step * stepMs;
      const rows = Array.from(
        { length: seriesCount },
        (_, i): Row => [{ i: `${i}` }, timeMs, wanted(i, timeMs)],
      );
      await shard.append(batchOf(...rows), { epoch: 1, nowMs });
    }
    if (half === 0) await shard.flushHead().then(() => directory.maintain());
    await directory.close();
  }
}

async function copyOfStore(engine: EngineName, hasFiles = false): Promise<string> {
  const source = join(root, `${engine}-${hasFiles}`);
  if (!existsSync(source)) await populate(source, engine, hasFiles);
  const copy = mkdtempSync(join(root, 'copy-'));
  cpSync(source, copy, { recursive: true });
  return join(copy, 'store-0');
}

/** Resolves with the share of the samples that survived. */
async function survives(
  engine: EngineName,
  damage: (path: string) => unknown,
  file?: RegExp,
  hasFiles = file !== table,
): Promise<number> {
  const path = await copyOfStore(engine, hasFiles);
  const target = file === undefined ? path : largestFile(path, file);
  await damage(target);
  const damaged = /\.(ldb|log|block)$/.test(target) && existsSync(target) ? readFileSync(target) : undefined;
  const { directory, integrity, shard } = await open(path, engine);
  const { incidents, files } = integrity;
  const counts = new Map<number, number>();
  for (const { labels, timestamps, values } of await shard.select([], 0, nowMs)) {
    assert.deepEqual(
      values,
      timestamps.map((timeMs) => wanted(Number(labels.get('i')), timeMs)),
    );
    for (const timeMs of timestamps) counts.set(timeMs, (counts.get(timeMs) ?? 0) + 1);
  }
  const losses = incidents.flatMap((incident) => incident.losses ?? []);
  for (let timeMs = startMs; timeMs < nowMs; timeMs += stepMs) {
    const isNamed = losses.some(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
    assert.ok(isNamed || counts.get(timeMs) === seriesCount, `samples at ${timeMs} vanished silently`);
  }
  if (damaged !== undefined && incidents[0] !== undefined)
    assert.ok(
      readFileSync(join(files.quarantinePath(incidents[0].id), quarantinedName(path, target))).equals(
        damaged,
      ),
    );
  await shard.append(batchOf([{ i: 'new' }, nowMs, 1]), { epoch: 1, nowMs });
  await directory.close();
  const again = await open(path, engine, new VirtualClock(nowMs + 2));
  assert.equal(again.integrity.incidents.length, incidents.length, 'damage is reported once');
  assert.equal((await again.shard.select([], nowMs, nowMs)).length, 1);
  await again.directory.close();
  return [...counts.values()].reduce((sum, count) => sum + count, 0) / seriesCount / steps;
}

const [block, wal, table] = [/\.block$/, /\.log$/, /\.(ldb|sst)$/];

function assertBetween(share: number, min: number, below = 1): void {
  assert.ok(share >= min && share < below, `${share} of the samples survived`);
}

for (const engine of engineNames) {
  const skip = testedEngines.find(({ name }) => name === engine)?.skip ?? false;
  test(`${engine}: damage to the WAL is reported and quarantined`, { skip }, async () => {
    assertBetween(await survives(engine, (path) => flipBit(path, 0.5), wal), 0.7);
    assertBetween(await survives(engine, (path) => flipBit(path, 0.999), wal), 0.99);
    assertBetween(await survives(engine, (path) => cutOff(path, 0.9), wal), 0.9);
    assert.equal(await survives(engine, rmSync, wal), 0.5);
  });

  test(`${engine}: a damaged table of a WAL segment, or a missing segment, is reported`, {
    skip,
  }, async () => {
    const damageTable = async (path: string): Promise<void> => {
      // Opening a database writes its log to a table.
      await (await engineNamed(engine)(path, { number: 2 })).close();
      overwrite(largestFile(join(path, 'wal'), table), 0.5);
    };
    assertBetween(await survives(engine, damageTable), 0.6);
    assert.equal(await survives(engine, (path) => rmSync(join(path, 'wal'), { recursive: true })), 0.5);
  });

  test(`${engine}: a store opens with a half-created WAL segment, or one with a damaged manifest`, {
    skip,
  }, async () => {
    const halfCreate = (path: string): void => {
      mkdirSync(join(path, 'wal/00000003'));
      writeFileSync(join(path, 'wal/00000003/CURRENT'), 'MANIFEST-000001\n');
      writeFileSync(join(path, 'wal/00000003/MANIFEST-000001'), '');
    };
    assert.equal(await survives(engine, halfCreate), 1);
    const share = await survives(engine, (path) => overwrite(largestFile(join(path, 'wal'), /MANIFEST/), 0));
    assert.equal(share, engine === 'level' ? 1 : 0.5);
  });

  test(`${engine}: damage to a block file costs at most that block`, { skip }, async () => {
    assertBetween(await survives(engine, (path) => flipBit(path, 0.5), block), 0.7);
    assert.equal(await survives(engine, (path) => cutOff(path, 0.9), block), 0.5);
    assert.equal(await survives(engine, rmSync, block), 0.5);
  });

  test(`${engine}: block files outlive their database`, { skip }, async () => {
    const removeDatabase = (path: string): void => {
      for (const name of readdirSync(path))
        if (name !== 'blocks') rmSync(join(path, name), { recursive: true });
    };
    assert.equal(await survives(engine, removeDatabase), 0.5);
    assert.ok((await survives(engine, (path) => overwrite(path, 0), table, true)) >= 0.5);
  });

  test(`${engine}: a damaged table costs only part of the store`, { skip }, async () => {
    const share = await survives(engine, (path) => overwrite(path, 0.5), table);
    assertBetween(share, engine === 'level' ? 0.6 : 0.5);
  });
}

test('a missing table or store is reported', async () => {
  assertBetween(await survives('level', rmSync, table), 0);
  assert.equal(await survives('level', (path) => rmSync(path, { recursive: true })), 0);
});

test('a damaged table is reported and quarantined although a compaction rewrites it before the repair', async () => {
  const path = await copyOfStore('level');
  const { directory, integrity } = await open(path, 'level');
  const target = largestFile(path, table);
  flipBit(target, 0.5);
  const damaged = readFileSync(target);
  const scope = { shards: [], pause: async () => undefined };
  await directory.check(scope);
  const found = structuredClone(integrity.unassessed);
  const request = await directory.check(scope);
  assert.deepEqual(integrity.unassessed, found, 'a second check adds nothing');
  await integrity.files.writeNote('repair', request);
  await directory.close();
  const engine = await engineNamed('level')(path);
  await engine.compact({ from: Uint8Array.of(0), to: Uint8Array.of(0xff, 0xff) });
  await engine.close();
  assert.ok(!existsSync(target));

  const repaired = await open(path, 'level', new VirtualClock(nowMs + 1));
  const { id, causes, losses } = repaired.integrity.assessed ?? assert.fail('no incident');
  assert.match(causes.join(), new RegExp(`^${basename(target)} is damaged at byte`));
  assert.notDeepEqual(losses, []);
  assert.ok(readFileSync(join(integrity.files.quarantinePath(id), basename(target))).equals(damaged));
  await repaired.directory.close();
  const again = await open(path, 'level', new VirtualClock(nowMs + 2));
  assert.equal(again.integrity.assessed, undefined, 'an earlier incident is not taken for a new one');
  await again.directory.close();
});

test('a damaged manifest loses no sample', async () => {
  assert.equal(await survives('level', (path) => flipBit(path, 0.9), /^MANIFEST/), 1);
  assert.equal(await survives('level', (path) => cutOff(path, 0.9), /^MANIFEST/), 1);
  assert.equal(await survives('level', rmSync, /^CURRENT/), 1);
});

test('a gap in the sequence of WAL records is found although the files are valid', async () => {
  const removeRecord = async (path: string): Promise<void> => {
    const engine = await engineNamed('level')(path, { number: 2 });
    await engine.write([{ type: 'del', key: recordKey(0, { epoch: 1, sequence: 100 }) }], true);
    await engine.close();
  };
  assert.equal(await survives('level', removeRecord), 159 / 160);
});

test('a bit flipped anywhere in a table yields no wrong sample and no silent loss', async () => {
  const random = seededRandom(1);
  for (let i = 0; i < 10; i++) {
    // The filter, the index and the footer are at the very end.
    const share = 1 - random.next() / 10 ** (i % 5);
    await survives('level', (path) => flipBit(path, share), table);
  }
});

test('block files that were absent at one start are served when they are put back', async () => {
  const path = await copyOfStore('level', true);
  renameSync(join(path, 'blocks'), `${path}.aside`);
  await (await open(path, 'level')).directory.close();
  renameSync(`${path}.aside`, join(path, 'blocks'));
  const { directory, shard } = await open(path, 'level');
  assert.equal((await shard.select([], startMs, startMs)).length, seriesCount);
  await directory.close();
});
