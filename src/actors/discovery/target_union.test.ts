import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { TargetGroup } from '../../collect/discovery/index.ts';
import { atOnce } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { addedSteps } from './target_union.ts';

const group = (team: string, hosts: readonly number[], path = 'a.json'): TargetGroup => ({
  source: path,
  labels: Labels.fromRecord({ team, __meta_filepath: path }),
  targets: hosts.map((host) => Labels.fromRecord({ __address__: `host-${host}` })),
});

const names = (groups: readonly TargetGroup[]): string[] =>
  groups.flatMap(({ labels, targets }) =>
    targets.map((target) => `${labels.get('team')} ${target.get('__address__')}`),
  );

test('each target that only other lists have is added once, however it is grouped', async () => {
  const list = fc
    .tuple(
      fc.uniqueArray(fc.tuple(fc.constantFrom('a', 'b'), fc.nat(4), fc.nat(1)), {
        selector: ([team, host]) => team + host,
      }),
      fc.constantFrom('a.json', 'b.json'),
    )
    .map(([targets, path]) =>
      [...Map.groupBy(targets, ([team, , part]) => team + part).values()].map((same) =>
        group(
          same[0]?.[0] ?? '',
          same.map(([, host]) => host),
          path,
        ),
      ),
    );
  await fc.assert(
    fc.property(list, fc.array(list, { maxLength: 3 }), (own, others) => {
      const lacking = new Set(names(others.flat())).difference(new Set(names(own)));
      assert.deepEqual(names(atOnce(addedSteps(own, others))).sort(), [...lacking].sort());
    }),
    { numRuns: 500 },
  );
});

test('the groups that a node has removed before its peers stay the same objects', () => {
  const before = Array.from({ length: 5 }, (_, host) => group('a', [host]));
  for (const kept of [0, 3]) {
    const added = atOnce(addedSteps([...before.slice(0, kept), group('b', [9])], [before, before]));
    assert.deepEqual(
      added.map((one) => before.indexOf(one)),
      [...before.keys()].slice(kept),
    );
  }
});
