import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openStoreDirectory } from '../../storage/tsdb/index.ts';
import { batchOf, storeOptions } from '../../storage/tsdb/testing/fixtures.ts';
import { testedEngines } from '../../storage/tsdb/testing/tested_engines.ts';
import { lastStoredMs } from './last_stored.ts';

for (const tested of testedEngines.filter(({ name }) => name !== 'memory'))
  test(`${tested.name}: each sample moves the time of the last write`, { skip: tested.skip }, () =>
    tested.withFolder(async (path, openEngine) => {
      mkdirSync(path, { recursive: true });
      assert.equal(lastStoredMs(path, -1), 0);
      const directory = await openStoreDirectory(join(path, 'store-0'), storeOptions({ openEngine }));
      try {
        const shard = await directory.openShard(1);
        for (const timeMs of [1, 2]) {
          for (const name of readdirSync(path, { recursive: true })) utimesSync(join(path, `${name}`), 5, 5);
          assert.equal(lastStoredMs(path, -1), 5_000);
          await shard.append(batchOf([{ __name__: 'up' }, timeMs, 1]), { epoch: 1, nowMs: 10_000 });
          assert.ok(lastStoredMs(path, -1) > 5_000);
        }
      } finally {
        await directory.close();
      }
    }),
  );
