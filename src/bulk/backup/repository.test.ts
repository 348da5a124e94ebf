/** Deletion, locks and manifests in a real directory. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { deleteBackups, surplusBackups } from './delete.ts';
import { Lock } from './lock.ts';
import { backupName } from './manifest.ts';
import { openRepository } from './open.ts';
import { blockKey } from './repository.ts';

async function withBackups(context: TestContext, backups: Record<string, string[]>) {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-backup-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const repository = await openRepository(directory, {}, systemClock);
  for (const [name, texts] of Object.entries(backups)) {
    const blocks = texts.map((text) => ({ sha256: hash('sha256', text), bytes: text.length, samples: 1 }));
    for (const text of texts) await repository.store.put(blockKey(hash('sha256', text)), Buffer.from(text));
    const ranges = [{ shard: 0, fromMs: 0, toMs: 1, blocks }];
    await repository.putManifest({
      name,
      clusterId: '',
      startedMs: 0,
      shards: 1,
      ranges,
      silences: [],
      pushedGroups: [],
    });
  }
  return { directory, repository };
}

const [old, first, second] = [backupName(1, 'lost'), backupName(2, 'new'), backupName(3, 'new')];

test("deletion keeps shared blocks, other clusters' backups and foreign files", async (context) => {
  const { repository } = await withBackups(context, {
    [old]: ['a'],
    [first]: ['a', 'b', 'ccc'],
    [second]: ['b'],
  });
  await repository.store.put('blocks/notes.txt', Buffer.from('mine'));
  await assert.rejects(repository.choose(undefined), /several clusters, so choose one with --backup/);
  assert.deepEqual(surplusBackups(await repository.names(), second, 2), []);
  assert.equal(
    (await deleteBackups(repository, surplusBackups(await repository.names(), second, 1), systemClock))
      ?.freedBytes,
    3,
  );
  assert.deepEqual(await repository.names(), [old, second]);
  assert.equal((await repository.blockSizes()).size, 2);
  assert.equal(String(await repository.store.get('blocks/notes.txt')), 'mine');
});

test('a block that cannot be deleted is reported, and the other blocks are still deleted', async (context) => {
  const { repository } = await withBackups(context, { [first]: [...'abcdefghijklmnopqrstuvwxyz'] });
  const { store } = repository;
  const [held = ''] = (await repository.blockSizes()).keys();
  const remove = store.delete.bind(store);
  store.delete = (key) => (key === held ? Promise.reject(new Error(`cannot delete ${key}`)) : remove(key));
  assert.deepEqual(await deleteBackups(repository, [first], systemClock), {
    backups: 1,
    freedBytes: 25,
    failures: [`cannot delete ${held}`],
    unusedBlocksLeft: 1,
  });
  assert.deepEqual([...(await repository.blockSizes()).keys()], [held]);
});

test('a backup whose manifest cannot be deleted keeps its blocks', async (context) => {
  const { repository } = await withBackups(context, { [first]: ['a'], [second]: ['a', 'bb'] });
  const { store } = repository;
  const remove = store.delete.bind(store);
  store.delete = (key) => (key.includes(first) ? Promise.reject(new Error('held')) : remove(key));
  assert.deepEqual(await deleteBackups(repository, [first, second], systemClock), {
    backups: 1,
    freedBytes: 2,
    failures: ['held'],
    unusedBlocksLeft: 0,
  });
  assert.deepEqual([await repository.names(), (await repository.blockSizes()).size], [[first], 1]);
});

test('nothing is deleted while a manifest is unreadable or a backup runs', async (context) => {
  const { directory, repository } = await withBackups(context, { [first]: ['a'], [second]: ['b'] });
  await repository.store.put(`backups/${second}.json.gz`, Buffer.from('damaged'));
  await assert.rejects(deleteBackups(repository, [first], systemClock), /cannot read the manifest backups\//);
  const running = new Lock(repository.store, 'backup', systemClock);
  context.after(() => running.release());
  assert.equal(await running.tryAcquire(), true);
  assert.equal(await deleteBackups(repository, [second], systemClock), undefined);
  assert.equal((await repository.blockSizes()).size, 2);

  const longAgo = new Date(Date.now() - 11 * 60_000);
  for (const lock of readdirSync(join(directory, 'locks')))
    utimesSync(join(directory, 'locks', lock), longAgo, longAgo);
  assert.equal((await deleteBackups(repository, [second], systemClock))?.freedBytes, 1);
  assert.deepEqual(readdirSync(join(directory, 'locks')), []);
});

test('a location that is probably mistyped is not treated as a directory', async () => {
  for (const location of ['', 's3:/bucket', 'gcs://bucket', 'azblob://', 'gs://bucket/..'])
    await assert.rejects(openRepository(location, {}, systemClock), /neither a directory nor s3:/);
  await assert.rejects(openRepository('bucket/x', { region: 'r' }, systemClock), /--s3 options need/);
});
