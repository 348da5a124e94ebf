/** `npm test -- scale` is the long form. */
import { test } from 'node:test';
import { scaleOut } from './scale_out.ts';

test('shard moves survive the death of the receiver and of the sender', async (context) => {
  await scaleOut({
    bootstrapNodes: 3,
    newcomers: 1,
    samples: 60_000,
    kills: true,
    report: (text) => context.diagnostic(text),
  });
});
