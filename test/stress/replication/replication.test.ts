/** The torture test in its short form; `npm test -- replication` is the long one. */
import { test } from 'node:test';
import { torture } from './torture.ts';

test('acknowledged samples are in every result, whatever happens to one node', async (context) => {
  await torture({
    nodes: 3,
    seed: 1,
    injuries: ['kill', 'loseDisk'],
    report: (text) => context.diagnostic(text),
  });
});
