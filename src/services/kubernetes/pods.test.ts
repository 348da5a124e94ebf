import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bootstrapSize, parsePodName, runsNode } from './pods.ts';

/** One letter for each ordinal: `P` runs Prometheus, `N` a node, and `-` has no pod yet. */
const podsOf = (layout: string) =>
  [...layout].flatMap((kind, ordinal) =>
    kind === '-' ? [] : [{ metadata: { name: `p-${ordinal}` }, isNode: kind === 'N', ip: undefined }],
  );

test('the bootstrap needs every replica that does not run Prometheus', () => {
  const sizeOf = (layout: string, replicas = layout.length) =>
    bootstrapSize(`p-${layout.indexOf('N')}`, { replicas }, podsOf(layout));
  assert.deepEqual(
    ['PNN', 'PN-', 'PPNN', 'PPN', 'NNN', '-N--', 'N'].map((layout) => sizeOf(layout)),
    [2, 2, 2, 1, 3, 4, 1],
  );
  assert.equal(sizeOf('NNP', 2), 2, 'a Prometheus that is scaled away does not count');
  assert.equal(sizeOf('PPN', 2), 0, 'a node that is scaled away only joins');
  assert.equal(bootstrapSize('p-2', { replicas: 2, ordinals: { start: 1 } }, podsOf('PPN')), 1);
});

test('a pod runs a node if it has the flag, as an argument or a variable', () => {
  const containers = [
    { env: [{ name: 'TORCHRING_KUBERNETES_POD' }] },
    { args: ['--kubernetes.pod=$(POD_NAME)'] },
    { args: ['--web.enable-lifecycle'], env: [{ name: 'POD_NAME' }] },
  ];
  assert.deepEqual(
    containers.map((container) => runsNode({ containers: [{}, container] })),
    [true, true, false],
  );
});

test("a shard's pods belong to another StatefulSet", () => {
  assert.deepEqual(parsePodName('prometheus-main-shard-1-0'), {
    statefulSet: 'prometheus-main-shard-1',
    ordinal: 0,
  });
  assert.equal(parsePodName('prometheus-7d4b9-x2x'), undefined);
});
