import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { DnsError } from './errors.ts';
import { decodeAnswers, decodeHeader, encodeQuery, isAnswerTo } from './message.ts';

test('a name beyond what DNS takes is refused before anything is sent', () => {
  for (const name of ['', 'a..b', `${'a'.repeat(64)}.b`, 'a.'.repeat(130)]) {
    assert.throws(() => encodeQuery(1, name, 'A', true), DnsError, name);
  }
  assert.equal(encodeQuery(1, 'a\\.b\\065.', 'A', false).toString('latin1', 12, 18), '\x04a.bA\0');
});

test('no bytes make reading an answer hang or throw anything but a DNS error', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 80 }), fc.nat(40), (bytes, records) => {
      const message = Buffer.concat([
        Buffer.from('00018180000100', 'hex'),
        Buffer.from([records, 0, 0, 0, 0]),
        bytes,
      ]);
      decodeHeader(message);
      try {
        decodeAnswers(message);
      } catch (error) {
        assert.ok(error instanceof DnsError, String(error));
      }
    }),
    { numRuns: 500 },
  );
});

test('a response must repeat the ID and the question, in any case', () => {
  const answers = (id: number, name: string, type: 'A' | 'AAAA') =>
    isAnswerTo(encodeQuery(1, 'a.b.', 'A', true), encodeQuery(id, name, type, false).fill(0x81, 2, 3));
  assert.deepEqual(
    [answers(1, 'A.b.', 'A'), answers(2, 'a.b.', 'A'), answers(1, 'a.c.', 'A'), answers(1, 'a.b.', 'AAAA')],
    [true, false, false, false],
  );
});
