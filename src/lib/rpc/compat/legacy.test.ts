/** The client's translation to Store and Execute, against the server's translation back. `npm run test:upgrade` runs each against 0.2.0. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CodedError, silentLogger, systemClock } from '../../base/index.ts';
import { ChannelClient } from '../channel/client.ts';
import { type ChannelRequest, requestKinds } from '../channel/messages.ts';
import { closedError } from '../channel/pipe.ts';
import { ChannelServer, type Serve } from '../channel/server.ts';
import { decodeOutcome, decodeShardBatch, encodeOutcome, encodeShardBatch } from '../channel/write_codec.ts';
import { ClientPool } from '../grpc/client.ts';
import type { NodeHandlers } from '../grpc/grpc_service.ts';
import { NodeServer } from '../grpc/node_server.ts';
import { loadCredentials } from '../grpc/tls.ts';

const identity = { clusterName: 'c', secret: '', nodeId: 'a', protocolMin: 1, protocolMax: 2 };
const deps = { clock: systemClock, log: silentLogger };
const payload = Uint8Array.of(1, 2, 3);
const deadlineMs = 60_000;

async function connect(context: TestContext, serve: Serve) {
  const seen: (ChannelRequest & { readonly isForWorker: boolean })[] = [];
  const channel: NodeHandlers['channel'] = (pipe, { shard }) => {
    const record: Serve = (request, caller) => {
      seen.push({ ...request, isForWorker: shard !== undefined });
      return serve(request, caller);
    };
    new ChannelServer(pipe, record, systemClock);
  };
  const credentials = await loadCredentials(undefined, deps);
  const handlers = new Proxy({} as NodeHandlers, { get: () => channel });
  const server = new NodeServer({ identity, credentials, handlers }, deps);
  const address = `127.0.0.1:${await server.start('127.0.0.1:0')}`;
  const pool = new ClientPool({ identity, credentials: credentials.client, serverName: undefined }, deps);
  const client = new ChannelClient(pool.openPipe({ address, isLegacy: true }, 0), { peer: 'b', ...deps });
  context.after(() => {
    client.close(closedError('done'));
    pool.close();
    server.stop();
  });
  return { client, seen };
}

test('writes and replication keep their fields, outcomes and errors', async (context) => {
  const outcome = { ...decodeOutcome(new Uint8Array(10)), appended: 2, tooOld: 1, firstError: 'too old' };
  const { client, seen } = await connect(context, async ({ kind, shards }) => {
    if (shards[0] === 7) throw new CodedError('not_owner', 'shard 7 has moved');
    return kind === requestKinds.append ? [encodeOutcome(outcome)] : [payload, payload];
  });
  const write = {
    shard: 5,
    epoch: 2,
    bypassOutOfOrder: true,
    batch: payload,
    placedSince: 9,
    isPromised: true,
  };
  const append = (shard: number): Promise<Uint8Array[]> =>
    client.request({
      ...{ kind: requestKinds.append, shards: [shard], deadlineMs, hasQuorum: true },
      payload: encodeShardBatch({ ...write, shard }),
    });
  assert.deepEqual((await append(5)).map(decodeOutcome), [outcome]);
  assert.deepEqual(decodeShardBatch(seen[0]?.payload as Uint8Array), write);
  assert.partialDeepStrictEqual(seen[0], { hasQuorum: true, isForWorker: true });
  await assert.rejects(append(7), { code: 'not_owner' });
  for (const isProvisional of [false, true]) {
    const frames = { kind: requestKinds.replicate, shards: [1, 2], payload, isProvisional };
    assert.deepEqual(await client.request({ ...frames, deadlineMs }), [payload, payload]);
    assert.partialDeepStrictEqual(seen.at(-1), frames);
  }
  await client.request({ kind: requestKinds.noteUnlisted, shards: [], payload, deadlineMs });
  assert.partialDeepStrictEqual(seen.at(-1), { kind: requestKinds.noteUnlisted, isForWorker: false });
});

test('large results arrive whole, and cancellation reaches the handler', async (context) => {
  const responses = [3, 3 << 20, 0, 256 << 10].map((length) =>
    new Uint8Array(length).map((_, i) => i ^ (i >> 10)),
  );
  const abort = new AbortController();
  const cancelled = Promise.withResolvers<Uint8Array[]>();
  const { client, seen } = await connect(context, async ({ kind }, { signal }) => {
    if (kind !== 'slow') return responses;
    signal.addEventListener('abort', () => cancelled.resolve([]));
    abort.abort(new Error('not wanted'));
    return cancelled.promise;
  });
  const request = { kind: 'select', shards: [4], payload, traceparent: 't' };
  assert.deepEqual(await client.request({ ...request, deadlineMs }), responses);
  assert.partialDeepStrictEqual(seen[0], { ...request, isForWorker: true });
  await assert.rejects(
    client.request({ kind: 'slow', shards: [], payload, deadlineMs }, abort.signal),
    /not wanted/,
  );
  await cancelled.promise;
  assert.equal(seen[1]?.isForWorker, false);
});
