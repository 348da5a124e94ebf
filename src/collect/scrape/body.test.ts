import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { type Body, type BodyOptions, BodyRoom, ReceivedBody, unpackBody } from './body.ts';

const megabyte = 1024 * 1024;
const encodings = { gzip: gzipSync, zstd: zstdCompressSync };

async function read(
  sent: Uint8Array,
  room: BodyRoom,
  {
    bytesMax = 0,
    grow = () => true,
    ...changes
  }: Partial<BodyOptions> & { bytesMax?: number; grow?: (bytes: number) => boolean } = {},
): Promise<Body> {
  const received = new ReceivedBody(room, bytesMax, { grow });
  try {
    for (let at = 0; at < sent.length; at += 64 * 1024) {
      // A copy: the body may do with a chunk what it likes.
      received.take(new Uint8Array(sent.subarray(at, at + 64 * 1024)));
    }
    const signal = new AbortController().signal;
    return await unpackBody(received, { encoding: '', bytesExpected: 0, signal, ...changes }, room);
  } catch (error) {
    received.release();
    throw error;
  }
}

test('bodies come out as they were sent, whatever was expected of their size', async () => {
  for (const bytes of [0, 10, 100_000, 5 * megabyte, 20 * megabyte]) {
    const sent = Buffer.alloc(bytes, `${bytes} bytes\n`);
    for (const [encoding, compress] of [['', Buffer.from], ...Object.entries(encodings)] as const) {
      const compressed = compress(sent);
      for (const bytesExpected of [0, bytes, 6 * megabyte, 40 * megabyte]) {
        const room = new BodyRoom();
        const body = await read(compressed, room, { encoding, bytesExpected });
        assert.ok(sent.equals(body.bytes), `${encoding} ${bytes}, ${bytesExpected} expected`);
        body.release();
        assert.equal(room.unpacking.size, 0);
      }
    }
  }
});

test('a body that outgrows its memory says how much it needs, unless it can never fit', async () => {
  const [room, large] = [new BodyRoom(3 * megabyte), Buffer.alloc(3 * megabyte)];
  await assert.rejects(read(large.subarray(1), room, { grow: (bytes) => bytes < megabyte }), {
    code: 'body_room',
    bodyBytes: 3 * megabyte - 1,
  });
  const never = { code: 'body_size_limit', message: /exceeds 3145728 bytes/ };
  await assert.rejects(read(large, room, { grow: () => false }), never);
  await assert.rejects(read(large, room), never);
  await assert.rejects(read(gzipSync(large), room, { encoding: 'gzip' }), never);
});

test('large bodies are decompressed one at a time, and a waiting one can be cancelled', async () => {
  const room = new BodyRoom();
  const large = gzipSync(Buffer.alloc(5 * megabyte));
  const first = await read(large, room, { encoding: 'gzip' });
  const late = new AbortController();
  const waiting = read(large, room, { encoding: 'gzip', signal: late.signal });
  const next = read(large, room, { encoding: 'gzip' });
  const small = await read(gzipSync('a 1\n'), room, { encoding: 'gzip' });
  small.release();
  late.abort(new Error('too late'));
  await assert.rejects(waiting, { code: 'body_room' });
  first.release();
  const second = await next;
  assert.equal(second.bytes.length, 5 * megabyte);
  second.release();
  const limited = read(large, room, { encoding: 'gzip', bytesMax: 5 * megabyte });
  await assert.rejects(limited, { code: 'body_size_limit' });
  assert.equal(room.unpacking.size, 0);
});

test('a body without a length gets one buffer of about its last size, and may outgrow it', () => {
  const received = new ReceivedBody(new BodyRoom(), 0);
  received.announce('', 8000);
  const buffers = Array.from({ length: 12 }, (_, i) => {
    received.take(new Uint8Array(1000).fill(i));
    return received.bytes.buffer;
  });
  assert.equal(new Set(buffers.slice(1, 10)).size, 1);
  assert.equal(received.length, 12_000);
  assert.ok(received.bytes.every((byte, at) => byte === Math.floor(at / 1000)));
});

test("every chunk is freed once it is copied, except one in Node's shared pool", () => {
  const received = new ReceivedBody(new BodyRoom(), 0);
  const pooled = Buffer.from('a 1\n');
  const chunks = [1000, Buffer.poolSize, 64 * 1024].map((bytes) => new Uint8Array(bytes));
  for (const chunk of [pooled, ...chunks]) received.take(chunk);
  received.release();
  assert.deepEqual(
    [pooled, ...chunks].map(({ length }) => length),
    [4, 0, 0, 0],
  );
});
