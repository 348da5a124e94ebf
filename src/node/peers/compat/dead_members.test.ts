import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onMemberDeath } from './dead_members.ts';

test('each death is reported once; a suspicion and a clean stop are not reported', () => {
  const reported: string[] = [];
  const onMembers = onMemberDeath((nodeId) => reported.push(nodeId));
  const reports = (['suspect', 'dead', 'dead', 'alive', 'left', 'alive', 'dead'] as const).map((state) => {
    onMembers([{ meta: { id: 'b' }, state }]);
    return reported.splice(0);
  });
  assert.deepEqual(reports, [[], ['b'], [], [], [], [], ['b']]);
});
