import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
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
  test(`${type}: any name, label value and number survives storage and exposition`, () => {
    const text = fc.string({ unit: fc.constantFrom(...'an\\"\n\r {},=#ü😀') });
    fc.assert(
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

  test(`${type}: a damaged body is refused or leaves a readable exposition`, () => {
    const good = finish(parseText(Buffer.from('# TYPE h histogram\nh_bucket{a="b",le="1"} 1\nh_count 2\n')));
    fc.assert(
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
