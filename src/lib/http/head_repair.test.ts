import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeadRepair } from './head_repair.ts';

const head = 'HTTP/1.1  200 OK\r\nA b : c d\r\nContent-Length: 7\r\nContent-Length: 7\r\n\r\n';
const body = 'a b: c\n';

function repaired(reads: readonly string[]): string {
  const repair = new HeadRepair();
  const buffers = reads.map((read) => Buffer.from(read));
  for (const buffer of buffers) repair.apply(buffer);
  return buffers.join('');
}

test('a head is repaired whether it arrives whole or line by line', () => {
  const expected = `HTTP/1.1 200  OK\r\nA_b_: c d\r\nContent-Length: 7\r\n_ontent-Length: 7\r\n\r\n${body}`;
  assert.equal(repaired([head + body]), expected);
  assert.equal(repaired((head + body).split(/(?<=\n)/)), expected);
});

test('the body is never changed, wherever the reads end', () => {
  for (const text of [head + body, head.replaceAll('\r', '') + body]) {
    for (let cut = 0; cut < text.length; cut++) {
      assert.ok(
        repaired([text.slice(0, cut), text.charAt(cut), text.slice(cut + 1)]).endsWith(body),
        `at ${cut}`,
      );
    }
  }
});
