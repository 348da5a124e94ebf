import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import {
  type ExecuteChunk,
  ExecuteChunkSchema,
  type ExecuteRequest,
} from '../../proto/gen/torchring/v1/node_pb.ts';
import { Registry, seededRandom, silentLogger, systemClock } from '../../src/base/index.ts';
import { type ClusterNode, startCluster } from '../../src/cluster/index.ts';
import { executeRequest } from '../../src/node/index.ts';
import type { CallOptions } from '../../src/rpc/grpc/client.ts';
import { LinkSpeed } from '../../src/rpc/link_speed.ts';
import { requestFromNode, requestUnlessSilent } from '../../src/rpc/node_requests.ts';
import { chunksOf, packed, pieceBytes, Responses } from '../../src/rpc/response_chunks.ts';
import { VirtualClock } from '../../src/runtime/testing/index.ts';

/** A node alone, which can call itself as others would. */
async function start(context: TestContext): Promise<ClusterNode> {
  const dataPath = await mkdtemp(join(tmpdir(), 'torchring-answers-'));
  const node = await startCluster(
    {
      ...{ nodeId: 'a', clusterName: 'test', secret: '', listenAddress: '127.0.0.1:0', httpAddress: '' },
      ...{ alertmanagerAddress: '', zone: '', role: 'node', version: '1', configHash: '', join: [] },
      ...{ expect: 1, shards: 4, dataPath },
    },
    { clock: systemClock, random: seededRandom(1), log: silentLogger, registry: new Registry() },
  );
  context.after(async () => {
    await node.stop();
    await rm(dataPath, { recursive: true });
  });
  return node;
}

const responseOf = (length: number): Uint8Array<ArrayBuffer> =>
  new Uint8Array(length).map((_, i) => i ^ (i >> 10));

const request = () => executeRequest({ kind: 'select', shards: [0], payload: new Uint8Array(1) });
const signal = new AbortController().signal;

test('an answer larger than any message arrives whole, between others', async (context) => {
  const node = await start(context);
  const responses = [3, 70 << 20, 0, pieceBytes, 200_000].map((length) => responseOf(length));
  node.handle({
    store: () => Promise.reject(new Error('not asked')),
    async *execute({ pieceBytes: pieces }) {
      yield create(ExecuteChunkSchema, { isAtWork: true });
      for (const response of responses) yield* chunksOf(await packed(response, false), pieces);
    },
  });
  const got = await requestFromNode(node.client('a'), request(), { deadlineMs: 60_000, signal });
  assert.deepEqual(
    got.map((response) => Buffer.compare(response, responses[got.indexOf(response)] as Uint8Array)),
    responses.map(() => 0),
  );
});

test('who knows of no pieces gets none, and what does not fit together is no answer', async () => {
  const response = { bytes: responseOf(3 << 20), unpackedBytes: 0 };
  const whole = chunksOf(response, 0).next();
  assert.equal(whole.value?.payload, response.bytes);
  const responses = new Responses();
  const [first] = chunksOf(response, 1 << 20);
  assert.ok(first);
  responses.take(first);
  assert.throws(() => responses.take(first), { code: 'bad_answer' });
  await assert.rejects(responses.whole(), { code: 'bad_answer' });
});

test('a node that hangs while it answers is given up after a second, one that works is not', async () => {
  const clock = new VirtualClock();
  const { promise: hangs, resolve: hung } = Promise.withResolvers<void>();
  const client = {
    execute(_: unknown, take: (chunk: ExecuteChunk) => void, { signal: ended }: CallOptions): Promise<void> {
      for (let i = 0; i < 20; i++) {
        clock.advance(250);
        take(create(ExecuteChunkSchema, { isAtWork: true }));
      }
      hung();
      return new Promise((_, reject) => ended?.addEventListener('abort', () => reject(new Error('ended'))));
    },
  };
  const asked = requestUnlessSilent(client, request(), { deadlineMs: 60_000, signal }, clock);
  const rejected = assert.rejects(asked, { code: 'peer_silent' });
  await hangs;
  clock.advance(1_000);
  await rejected;
  assert.equal(clock.pending, 0);
});

test('answers are compressed while the way is slow, and only then', async () => {
  const clock = new VirtualClock();
  const speed = new LinkSpeed(clock);
  const random = seededRandom(1);
  const response = new Uint8Array(6 << 20).map(() => random.below(8));
  const isCompressedAt = async (megabytesPerSecond: number): Promise<boolean> => {
    let sent = 0;
    const execute = async (asked: ExecuteRequest, take: (chunk: ExecuteChunk) => void): Promise<void> => {
      for (const chunk of chunksOf(await packed(response, asked.wantsZstd), asked.pieceBytes)) {
        sent += chunk.payload.length;
        clock.advance(chunk.payload.length / megabytesPerSecond / 1000);
        take(chunk);
      }
    };
    assert.deepEqual(await requestFromNode({ execute }, request(), { deadlineMs: 60_000, speed }), [
      response,
    ]);
    return sent < response.length;
  };
  const seen: boolean[] = [];
  for (const rate of [500, 10, 500, 10, 10, 10, 500, 500]) seen.push(await isCompressedAt(rate));
  assert.deepEqual(seen, [false, false, false, false, false, true, true, false]);
});
