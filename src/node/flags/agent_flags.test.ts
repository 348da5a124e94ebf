import assert from 'node:assert/strict';
import test from 'node:test';
import { resolveNodeFlags } from './flag_values.ts';

const resolve = (flags: Record<string, string>) =>
  resolveNodeFlags(new Map(Object.entries(flags).map(([name, value]) => [name, [value]])), {}, () => true);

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
