import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PushError } from './errors.ts';
import { renderExposition } from './exposition.ts';
import { decodeGroup, encodeGroup, type ParsedFamily } from './group.ts';
import { parseProtobuf } from './parse_protobuf.ts';
import { parseText } from './parse_text.ts';
import type { Steps } from './steps.ts';
import { validateFamilies } from './validate.ts';

const settings = { seed: 1, numRuns: 100 };

function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

function expose(parsed: ParsedFamily[], job: string, type: 'text' | 'protobuf'): Buffer {
  const families = finish(validateFamilies(parsed, []));
  const group = decodeGroup(encodeGroup({ labels: [['job', job]], families, pushedMs: 1, failedMs: 0 }));
  return Buffer.concat(finish(renderExposition([group], { type, escaping: 'allow-utf-8' })));
}

for (const [type, parse] of [
  ['text', parseText],
  ['protobuf', parseProtobuf],
] as const) {
  test(`${type}: any name, label value and number survives storage and exposition`, async () => {
    const text = fc.string({ unit: fc.constantFrom(...'an\\"\n\r {},=#ü😀') });
    await fc.assert(
      fc.property(text, text, fc.double(), (suffix, job, number) => {
        const name = `a${suffix}`;
        const pushed = finish(parseText(Buffer.from(`a ${number}\n`))).map((family) => ({ ...family, name }));
        const [family] = finish(parse(expose(pushed, job, type)));
        assert.equal(family?.name, name);
        assert.deepEqual(family.metrics[0]?.labels, [
          ['instance', ''],
          ['job', job],
        ]);
        assert.equal(family.metrics[0]?.values.untyped?.value, number + 0);
      }),
      settings,
    );
  });

  test(`${type}: a damaged body is refused or leaves a readable exposition`, async () => {
    const good = finish(parseText(Buffer.from('# TYPE h histogram\nh_bucket{a="b",le="1"} 1\nh_count 2\n')));
    await fc.assert(
      fc.property(fc.nat(120), fc.nat(255), (at, byte) => {
        const body = expose(good, 'a', type).fill(byte, at, at + 1);
        let exposed: Buffer;
        try {
          exposed = expose(finish(parse(body)), 'a', 'text');
        } catch (error) {
          assert.ok(error instanceof PushError, String(error));
          return;
        }
        assert.ok(finish(parseText(exposed)).length >= 2);
      }),
      settings,
    );
  });
}

const pushText = (type: string, lines: string): string =>
  expose(finish(parseText(Buffer.from(`# TYPE h ${type}\n${lines}\n`))), 'a', 'text').toString();

test('a histogram keeps counts that are not 64-bit integers', () => {
  for (const count of ['0.5', '2.5', '1e+30', '+Inf', 'NaN', '3']) {
    const text = pushText('histogram', `h_bucket{le="1"} ${count}\nh_count 7.5\nh_count ${count}`);
    assert.deepEqual(text.match(/(?<=^h_(bucket|count)\S+ ).*/gm), [count, count, count]);
  }
});

test('negative counts, and counts that a summary cannot hold, are refused', () => {
  assert.throws(() => pushText('histogram', 'h_count -1'), /line 2: negative count for histogram "h"/);
  assert.throws(() => pushText('histogram', 'h_bucket{le="1"} -0.5'), /negative bucket population for/);
  for (const count of ['-1', '2.5', '1e30', '+Inf', 'NaN'])
    assert.throws(() => pushText('summary', `h_count ${count}`), /count for summary "h" is not/);
});
