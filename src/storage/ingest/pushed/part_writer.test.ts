import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { emptyTable } from '../../../cluster/index.ts';
import {
  Fingerprinter,
  RemoteWriteDecoder,
  uncompressWrite,
  withFingerprints,
} from '../../../formats/remote/index.ts';
import { pushedBody } from '../../../formats/remote/testing/pushed_bodies.ts';
import { CodedError, silentLogger } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import type { ClientOrigin } from '../../shards/index.ts';
import { emptyOutcome } from '../ingest_outcome.ts';
import type { Router } from '../router.ts';
import { loneWorker } from '../testing/lone_worker.ts';
import { decodeResponse, encodePart } from './part_codec.ts';
import { heldBytesMax, PartWriter } from './part_writer.ts';

const rules = { protocol: 1, zeroSamples: false } as const;
const sender = { rules, key: JSON.stringify(rules) };
const never = new AbortController().signal;
const partOf = (timeMs: number, name = 'm') =>
  uncompressWrite(pushedBody(1, [{ __name__: name }], timeMs), 1e6).slice();

/** `stored` has the timestamp of each part, in the order in which they were started. */
function owner(storing: Promise<void> = Promise.resolve(), { isLong = false } = {}) {
  const clock = new VirtualClock();
  const stored: (number | undefined)[] = [];
  const origins = new Map<number | undefined, ClientOrigin>();
  const ingest: Router['ingest'] = async ({ timestamps }, origin) => {
    stored.push(timestamps[0]);
    origins.set(timestamps[0], origin as ClientOrigin);
    if (!isLong) (origin as ClientOrigin).onStarted?.();
    await storing;
    return emptyOutcome();
  };
  const writer = new PartWriter({
    view: { self: 'a', table: emptyTable(1) },
    router: { ingest },
    clock,
    log: silentLogger,
  });
  const serve = (kind: string, payload: Uint8Array, signal = never) =>
    writer.serve({ kind, payload, shards: [0], deadlineMs: 1_000 }, signal);
  const send = async (
    own: number,
    { previous = 0, body = partOf(own) as Uint8Array, signal = never, entry = 1 } = {},
  ) =>
    decodeResponse(
      await serve(
        'part',
        encodePart({ number: { entry, own, previous }, sender, isCompressed: false, body }),
        signal,
      ),
    );
  const fingerprinter = new Fingerprinter(Buffer.from(writer.decoders.offeredKey ?? '', 'hex'));
  return {
    clock,
    stored,
    /** The parts whose next append would be stored behind newer samples. */
    overtaken: () => stored.filter((timeMs) => origins.get(timeMs)?.mayBeOvertaken?.()),
    serve,
    send,
    printed: (part: Uint8Array) => withFingerprints(part, fingerprinter).slice(),
  };
}

test('a part that lacks labels keeps its turn, and those behind it learn at once what they lack', async () => {
  const { send, printed, stored } = owner();
  await send(1);
  assert.partialDeepStrictEqual(await send(2, { body: printed(partOf(2, 'new')) }), { missing: [0] });
  assert.partialDeepStrictEqual(await send(3, { body: printed(partOf(3, 'new')) }), { missing: [0] });
  const known = send(4, { body: printed(partOf(4)) });
  await send(9, { entry: 2 });
  await Promise.all([send(3, { body: partOf(3, 'new') }), send(2, { body: partOf(2, 'new') }), known]);
  assert.deepEqual(stored, [1, 9, 2, 3, 4]);
});

test('a part waits for the one that it has overtaken, for 2 s at most', async () => {
  const { send, stored, clock } = owner();
  await Promise.all([send(3, { previous: 2 }), send(2, { previous: 1 }), turn().then(() => send(1))]);
  const orphan = send(5, { previous: 4 });
  clock.advance(1_999);
  await turn();
  assert.deepEqual(stored, [1, 2, 3]);
  clock.advance(1);
  await orphan;
  assert.deepEqual([stored, clock.pending], [[1, 2, 3, 5], 0]);
});

test('a part that arrives after a later one has stopped waiting for it is stored as overtaken', async () => {
  const { send, stored, overtaken, clock } = owner();
  const second = send(2, { previous: 1 });
  clock.advance(2_000);
  await second;
  assert.deepEqual(overtaken(), []);
  await send(1);
  assert.deepEqual([stored, overtaken()], [[2, 1], [1]]);
});

test('long parts that wait for a slow shard hold up a later part for 2 s in all', async () => {
  const storing = Promise.withResolvers<void>();
  const { send, stored, overtaken, clock } = owner(storing.promise, { isLong: true });
  const responses = [send(1), send(2), send(3)];
  clock.advance(1_000);
  responses.push(send(4));
  await turn();
  assert.deepEqual([stored, overtaken()], [[1], []]);
  clock.advance(1_000);
  await turn();
  assert.deepEqual(
    [stored, overtaken()],
    [
      [1, 2, 3, 4],
      [1, 2, 3],
    ],
  );
  storing.resolve();
  await Promise.all(responses);
  assert.equal(clock.pending, 0);
});

test('a part that is cancelled while it waits is not stored, and holds up no other', async () => {
  const { send, stored } = owner();
  const abort = new AbortController();
  const cancelled = assert.rejects(send(2, { previous: 1, signal: abort.signal }), { code: 'canceled' });
  abort.abort(new CodedError('canceled', 'the request was cancelled'));
  await Promise.all([send(3, { previous: 2 }), send(1), cancelled]);
  assert.deepEqual(stored, [1, 3]);
});

test('an owner refuses parts beyond its budget until others are stored', async () => {
  const storing = Promise.withResolvers<void>();
  const { send, stored } = owner(storing.promise);
  // Field 9 is unknown, and has 2^26 bytes.
  const large = Buffer.concat([
    partOf(1),
    Uint8Array.of(0x4a, 0x80, 0x80, 0x80, 0x20),
    new Uint8Array(heldBytesMax),
  ]);
  const first = send(1, { body: large });
  assert.partialDeepStrictEqual(await send(2), {
    isOwnerFull: true,
    unavailableError: 'a has too many writes that wait to be stored',
  });
  storing.resolve();
  await first;
  await send(3);
  assert.deepEqual(stored, [1, 3]);
});

test('a bug in a decoder is logged and gets a 503, and an unreadable request keeps its 400', async (context) => {
  const errors: unknown[] = [];
  const log = Object.create(silentLogger, {
    error: { value: (_: unknown, text: string) => errors.push(text) },
  });
  const writes = loneWorker(async () => emptyOutcome(), new VirtualClock(), log);
  assert.equal((await writes.write({ ...rules, body: Uint8Array.of(1, 0, 0x0a) })).status, 400);
  assert.deepEqual(errors, []);
  for (const method of ['decodeRequest', 'decodePart'] as const)
    context.mock.method(RemoteWriteDecoder.prototype, method, () => {
      throw new TypeError('a bug');
    });
  const response = await writes.write({ ...rules, body: pushedBody(1, [{ __name__: 'm' }], 1) });
  assert.partialDeepStrictEqual(response, { status: 503, message: 'internal error: a bug' });
  assert.equal(errors.length, 1);
  assert.partialDeepStrictEqual(await owner().send(1), { unavailableError: 'internal error: a bug' });
});
