/**
 * Opens one store with the catalog of a 2 TB node: 128 shards with 256 daily blocks of 64 MiB each, and label filters of the
 * largest size. The block files are empty, since a start reads none.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { assert } from '../../src/lib/base/index.ts';
import { type BlockHeader, chunkSections } from '../../src/storage/tsdb/block/format/block_header.ts';
import { headerPut } from '../../src/storage/tsdb/block/stored/catalog_entry.ts';
import { blockFileName } from '../../src/storage/tsdb/block/stored/file_format.ts';
import { blocksPath } from '../../src/storage/tsdb/engine.ts';
import { digestSliceMs, emptyDigest, engineNamed, openStoreDirectory } from '../../src/storage/tsdb/index.ts';
import { storeOptions } from '../../src/storage/tsdb/testing/fixtures.ts';
import type { Figure } from '../figure.ts';

const [shards, days, dayMs] = [128, 256, 86_400_000];

function headerOf(day: number): BlockHeader {
  const startMs = day * dayMs;
  const sections = chunkSections.map((section, i) => [
    section,
    { firstChunk: 1 + 2 * i, firstItems: [0, 3000] },
  ]);
  return {
    startMs,
    lengthMs: dayMs,
    minTimeMs: startMs,
    maxTimeMs: startMs + dayMs - 1,
    generation: 0,
    sequence: day + 1,
    epoch: 1,
    checksum: 1,
    sections: Object.fromEntries(sections),
    series: 6000,
    samples: 34e6,
    names: 50,
    pairs: 4000,
    pages: 1024,
    pageBytes: 64 << 20,
    indexBytes: 5e5,
    file: { trailerBytes: 8000, labelFilter: crypto.getRandomValues(new Uint8Array(2048)) },
  };
}

async function generate(path: string): Promise<void> {
  const engine = await engineNamed('level')(path);
  const digests = new Map(Array.from({ length: dayMs / digestSliceMs }, (_, slice) => [slice, emptyDigest]));
  for (let shard = 0; shard < shards; shard++) {
    const headers = Array.from({ length: days }, (_, day) => headerOf(day));
    mkdirSync(join(blocksPath(path), `${shard}`), { recursive: true });
    for (const header of headers) writeFileSync(join(blocksPath(path), blockFileName(shard, header)), '');
    await engine.write(
      headers.map((header) => headerPut(shard, header, digests)),
      false,
    );
  }
  await engine.close();
}

async function liveBytes(): Promise<number> {
  setFlagsFromString('--expose-gc');
  // Buffers are freed after the collection that finds them dead.
  for (let round = 0; round < 3; round++) await sleep(100, runInNewContext('gc()'));
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

export default async function* catalog(): AsyncGenerator<Figure> {
  const path = await mkdtemp(join(tmpdir(), 'torchring-bench-catalog-'));
  try {
    await generate(path);
    const [bytesBefore, beganMs, cpuBefore] = [await liveBytes(), performance.now(), process.cpuUsage()];
    const directory = await openStoreDirectory(path, storeOptions({ retentionMs: 0 }));
    let blocks = 0;
    for (const shard of await directory.listShards())
      blocks += (await directory.openShard(shard)).stats().blocks;
    const { user, system } = process.cpuUsage(cpuBefore);
    assert(blocks === shards * days, `${blocks} blocks were opened`);
    yield { figure: `opening ${blocks} blocks`, value: (performance.now() - beganMs) / 1000, unit: 's' };
    yield { figure: 'CPU', value: (user + system) / 1e6, unit: 's' };
    yield { figure: 'heap and buffers', value: ((await liveBytes()) - bytesBefore) / 1e6, unit: 'MB' };
    await directory.close();
  } finally {
    await rm(path, { recursive: true, force: true });
  }
}
