/** The node in the fixtures that has taken over from Prometheus. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { query } from '../../harness/api.ts';
import { archivesSince, fixtureFlags, unpack } from './fixture.ts';
import { takeoverFile, takeoverNode, untilPhase } from './takeover_fixture.ts';

for (const archive of archivesSince('0.10.0'))
  test(`the takeover in ${archive} stays done, and keeps the history`, async (context) => {
    const nodes = unpack(context, archive);
    const { seconds, takenOverAt } = JSON.parse(readFileSync(join(nodes.directory, takeoverFile), 'utf8'));
    const [port] = await freePorts(1);
    const flags = [...fixtureFlags, `--take-over=http://127.0.0.1:${port}`];
    const node = await nodes.start({ name: takeoverNode, flags });
    await node.ready();
    await untilPhase(node, 'done');
    assert.equal((await node.view()).takeover?.takenOverAt, takenOverAt);
    const { data, warnings } = await query(node.url, 'inherited', seconds);
    assert.deepEqual([data.result[0]?.value[1], warnings], ['7', undefined]);
  });
