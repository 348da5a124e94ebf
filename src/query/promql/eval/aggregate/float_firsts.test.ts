import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { Labels } from '../../../../lib/model/index.ts';
import { FloatFirsts } from './float_firsts.ts';

const steps = 4;

function sent(state: FloatFirsts): FloatFirsts {
  const [writer, labels, received] = [new ByteWriter(), state.labels(), new FloatFirsts(steps)];
  state.write(writer);
  const reader = new ByteReader(writer.finish());
  received.read({ reader, steps, claim: () => {}, nextLabels: () => labels.shift() } as never);
  return received;
}

test('property: the first series of each step depends neither on their order nor on their nodes', async () => {
  const series = fc.record({
    id: fc.integer({ min: 10, max: 99 }).map(String),
    node: fc.nat(2),
    present: fc.array(fc.constantFrom(0, 1, 1), { minLength: steps, maxLength: steps }),
  });
  await fc.assert(
    fc.property(fc.uniqueArray(series, { selector: ({ id }) => id }), (all) => {
      const nodes = [new FloatFirsts(steps), new FloatFirsts(steps), new FloatFirsts(steps)] as const;
      for (const { id, node, present } of all)
        nodes[node]?.add({
          labels: Labels.fromRecord({ id }),
          values: new Float64Array(steps),
          present: Uint8Array.from(present),
        });
      nodes[0].merge(nodes[1]);
      nodes[0].merge(sent(nodes[2]));
      const firstAt = (step: number) => all.flatMap(({ id, present }) => (present[step] ? id : [])).sort()[0];
      assert.deepEqual(
        nodes[0].bySteps().map((labels) => labels?.get('id')),
        Array.from({ length: steps }, (_, step) => firstAt(step)),
      );
    }),
    { numRuns: 500 },
  );
});
