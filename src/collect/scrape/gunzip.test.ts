import assert from 'node:assert/strict';
import { test } from 'node:test';
import { constants, deflateRawSync, gunzipSync, gzipSync } from 'node:zlib';
import { Gunzip } from './gunzip.ts';

const bytesMax = 1024 * 1024;

test('bodies come out one after the other, into memory that was given back', () => {
  const gunzip = new Gunzip();
  const memory = new Set<ArrayBufferLike>();
  for (const text of ['a 1\n', 'b 2\n'.repeat(100_000), '', 'c 3\n'.repeat(100)]) {
    const unpacked = gunzip.unpack(gzipSync(text), bytesMax);
    // Undefined here means that this Node's streams unpack in another way, and each body costs twice as much.
    assert.ok(unpacked !== undefined);
    assert.equal(Buffer.from(unpacked).toString(), text);
    memory.add(unpacked.buffer);
    gunzip.giveBack(unpacked);
  }
  assert.equal(memory.size, 2);
});

test('two bodies at a time do not share memory', () => {
  const gunzip = new Gunzip();
  const [first, second] = ['first', 'second'].map((text) => gunzip.unpack(gzipSync(text), bytesMax));
  assert.ok(first !== undefined && second !== undefined);
  assert.equal(Buffer.from(first).toString(), 'first');
  gunzip.giveBack(first);
  gunzip.giveBack(second);
});

test('what is not one whole and simple member is left alone, and the next body comes out', () => {
  const gunzip = new Gunzip();
  const plain = gzipSync('some text, some text');
  const changed = (at: number, by: number): Buffer => {
    const copy = Buffer.from(plain);
    copy[copy.length + at] = (copy[copy.length + at] as number) ^ by;
    return copy;
  };
  const named = Buffer.concat([plain.subarray(0, 10), Buffer.from('name\0'), plain.subarray(10)]);
  named[3] = 8;
  assert.equal(gunzipSync(named).toString(), 'some text, some text');
  const left = {
    nothing: Buffer.alloc(0),
    text: Buffer.from('# a text that is not compressed at all'),
    named,
    'two members': Buffer.concat([plain, gzipSync('more')]),
    'a wrong checksum': changed(-8, 1),
    'another length': changed(-4, 1),
    'damaged data': changed(-12, 0xff),
    'cut off': Buffer.concat([plain.subarray(0, -12), plain.subarray(-8)]),
    'without an end': Buffer.concat([
      plain.subarray(0, 10),
      deflateRawSync('some text, some text', { finishFlush: constants.Z_SYNC_FLUSH }),
      plain.subarray(-8),
    ]),
    large: gzipSync(Buffer.alloc(bytesMax + 1)),
  };
  for (const [what, body] of Object.entries(left)) {
    assert.equal(gunzip.unpack(body, bytesMax), undefined, what);
    assert.ok(gunzip.unpack(plain, bytesMax) !== undefined, `after ${what}`);
  }
});
