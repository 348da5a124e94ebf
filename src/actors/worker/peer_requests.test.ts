import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CodedError, systemClock } from '../../lib/base/index.ts';
import { isCall } from '../../lib/calls/testing/index.ts';
import {
  type ChannelRequest,
  requestKinds,
  type ShardBatch,
  ShardBatchesWriter,
} from '../../lib/rpc/index.ts';
import { TestInbox } from '../../lib/runtime/testing/index.ts';
import { noTracer } from '../../lib/tracing/index.ts';
import { type ControlMessage, noteUnlistedCall, PeerChannel } from '../../storage/shards/index.ts';
import { emptyOutcome } from '../../storage/tsdb/index.ts';
import { PeerRequests } from './peer_requests.ts';

type Parts = ConstructorParameters<typeof PeerRequests>[0];

const newView = () => ({
  isAt: () => true,
  awaitSplits: async () => undefined,
  self: 'a',
  isProvisional: false,
  deletions: { last: 7 } as never,
});

/** A worker that has the even shards. */
function serverOf(
  parts: Partial<Parts>,
): (request: Partial<ChannelRequest>) => Promise<readonly Uint8Array[]> {
  const hosted = { isMine: (shard: number) => shard % 2 === 0 };
  const requests = new PeerRequests({
    view: { isAt: () => true },
    deletionFence: { pass: (read) => read() },
    hosted,
    clock: systemClock,
    tracer: noTracer,
    ...parts,
  } as Parts);
  const defaults = { kind: '', shards: [0], payload: new Uint8Array(), deadlineMs: 1_000 };
  return (request) => requests.serve({ ...defaults, ...request }, new AbortController());
}

test('what an owner stores without a quorum does not count for a sender that has one', async () => {
  const view = newView();
  let appends = 0;
  const append = async () => {
    appends++;
    view.isProvisional = true;
    return emptyOutcome();
  };
  const serve = serverOf({ view, received: { append } });
  const batch = new Uint8Array();
  const write = { shard: 0, epoch: 0, bypassOutOfOrder: false, batch, placedSince: 0, isAcknowledged: true };
  const batches = new ShardBatchesWriter();
  batches.add(write);
  const payload = batches.finish();
  const send = (hasQuorum: boolean) => serve({ kind: requestKinds.appends, payload, hasQuorum });
  await assert.rejects(send(true), /a has no quorum/);
  await assert.rejects(send(true), /a has no quorum/);
  assert.equal(appends, 1, 'the quorum was lost during the first, and the second is not attempted');
  await send(false);
});

test('the parts of a write for one node are one request, and each has its own outcome from its worker', async () => {
  const view = newView();
  const known = new Set<unknown>();
  const append = async ({ shard, batch }: ShardBatch, request?: { lastDeletion?: number }) => {
    known.add(request?.lastDeletion);
    if (shard === 2) throw new CodedError('not_owner', 'moved');
    return { ...emptyOutcome(), appended: shard, verdicts: batch };
  };
  const workers = [0, 1].map((index) =>
    serverOf({ view, hosted: { isMine: (shard) => shard % 2 === index }, received: { append } }),
  );
  const kinds: string[] = [];
  const request = async ({ payload, ...sent }: ChannelRequest) => {
    kinds.push(sent.kind);
    const byWorker = Map.groupBy(sent.shards, (shard) => workers[shard % 2] ?? assert.fail());
    return (
      await Promise.all(
        [...byWorker].map(([serve, shards]) => serve({ ...sent, payload: payload.slice(), shards })),
      )
    ).flat();
  };
  const client = { request };
  const write = () => {
    const peers = new PeerChannel(
      { hasQuorum: true, deletions: { last: 3 } } as never,
      { to: () => client } as never,
      noTracer,
    );
    const part = { epoch: 0, bypassOutOfOrder: false, placedSince: 0, isAcknowledged: true };
    const outcomes = [1, 2, 4].map((shard) =>
      peers.append('a', { ...part, shard, batch: Uint8Array.of(shard, 7) }, 5_000).then(
        ({ appended, verdicts }) => `${appended} ${verdicts}`,
        ({ code }) => code,
      ),
    );
    return Promise.all(outcomes);
  };
  assert.deepEqual(await write(), ['1 1,7', 'not_owner', '4 4,7']);
  assert.deepEqual(kinds, ['appends']);
  assert.deepEqual([...known], [3]);
  view.isProvisional = true;
  assert.deepEqual(await write(), Array(3).fill('shard_unavailable'));
});

test('frames of an owner without a quorum are acknowledged only after the node has noted them', async () => {
  const control = new TestInbox<ControlMessage>('/control');
  const serve = serverOf({ control, replicate: async (frames) => frames });
  // Encoded statuses of shard 0.
  const [ok, stale] = [Uint8Array.of(1, 1, 0, 0), Uint8Array.of(1, 1, 0, 2)];
  const send = (payload: Uint8Array, isProvisional: boolean) =>
    serve({ kind: requestKinds.replicate, payload, isProvisional });
  await send(ok, false);
  await send(stale, true);
  assert.deepEqual(control.takeAll(), []);
  const acknowledged = send(ok, true);
  assert.equal(await Promise.race([acknowledged, setImmediate('waits')]), 'waits');
  const note = control.take();
  assert.ok(isCall(noteUnlistedCall, note));
  note.replyTo.ok(undefined);
  assert.deepEqual(await acknowledged, [ok]);
});

test("a follower does not acknowledge clients' samples to an owner that lacks one of its deletions", async () => {
  const control = new TestInbox<ControlMessage>('/control');
  const view = newView();
  const serve = serverOf({ view, control, replicate: async (frames) => frames });
  const send = async (request: Partial<ChannelRequest>) => {
    const payload = Uint8Array.of(1, 1, 0, 0);
    const response = serve({ kind: requestKinds.replicate, payload, isProvisional: true, ...request });
    await setImmediate();
    const note = control.take();
    assert.ok(isCall(noteUnlistedCall, note));
    note.replyTo.ok(undefined);
    return response;
  };
  const backdating = { untilMs: 9, ageMs: 1 };
  await assert.rejects(send({ backdating, lastDeletion: 6 }), /knows a deletion that the owner lacks/);
  await send({ backdating, lastDeletion: 7 });
  await send({ lastDeletion: 6 });
});

test("a request with other workers' shards is divided, and large partial aggregates leave as one response", async () => {
  const count = async (kind: string, shards: number[], bytes: number): Promise<number> => {
    const serve = serverOf({
      executions: { run: async () => new Uint8Array(bytes) },
      peers: { toOwnWorkers: async () => [new Uint8Array(bytes), new Uint8Array(bytes)] },
    });
    return (await serve({ kind, shards })).length;
  };
  assert.equal(await count('select', [0, 2], 50_000), 1);
  assert.equal(await count('select', [0, 1], 50_000), 2);
  assert.equal(await count('partial', [0, 1], 500), 2);
  assert.equal(await count('partial', [0, 1], 50_000), 1);
});
