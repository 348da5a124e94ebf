import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { CodedError } from '../../base/index.ts';
import { runtimeErrorCodes } from '../errors.ts';
import { decodeEnvelope, encodeEnvelope, type Request } from './envelope.ts';

const text = fc.string({ unit: 'grapheme' });
const id = fc.maxSafeNat();
const payload = fc.uint8Array();
const envelopes: fc.Arbitrary<Request> = fc.record({
  type: fc.constantFrom('tell' as const, 'ask' as const, 'offer' as const, 'release' as const),
  origin: text,
  kind: text,
  target: text,
  virtual: fc.boolean(),
  hops: fc.nat(100),
  deadlineMs: fc.integer({ min: 1, max: 86_400_000 }),
  version: id,
  payload,
});

test('an envelope survives its way through bytes', async () => {
  await fc.assert(
    fc.property(envelopes, (envelope) => {
      const decoded = decodeEnvelope(encodeEnvelope(envelope));
      const plain = { ...decoded, payload: Uint8Array.from(decoded.payload) };
      assert.deepEqual(plain, { ...envelope });
    }),
  );
});

test('hostile bytes are refused with one coded error, never another', async () => {
  const refused = (bytes: Uint8Array): void => {
    try {
      decodeEnvelope(bytes);
    } catch (error) {
      assert.ok(error instanceof CodedError && error.code === runtimeErrorCodes.envelope, String(error));
    }
  };
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 60 }), refused));
  await fc.assert(
    fc.property(envelopes, fc.nat(), fc.nat(255), (envelope, at, byte) => {
      const bytes = encodeEnvelope(envelope);
      bytes[at % bytes.length] = byte;
      refused(bytes);
      refused(bytes.subarray(0, at % bytes.length));
    }),
  );
});
