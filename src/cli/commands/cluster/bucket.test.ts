import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../../lib/runtime/testing/index.ts';
import { BucketCommand } from './bucket.ts';

const outage = {
  code: 'bucket_unavailable',
  severity: 'error',
  scope: 'node',
  nodes: ['a'],
  reason: 'HTTP 503',
  remedy: '',
};

/** Follows a recall of 100 bytes through these states, of which the last one stays. */
async function recall(...states: ([state: string, bucketBytes: number] | 'down')[]): Promise<string> {
  const clock = new VirtualClock();
  const dataOf = (path: string): object => {
    if (path === 'cluster') return { verdict: { problems: [outage] } };
    if (path !== 'cluster/bucket') return { blocks: 2, bytes: 100, minTimeMs: 0, maxTimeMs: 1000 };
    const next = (states.length > 1 ? states.shift() : states[0]) ?? 'down';
    if (next === 'down') throw new Error('connection refused');
    return { state: next[0], bucketBytes: next[1] };
  };
  const ask = async (_: string, path: string) => ({ status: 200, line: '', json: { data: dataOf(path) } });
  const printed: unknown[] = [];
  const print = (text: unknown): void => void printed.push(text);
  const done = new BucketCommand({ ask }, { out: print, error: print }, clock, false)
    .recall(true)
    .catch(print);
  do await setImmediate();
  while (clock.runNext());
  await done;
  return printed.join('');
}

test('a recall is followed through a restart of the node', async () => {
  assert.match(
    await recall(['active', 100], 'down', ['recalling', 50], ['recalled', 0]),
    /^Recalling 2 blocks.*retrying: connection refused.*All blocks are on local disks/s,
  );
});

test('a recall that stalls shows the reason once, and fails', async () => {
  const output = await recall(['recalling', 50]);
  assert.equal(output.match(/HTTP 503/g)?.length, 1);
  assert.match(output, /50%.*Error: the recall made no progress for 30m/s);
});

test('a recall that is cancelled fails', async () => {
  assert.match(await recall(['recalling', 50], ['active', 50]), /Error: the recall was cancelled/);
});
