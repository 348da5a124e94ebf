import { test } from 'node:test';
import { pushDuringKills } from './kills.ts';

test('acknowledged pushes and deletes survive the loss of the leader and a restart of all nodes', (context) =>
  pushDuringKills(context, 1, (line) => context.diagnostic(line)));
