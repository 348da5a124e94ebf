import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alertmanagerConfig, receiverConfig, routeConfig, webhookConfig } from './testing/config.ts';
import { Timeline } from './testing/timeline.ts';

test('notifying one group reads few of the others', () => {
  const route = routeConfig({
    receiver: 'hook',
    groupBy: ['id'],
    groupWaitMs: 1_000,
    groupIntervalMs: 300_000,
  });
  const line = new Timeline(
    alertmanagerConfig({ route, receivers: [receiverConfig('hook', [webhookConfig()])] }),
  );
  line.push(...Array.from({ length: 1_000 }, (_, i) => ({ id: `${i}` })));
  assert.equal(line.pass(5_000).length, 1_000);
  const read = new Set<object>();
  for (const group of line.leader.groups) {
    for (const [field, value] of Object.entries(group))
      Object.defineProperty(group, field, { get: () => read.add(group) && value });
  }
  line.push({ id: 'new' });
  assert.deepEqual(line.pass(2_000), ['hook first notification: +new']);
  assert.ok(read.size < 10, `${read.size} groups were read`);
});
