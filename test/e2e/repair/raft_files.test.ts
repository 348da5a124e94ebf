import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { BootstrapRecord } from '../../../src/cluster/raft/bootstrap_types.ts';
import type { StoredRaft } from '../../../src/cluster/raft/types.ts';
import { openClusterStorage } from '../../../src/cluster/storage/recovery.ts';
import { Problems, Registry, silentLogger, systemClock } from '../../../src/lib/base/index.ts';
import { cutOff, flipBit, largestFile } from './damage.ts';

const root = mkdtempSync(join(tmpdir(), 'torchring-recovery-'));
after(() => rmSync(root, { recursive: true }));
const bootstrap = { selfId: 'a#1', group: { groupId: 'g', voters: ['a#1'] }, promise: undefined };
const entryCount = 20;

const damages: Record<string, (path: string) => void> = {
  'a flipped bit in the bootstrap record': (path) => flipBit(largestFile(path, /\.log$/), 0.0001),
  'a flipped bit in the last entry': (path) => flipBit(largestFile(path, /\.log$/), 0.99),
  'a lost tail': (path) => cutOff(largestFile(path, /\.log$/), 0.8),
  'a damaged manifest': (path) => flipBit(largestFile(path, /^MANIFEST/), 0.5),
};

/** The node bootstraps alone; the last entry names the voters. */
async function reopened(
  voters: string[],
  damage: (path: string) => void,
): Promise<StoredRaft & { bootstrap: BootstrapRecord | undefined; problems: string[] }> {
  const path = join(mkdtempSync(join(root, 'node-')), 'control');
  const deps = { clock: systemClock, log: silentLogger };
  const storage = await openClusterStorage(path, { ...deps, registry: new Registry() });
  await storage.saveBootstrap(bootstrap);
  for (let index = 1; index <= entryCount; index++) {
    const entry = { index, term: 3, command: new Uint8Array(8_000).fill(index) };
    await storage.persist({
      hardState: { term: 3, vote: 'a#1' },
      entries: [index === entryCount ? { ...entry, voters } : entry],
    });
  }
  await storage.close();
  damage(path);
  const registry = new Registry();
  const again = await openClusterStorage(path, { ...deps, registry });
  const found = { ...(await again.load()), bootstrap: await again.loadBootstrap() };
  await again.close();
  return {
    ...found,
    problems: Problems.of(registry)
      .list()
      .map(({ code }) => code),
  };
}

test('an intact log is left alone', async () => {
  const found = await reopened(['a#1', 'b#1'], () => undefined);
  assert.deepEqual([found.bootstrap, found.entries.length, found.problems], [bootstrap, entryCount, []]);
});

for (const [name, damage] of Object.entries(damages)) {
  test(`after ${name}, a node with peers keeps its group and gives up its Raft id`, async () => {
    const found = await reopened(['a#1', 'b#1'], damage);
    assert.deepEqual(found.bootstrap, { ...bootstrap, selfId: '', group: { groupId: 'g', voters: [] } });
    assert.deepEqual([found.entries, found.problems], [[], ['raft_log_quarantined']]);
  });

  test(`after ${name}, a single node keeps the readable entries`, async () => {
    const found = await reopened(['a#1'], damage);
    assert.deepEqual(
      [found.bootstrap, found.hardState.term, found.problems],
      [bootstrap, 3, ['raft_log_quarantined']],
    );
    assert.ok(found.entries.length >= 15, `${found.entries.length} entries`);
  });
}
