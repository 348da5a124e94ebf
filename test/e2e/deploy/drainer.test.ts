/** When the compose drainer may start, delete and readmit a node: with real locks and files, and stand-ins for the nodes. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pino } from 'pino';
import { ClusterApi } from '../../../docker/drainer/cluster_api.ts';
import { Drainer } from '../../../docker/drainer/drainer.ts';
import { Slot } from '../../../docker/drainer/slot.ts';
import { systemClock } from '../../../src/lib/base/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { Signatures } from '../../../src/server/access/index.ts';
import { testDirectory } from '../../harness/nodes.ts';

const skip = process.platform !== 'linux';

/** Two slots with data. The container of node-1 runs, and that of node-2 is gone. */
async function setUp(context: TestContext, how: 'stopped' | 'killed') {
  const volume = testDirectory(context);
  for (const nodeId of ['node-1', 'node-2']) {
    mkdirSync(join(volume, nodeId, 'data'), { recursive: true });
    writeFileSync(join(volume, nodeId, 'data/node.json'), JSON.stringify({ nodeId }));
  }
  if (how === 'stopped') writeFileSync(join(volume, 'node-2/stopped'), '');
  for (const file of ['arguments', 'environment']) writeFileSync(join(volume, file), '');
  const program = join(volume, 'program');
  writeFileSync(program, '#!/bin/sh\nexec sleep 600\n', { mode: 0o755 });

  const cluster = { status: 'active', voters: ['node-1', 'node-2'], isInSync: true, changes: [] as string[] };
  const [port = 0] = await freePorts(1);
  const signatures = new Signatures([{ name: 'secret', key: 'sesame' }], systemClock);
  const server = createServer(({ method, url = '', headers }, response) => {
    if (url.startsWith('/api/') && headers.authorization !== 'Bearer admin-token') response.statusCode = 401;
    if (method === 'POST' && signatures.signerOf({ url, headers }) === 'secret')
      cluster.changes.push(url.replace('/api/v1/cluster/', ''));
    if (url === '/-/in-sync' && !cluster.isInSync) response.statusCode = 503;
    const members = [{ id: 'node-2', status: cluster.status }];
    const data = {
      leader: 'node-1',
      frozen: false,
      members,
      shards: [],
      controlGroup: { voters: cluster.voters },
    };
    response.end(JSON.stringify({ data }));
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());

  let nowMs = 0;
  const api = new ClusterApi(`http://127.0.0.1:${port}`, () => 'sesame', 'admin-token');
  const drainer = new Drainer({
    volume,
    program,
    firstPort: port,
    monotonicMs: () => nowMs,
    api,
    log: pino({ enabled: false }),
  });
  context.after(() => drainer.stop());
  const stepAt = (seconds: number) => {
    nowMs = seconds * 1000;
    return drainer.step();
  };
  /** Holds the slot's lock until the returned function is called. */
  const startContainer = async (name: string) => {
    const child = spawn('flock', [join(volume, name, 'claim.lock'), 'sh', '-c', 'echo; cat']);
    await once(child.stdout, 'data');
    context.after(() => child.stdin.end());
    return () => {
      child.stdin.end();
      return once(child, 'exit');
    };
  };
  const stopFirst = await startContainer('node-1');
  await stepAt(0);
  return { cluster, stepAt, startContainer, stopFirst, slot: new Slot(volume, 'node-2') };
}

test('a directory is deleted only when the cluster needs neither its samples nor its vote', {
  skip,
}, async (context) => {
  const { cluster, stepAt, slot } = await setUp(context, 'stopped');
  await stepAt(59);
  assert.deepEqual(cluster.changes, []);
  await stepAt(60);
  for (const state of [
    { status: 'draining', voters: ['node-1'], isInSync: true },
    { status: 'drained', voters: ['node-1', 'node-2'], isInSync: true },
    { status: 'drained', voters: ['node-1'], isInSync: false },
  ]) {
    Object.assign(cluster, state);
    await stepAt(61);
    assert.ok(slot.hasData(), JSON.stringify(state));
  }
  cluster.isInSync = true;
  await stepAt(62);
  await stepAt(63);
  assert.ok(!slot.hasData());
  assert.deepEqual(cluster.changes, ['drain?id=node-2', 'forget?id=node-2']);
});

test('a container that returns during the drain gets its directory and its shards back', {
  skip,
}, async (context) => {
  const { cluster, stepAt, startContainer, slot } = await setUp(context, 'killed');
  await stepAt(299);
  assert.deepEqual(cluster.changes, []);
  await stepAt(300);
  assert.equal(slot.lockData(), false);
  await startContainer('node-2');
  await stepAt(301);
  await stepAt(302);
  assert.equal(slot.lockData(), true);
  slot.unlockData();
  assert.deepEqual(cluster.changes, ['drain?id=node-2', 'undrain?id=node-2']);
});

test('nothing is drained while all nodes are stopped', { skip }, async (context) => {
  const { cluster, stepAt, stopFirst, slot } = await setUp(context, 'stopped');
  await stopFirst();
  await stepAt(1_000);
  await stepAt(2_000);
  assert.deepEqual([cluster.changes, slot.drainedId()], [[], undefined]);
});
