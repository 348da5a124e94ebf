/** The traced process. It makes one change after another below a directory, and prints `ack WHAT in FOLDER` where the product promises durability. */
import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { LevelStorage } from '../../../src/cluster/storage/level_storage.ts';
import { Registry, silentLogger, systemClock } from '../../../src/lib/base/index.ts';
import { createDirectory, replaceFile } from '../../../src/lib/disk/index.ts';
import { copyIdentity, openDataDirectory } from '../../../src/node/storage/data_directory.ts';
import { PowerMark } from '../../../src/node/storage/power_mark.ts';
import { DirectoryStore } from '../../../src/storage/objects/directory_store.ts';
import {
  copyStore,
  type EngineName,
  engineNamed,
  OfflineStore,
  openStoreDirectory,
} from '../../../src/storage/tsdb/index.ts';
import {
  batchFor,
  doomedMatchers,
  newStoreRefs,
  outOfOrderWindowMs,
  storeRetentionMs,
  timeOf,
} from '../kill/load.ts';

const [root, engine] = process.argv.slice(2) as [string, EngineName];
const data = join(root, 'volume/data');
const bytes = Uint8Array.of(1, 2, 3);

async function acknowledge(what: string, change: unknown, folder = root): Promise<void> {
  await change;
  writeSync(1, `ack ${what} in ${folder}\n`);
}

await acknowledge(
  'identity',
  openDataDirectory({ path: data, nodeId: 'n', clusterName: 'c', shards: 4, stores: 1, engine }),
);
await acknowledge('power mark', new PowerMark(data, 'interval').set());

const raft = await LevelStorage.open(join(data, 'control'));
await acknowledge('note', raft.setNote('unlistedData', true));
await acknowledge(
  'bootstrap',
  raft.saveBootstrap({ selfId: 'n', group: { groupId: 'g', voters: ['n'] }, promise: undefined }),
);
await acknowledge('vote', raft.persist({ hardState: { term: 1, vote: 'n' }, entries: [] }));
await acknowledge('entry', raft.persist({ entries: [{ index: 1, term: 1, command: bytes }] }));
await raft.close();

await acknowledge('incident', replaceFile(join(data, 'quarantine/store-0/incident.json'), bytes));
await acknowledge('object', new DirectoryStore(join(root, 'backup')).put('blocks/1/object', bytes));

// Each large value fills the write buffer, so the engine begins a new log file for the write that is synced.
await createDirectory(join(root, 'small/wal'));
const small = await engineNamed(engine)(join(root, 'small'), { number: 1, writeBufferBytes: 2 ** 16 });
for (let i = 0; i < 5; i++) {
  await small.write([{ type: 'put', key: bytes, value: new Uint8Array(2 ** 20) }], false);
  await acknowledge('earlier writes', small.write([{ type: 'put', key: bytes, value: bytes }], true));
}
await small.close();

let step = 0;
for (const fsync of ['always', 'interval'] as const) {
  const directory = await openStoreDirectory(join(data, 'store-0'), {
    retentionMs: storeRetentionMs,
    outOfOrderWindowMs,
    fsync,
    log: silentLogger,
    registry: new Registry(),
    openEngine: engineNamed(engine),
  });
  const shard = await directory.openShard(1);
  const append = (minutes: number): Promise<unknown> => {
    step += minutes;
    return shard.append(batchFor(1, step, newStoreRefs()), { epoch: 1, nowMs: Date.now() });
  };
  await (fsync === 'always' ? acknowledge('samples', append(1)) : append(1));
  await acknowledge('deletion', shard.delete(doomedMatchers, 0, timeOf(step)));
  for (let i = 0; i < 3; i++) {
    await append(360);
    await shard.maintain(Date.now());
  }
  const snapshot = join(data, 'snapshots', fsync);
  await createDirectory(snapshot);
  await copyStore(join(snapshot, 'store'), [shard], engineNamed(engine));
  await acknowledge('snapshot', copyIdentity(data, snapshot), snapshot);
  await directory.maintain(true);
  await append(1);
  await acknowledge('close', directory.close());
}

const offline = (name: string): Promise<OfflineStore> =>
  OfflineStore.open(join(data, name), { engine, clock: systemClock, log: silentLogger });
const [source, target] = [await offline('store-0'), await offline('store-1')];
await acknowledge(
  'moved shard',
  source.copyShard(1, target, async () => undefined),
  join(data, 'store-1'),
);
await Promise.all([source.close(), target.close()]);
