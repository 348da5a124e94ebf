/** The directories in the fixtures that ran with `--cluster.hold-version`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { write } from '../../stress/replication/client.ts';
import {
  archivesSince,
  assertSamples,
  batchOf,
  fixtureFlags,
  fixtureHeldNode,
  steps,
  unpack,
  untilBlocksAreFiles,
} from './fixture.ts';

for (const archive of archivesSince('0.4.0')) {
  test(`the directory in ${archive} that was held at the previous version opens completely, and is upgraded`, async (context) => {
    const nodes = unpack(context, archive);
    const node = await nodes.start({ name: fixtureHeldNode, flags: fixtureFlags });
    await node.ready();
    await assertSamples(node, steps);
    await untilBlocksAreFiles(node);
    assert.equal(await write(node.url, batchOf(steps, steps + 10)), 204);
    assert.equal(await node.stop(), 0);

    // The flag is reported as too late only if the cluster version was raised.
    const again = await nodes.start({ ...node.spec, flags: [...fixtureFlags, '--cluster.hold-version'] });
    await again.ready();
    await assertSamples(again, steps + 10);
    await again.waitFor('the upgrade is complete', async () =>
      ((await again.view()).problems ?? []).some(({ message }) =>
        /hold-version.* has no effect/.test(message),
      ),
    );
  });
}
