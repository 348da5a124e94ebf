import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { ownNetworkCommand } from '../stress/replication/network.ts';

/** Runs the tests of `file` in a network namespace that has only loopback. */
export function testInOwnNetwork(name: string, file: string, missing: string | false = false): void {
  const command = ownNetworkCommand(['--test', file]);
  test(name, { skip: missing || (command === undefined && 'needs `ip` and network namespaces') }, () => {
    assert.ok(command !== undefined);
    // With NODE_TEST_CONTEXT, `node --test` runs nothing and succeeds.
    const env = { ...command.env, NODE_TEST_CONTEXT: undefined };
    const { status, stdout, stderr } = spawnSync(command.program, command.words, { env, encoding: 'utf8' });
    assert.equal(status, 0, stdout + stderr);
    assert.match(stdout, /pass [1-9]/);
  });
}
