import assert from 'node:assert/strict';
import test from 'node:test';
import { create } from '@bufbuild/protobuf';
import {
  CopiesSchema,
  ExecuteRequestSchema,
  StoreRequestSchema,
} from '../../../proto/gen/torchring/v1/node_pb.ts';
import { LocalWorkers, type WorkerMessage } from '../../actors/index.ts';
import { CodedError, systemClock } from '../../base/index.ts';
import { TestInbox } from '../../runtime/testing/index.ts';
import { noTracer } from '../../tracing/index.ts';
import { emptyOutcome } from '../../tsdb/index.ts';
import type { Admin } from '../backends/admin.ts';
import type { Reports } from '../backends/reports.ts';
import { peerHandlers } from './peer_handlers.ts';

test("cancelling a call ends the worker's part of it", async () => {
  const inbox = new TestInbox<WorkerMessage>('/worker');
  const workers = new LocalWorkers({ shards: 2, stores: 1, workers: 1 });
  workers.set(0, inbox);
  const { execute } = peerHandlers({
    cluster: { noteShared: () => Promise.resolve(), isProvisional: false },
    workers,
    reports: {} as Reports,
    admin: {} as Admin,
    clock: systemClock,
    tracer: noTracer,
  });
  const abort = new AbortController();
  const request = create(ExecuteRequestSchema, { kind: 'partial', shards: [1], payload: new Uint8Array(1) });
  const chunks = execute(request, { from: 'b', signal: abort.signal })[Symbol.asyncIterator]();
  const first = chunks.next();
  abort.abort();
  const [asked, cancel] = inbox.takeAll();
  assert.ok(asked?.type === 'execute');
  assert.deepEqual(cancel, { type: 'cancelExecute', id: asked.id });
  asked.replyTo.fail(new CodedError('canceled', 'gone'));
  await assert.rejects(first, { code: 'canceled' });
});

test('a node records samples stored for an owner without a quorum before it acknowledges them', async () => {
  const inbox = new TestInbox<WorkerMessage>('/worker');
  const workers = new LocalWorkers({ shards: 2, stores: 1, workers: 1 });
  workers.set(0, inbox);
  const events: string[] = [];
  const written = Promise.withResolvers<void>();
  const noteShared = (): Promise<void> => {
    events.push('noted');
    return written.promise;
  };
  const { store } = peerHandlers({
    cluster: { noteShared, isProvisional: false },
    workers,
    reports: {} as Reports,
    admin: {} as Admin,
    clock: systemClock,
    tracer: noTracer,
  });
  /** Encoded as in replication/frames.ts, for shard 1. */
  const statuses = { ok: [1, 1, 1, 0], stale: [1, 1, 1, 2] };
  const copy = async (isAlone: boolean, status: keyof typeof statuses): Promise<void> => {
    const copies = create(CopiesSchema, { shards: [1], isAlone });
    const stored = store(create(StoreRequestSchema, { copies }), {
      from: 'b',
      signal: new AbortController().signal,
    });
    await new Promise(setImmediate);
    const [asked] = inbox.takeAll();
    assert.ok(asked?.type === 'replicate');
    asked.replyTo.ok(Uint8Array.from(statuses[status]));
    await stored;
    events.push('answered');
  };
  await copy(false, 'ok');
  await copy(true, 'stale');
  assert.deepEqual(events.splice(0), ['answered', 'answered']);
  const answered = copy(true, 'ok');
  for (let i = 0; i < 3; i++) await new Promise(setImmediate);
  assert.deepEqual(events, ['noted']);
  written.resolve();
  await answered;
  assert.deepEqual(events, ['noted', 'answered']);
  const copies = create(CopiesSchema, { isAlone: true });
  const signal = new AbortController().signal;
  await store(create(StoreRequestSchema, { copies }), { from: 'b', signal });
  assert.equal(events.at(-1), 'noted', 'and so it does when it is asked for nothing else');
});

test("large partial aggregations of a node's workers are merged into one response", async () => {
  const inbox = new TestInbox<WorkerMessage>('/worker');
  const workers = new LocalWorkers({ shards: 2, stores: 2, workers: 2 });
  for (const index of [0, 1]) workers.set(index, inbox);
  const { signal } = new AbortController();
  const ask = async (kind: string, bytes: number): Promise<number[]> => {
    const asked = { kind, shards: [0, 1], payload: new Uint8Array(1), deadlineMs: 1000, signal };
    const answers = workers.executeForPeer(asked);
    for (const message of inbox.takeAll())
      if (message.type === 'execute') message.replyTo.ok(new Uint8Array(bytes));
    await new Promise((resolve) => setImmediate(resolve));
    for (const message of inbox.takeAll())
      if (message.type === 'combine') message.replyTo.ok(new Uint8Array(message.answers.length));
    return (await answers).map(({ length }) => length);
  };
  assert.deepEqual(await ask('partial', 50_000), [2]);
  assert.deepEqual(await ask('partial', 500), [500, 500]);
  assert.deepEqual(await ask('select', 50_000), [50_000, 50_000]);
});

test('samples stored without a quorum are not acknowledged to a node that has one', async () => {
  const inbox = new TestInbox<WorkerMessage>('/worker');
  const workers = new LocalWorkers({ shards: 2, stores: 1, workers: 1 });
  workers.set(0, inbox);
  const cluster = { noteShared: () => Promise.resolve(), isProvisional: false };
  const { store } = peerHandlers({
    cluster,
    workers,
    reports: {} as Reports,
    admin: {} as Admin,
    clock: systemClock,
    tracer: noTracer,
  });
  const write = async (hasQuorum: boolean): Promise<string | undefined> => {
    const request = create(StoreRequestSchema, { writes: [{ shard: 1, hasQuorum }] });
    const stored = store(request, { from: 'b', signal: new AbortController().signal });
    const [asked] = inbox.takeAll();
    if (asked?.type === 'append') {
      // The quorum is lost while it waits for a replica.
      cluster.isProvisional = true;
      asked.replyTo.ok(emptyOutcome());
    }
    const { results } = await stored;
    return results[0]?.errorCode;
  };
  assert.equal(await write(true), 'unavailable');
  assert.equal(await write(true), 'unavailable', 'and then it is not even asked for');
  assert.equal(await write(false), '');
});
