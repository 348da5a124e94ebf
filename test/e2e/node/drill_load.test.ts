/** The faults of `torchring local --drill` that slow nodes down without stopping them. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { freePortRange } from '../../../src/lib/base/testing/ports.ts';
import { currentProgram } from '../../harness/node.ts';

test('local --drill shows that a slow node, a slow disk and a cut link are named, and lose nothing', async () => {
  const words = ['local', `--base-port=${await freePortRange()}`, '--drill=slow-node,slow-disk,cut-link'];
  const { stdout } = await promisify(execFile)(process.execPath, [
    currentProgram,
    ...words,
    '--',
    '--workers=1',
  ]);
  const [slowNode = '', slowDisk = '', cutLink = '', end = ''] = stdout.split('> All nodes are in sync');
  assert.match(slowNode, /> Letting (node-\d) run.*\1 is demoted/s);
  assert.match(slowDisk, /writes take .* is demoted/);
  assert.match(cutLink, /Requests between node-\d and node-\d get no response.* is demoted/);
  assert.match(end, /\nPASSED\.\n$/);
});

test('local --drill shows that a flood of writes is slowed down, and loses nothing', async () => {
  const words = ['local', `--base-port=${await freePortRange()}`, '--drill=flood'];
  const { stdout } = await promisify(execFile)(process.execPath, [
    currentProgram,
    ...words,
    '--',
    '--workers=1',
  ]);
  assert.match(stdout, /ended: [1-9]\d+ requests were accepted, \d+ got 503, and 0 failed/);
  assert.match(stdout, /no change of leader\.\nPASSED\.\n$/);
});
