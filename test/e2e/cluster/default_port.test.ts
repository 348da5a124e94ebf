/** A node without flags uses the default ports, so its tests run in their own network namespace. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { ownNetworkCommand } from '../../stress/replication/network.ts';

const command = ownNetworkCommand(['--test', `${import.meta.dirname}/default_port_cases.ts`]);
const skip = command === undefined && 'needs `ip` and network namespaces';

test('the cases of default ports pass', { skip }, () => {
  assert.ok(command !== undefined);
  // With NODE_TEST_CONTEXT, `node --test` runs nothing and succeeds.
  const env = { ...command.env, NODE_TEST_CONTEXT: undefined };
  const { status, stdout, stderr } = spawnSync(command.program, command.words, { env, encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /pass [1-9]/);
});
