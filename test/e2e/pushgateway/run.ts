/** `npm test -- pushgateway`: the long form of kills.test.ts. */
import { test } from 'node:test';
import { pushDuringKills } from './kills.ts';

test('acknowledged pushes and deletes survive 20 node kills', (context) =>
  pushDuringKills(context, 20, (line) => process.stderr.write(`${line}\n`)));
