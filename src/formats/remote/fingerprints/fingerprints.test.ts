import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { RemoteWriteDecoder } from '../decode_write.ts';
import { uncompressWrite } from '../snappy.ts';
import { pushedBody } from '../testing/pushed_bodies.ts';
import type { DecodedRemoteWrite } from '../write_assembly.ts';

import { withFingerprints } from './fingerprinted_part.ts';
import { Fingerprinter } from './fingerprinter.ts';

const key = Uint8Array.from({ length: 16 }, (_, at) => at);
const fingerprinter = new Fingerprinter(key);
const options = { sizeMax: 1 << 20, hashSeed: 1 };

function fingerprintOf(bytes: Uint8Array, by = fingerprinter): string {
  by.take(new DataView(bytes.buffer), 0, bytes.length);
  return Buffer.from(by.result.buffer).toString('hex');
}

const partOf = (ids: readonly number[]): Uint8Array => {
  const series = ids.map((id) => ({ __name__: id % 7 === 6 ? '' : 'm', id: `${id}`.repeat(1 + id) }));
  return uncompressWrite(pushedBody(1, series, 1_000), 1e6).slice();
};

const contentOf = ({ batch, rejected }: DecodedRemoteWrite) => [
  rejected,
  ...Array.from(
    batch.refs,
    (ref, at) => `${batch.series.at(ref)} ${batch.timestamps[at]} ${batch.values[at]}`,
  ),
];

test('a fingerprint is SipHash-1-3, and depends on the key, the length and every bit', () => {
  // From `openssl mac -macopt hexkey:000102030405060708090a0b0c0d0e0f -macopt c-rounds:1 -macopt d-rounds:3 SIPHASH`.
  assert.deepEqual(
    ['', 'abcdefgh', 'abcdefghijklmnopqrstuvw', 'abcdefghijklmnopqrstuvw'.repeat(4)].map((text) =>
      fingerprintOf(new TextEncoder().encode(text)),
    ),
    [
      'e77ebcb22788a5befd62db6add303001',
      '73a0265a47fcbd46c8ab9f0f5a33952d',
      '80120e9c3bbc931bf8cca5f8453d4d5e',
      '7387aea4347a1d5193667ad250dc7db9',
    ],
  );
  const all = [fingerprintOf(new Uint8Array(0), new Fingerprinter(new Uint8Array(16)))];
  for (let length = 0; length <= 35; length++)
    for (let bit = -1; bit < 8 * length; bit++)
      all.push(fingerprintOf(new Uint8Array(length).map((_, at) => (at === bit >> 3 ? 1 << (bit & 7) : 0))));
  assert.equal(new Set(all).size, all.length);
});

test('a part with fingerprints and the missing labels says what the part says, whatever the cache holds', async () => {
  const requests = fc.array(fc.array(fc.nat(80), { maxLength: 40, size: 'max' }), { minLength: 6 });
  let savedBytes = 0;
  const property = fc.property(requests, fc.constantFrom(12_000, 1e9), (all, cacheBytes) => {
    const decoder = new RemoteWriteDecoder({ ...options, cacheBytes: () => cacheBytes });
    for (const part of all.map(partOf)) {
      let sent = withFingerprints(part, fingerprinter);
      let decoded = decoder.decodePart(sent, fingerprinter);
      if ('missing' in decoded) {
        sent = withFingerprints(part, fingerprinter, decoded.missing);
        decoded = decoder.decodePart(sent, fingerprinter);
      }
      assert.ok(!('missing' in decoded));
      assert.deepEqual(contentOf(decoded), contentOf(new RemoteWriteDecoder(options).decodeRequest(part)));
      savedBytes += part.length - sent.length;
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
  assert.ok(savedBytes > 0);
});

test("a fingerprint means nothing in a client's request, or to another sender's decoder", () => {
  const decoder = new RemoteWriteDecoder(options);
  decoder.decodePart(partOf([1, 2]), fingerprinter);
  const sent = withFingerprints(partOf([1, 2, 3]), fingerprinter);
  assert.deepEqual(decoder.missingIn(sent), [2]);
  assert.deepEqual(new RemoteWriteDecoder(options).missingIn(sent), [0, 1, 2]);
  assert.equal(decoder.decodeRequest(sent).batch.refs.length, 0);
});
