/** Since 0.10.0: a node that has taken over from a Prometheus with one old sample. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { peerPath } from '../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { startReal } from '../peers/programs.ts';
import { fixtureFlags } from './fixture.ts';

export const takeoverNode = 'successor';
/** The file has the time of the sample, in seconds, and that of the takeover. */
export const takeoverFile = 'takeover.json';

export const untilPhase = (node: TestNode, phase: string): Promise<void> =>
  node.waitFor(phase, async () => (await node.view()).takeover?.phase === phase);

export async function writeTakeoverNode(
  context: TestContext,
  nodes: TestNodes,
  program: string,
): Promise<void> {
  const seconds = Math.floor(Date.now() / 1000) - 86_400;
  const samples = nodes.file('inherited.txt', `inherited 7 ${seconds}\n# EOF\n`);
  const directory = join(nodes.directory, 'prometheus');
  execFileSync(peerPath('promtool'), ['tsdb', 'create-blocks-from', 'openmetrics', samples, directory]);
  const [port = 0] = await freePorts(1);
  const config = `--config.file=${nodes.file('empty.yml', '{}')}`;
  const server = await startReal(context, 'prometheus', port, [config, `--storage.tsdb.path=${directory}`]);
  const flags = [...fixtureFlags, config, `--take-over=${server.url}`];
  const node = await nodes.start({ name: takeoverNode, flags, program });
  await untilPhase(node, 'following');
  await server.stop();
  await untilPhase(node, 'done');
  nodes.file(
    takeoverFile,
    JSON.stringify({ seconds, takenOverAt: (await node.view()).takeover?.takenOverAt }),
  );
  assert.equal(await node.stop(), 0);
}
