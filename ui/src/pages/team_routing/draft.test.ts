import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Config, newDraft, withReceiver } from './draft.ts';

test('a new receiver is routed before any route that would keep its alerts from it', () => {
  const order = (...routes: Config['route'][]) => {
    const config = { route: { receiver: 'default', routes }, receivers: [] };
    const draft = { ...newDraft(config), name: 'new', matchers: 'severity="page"' };
    return withReceiver(config, draft).route.routes?.map(({ receiver }) => receiver);
  };
  const copy = { receiver: 'copy', continue: true };
  assert.deepEqual(order(copy), ['copy', 'new']);
  assert.deepEqual(order(copy, { receiver: 'rest' }), ['copy', 'new', 'rest']);
});
