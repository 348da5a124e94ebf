import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import test from 'node:test';
import { withFolder } from '../../storage/tsdb/testing/fixtures.ts';
import { openDataDirectory } from '../storage/data_directory.ts';
import { resolveNodeFlags } from './flag_values.ts';

const resolve = (flags: Record<string, string>, exists = (_path: string) => false) =>
  resolveNodeFlags(
    new Map(Object.entries(flags).map(([name, value]) => [name, [value]])),
    {},
    (path) => path.endsWith('.yml') || exists(path),
  );

test('agent mode has its own directory and retention', () => {
  const agent = { agent: 'true' };
  assert.partialDeepStrictEqual(resolve(agent), { storagePath: 'data-agent/', retentionTimeMs: 14_400_000 });
  assert.equal(resolve({ ...agent, 'storage.tsdb.path': 'volume' }).storagePath, 'volume');
  assert.equal(
    resolve({ ...agent, 'storage.tsdb.path': 'volume', 'storage.agent.path': 'own' }).storagePath,
    'own',
  );
  assert.throws(
    () => resolve({ 'storage.agent.path': 'own' }),
    /--storage.agent.path can only be used with --agent/,
  );
  assert.throws(
    () => resolve({ ...agent, 'storage.tsdb.retention.time': '1d' }),
    /cannot be used with --agent/,
  );
});

test("--agent refuses a server's data, and its cluster name keeps it out of a cluster of servers", () =>
  withFolder(async (folder) => {
    const start = (name: string, more: Record<string, string>) => {
      const flags = resolve({ 'storage.tsdb.path': `${folder}/${name}`, ...more }, existsSync);
      openDataDirectory({ ...flags, path: flags.storagePath, shards: 1, stores: 1, engine: 'level' });
      return flags;
    };
    const server = start('server', {});
    assert.throws(
      () => start('server', { agent: 'true' }),
      /--agent cannot be used on \S+server, because it holds a server's data/,
    );
    for (let starts = 0; starts < 2; starts++) {
      const agent = start('agent', { agent: 'true' });
      assert.deepEqual([agent.isAgent, agent.clusterName], [true, `${server.clusterName}-agent`]);
    }
    assert.throws(() => start('agent', {}), /was made with --cluster.name \S+-agent/);
  }));
