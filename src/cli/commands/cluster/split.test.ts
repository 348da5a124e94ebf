import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import type { NodeSplitView } from '../../../server/api/index.ts';
import type { NodeResponse } from '../../client/api_client.ts';
import { runSplit } from './split.ts';

/** Runs `split --yes` against a node of eight shards that passes through the states, and stays in the last. */
async function transcript(...states: (NodeSplitView['state'] | 'unreachable')[]): Promise<string[]> {
  const lines: string[] = [];
  const clock = new VirtualClock();
  const ask = async (method: string): Promise<NodeResponse> => {
    assert.equal(method, 'GET');
    setImmediate(() => clock.advance(60_000));
    const state = states.length > 1 ? states.shift() : states[0];
    if (state === 'unreachable') throw new Error('connection refused');
    const nodes = [{ node: 'a', state, sharedBlocks: 2, sharedBytes: 3e6 }];
    return { status: 200, json: { data: { shards: 8, transfers: 0, obstacles: [], nodes } } } as NodeResponse;
  };
  const print = (text: string): void => void lines.push(text.trim());
  await runSplit({ yes: true }, { client: { ask }, clock, out: print, error: print });
  return lines;
}

test('a repeated command follows the split in progress through a restart, and starts no other', async () => {
  assert.deepEqual(await transcript('copying', 'rewriting', 'unreachable', 'unavailable', 'done'), [
    'Following the split into 8 shards that is in progress.',
    'a: rewriting 2 blocks (3.0 MB)',
    'Failed to read the progress; retrying: connection refused',
    'a: unavailable',
    'a: done',
    'The cluster has 8 shards.',
  ]);
});

test('the wait ends when there is no progress', () =>
  assert.rejects(transcript('rewriting'), /no progress for 30 minutes/));
