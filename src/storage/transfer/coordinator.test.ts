import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { type CoordinatorDeps, coordinateTransfer } from './coordinator.ts';
import { decodeMessage, encodeMessage } from './protocol.ts';

/** One shard on three nodes, which respond as given. */
async function coordinate(request: object, responses: Record<string, object>) {
  const calls: string[] = [];
  const nodes = ['a', 'b', 'c'];
  const deps = {
    clock: systemClock,
    cluster: {
      shards: { table: () => ({ version: 1, shards: [{ owner: 'a', inSync: nodes, replicas: nodes }] }) },
      members: { get: () => ({ state: 'alive' }) },
    },
    execute: async (node: string, payload: Uint8Array) => {
      calls.push(`${node} ${decodeMessage<{ mode?: string }>(payload).header.mode ?? ''}`.trim());
      return encodeMessage(responses[node] ?? { added: 0 });
    },
  } as unknown as CoordinatorDeps;
  const response = await coordinateTransfer(encodeMessage({ shard: 0, shards: 1, ...request }), deps);
  return { calls: calls.join(', '), response: decodeMessage(response).header };
}

const write = { type: 'write', mode: 'ifMissing', placedSince: 0 };

test('a block that the owner has already is stored again only if a replica lacks some of it', async () => {
  assert.equal((await coordinate(write, { a: { added: 1 } })).calls, 'a ifMissing');
  assert.equal((await coordinate(write, {})).calls, 'a ifMissing, b check, c check');
  assert.equal(
    (await coordinate(write, { c: { added: 1 } })).calls,
    'a ifMissing, b check, c check, a always',
  );
  assert.deepEqual(await coordinate({ ...write, mode: 'check' }, { c: { added: 1 } }), {
    calls: 'a check, b check, c check',
    response: { added: 1 },
  });
});

test('a block that a replica finds too long or misplaced, and so cannot check, is not acknowledged', async () => {
  for (const reason of ['isTooLong', 'isMisplaced']) {
    const refusal = { added: 0, [reason]: true };
    assert.deepEqual((await coordinate(write, { c: refusal })).response, refusal);
  }
});

test('reads go to the in-sync replica with the longest history', async () => {
  const from = (fromMs: number, replica: string) => ({ ranges: [{ fromMs, replica }] });
  const { response } = await coordinate(
    { type: 'ranges' },
    { a: from(5, 'a'), b: from(2, 'b'), c: { ranges: [] } },
  );
  assert.deepEqual(response, from(2, 'b'));
  const read = { type: 'read', fromMs: 0, toMs: 1 };
  assert.equal((await coordinate({ ...read, replica: 'b' }, {})).calls, 'b');
  assert.equal((await coordinate({ ...read, replica: 'gone' }, {})).calls, 'a');
});

test('a malformed request is refused', async () => {
  for (const request of [
    { ...write, shard: 1 },
    { ...write, mode: 'x' },
    { ...write, shards: undefined },
    { type: 'read' },
    { type: 'x' },
  ])
    await assert.rejects(coordinate(request, {}), { code: 'bad_data' });
});
