/** A node with the command line and the environment of the operator's container `prometheus`. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { currentProgram, nodeWords } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

test("the operator's reloader finds the process by its name, and commands find the node under its prefix", async (t) => {
  const nodes = new TestNodes(t);
  nodes.file('prometheus.yml', 'global: {}\n');
  const ports = await freePorts(3);
  const url = `http://127.0.0.1:${ports[0]}/prom`;
  const env = { ...process.env, KUBERNETES_SERVICE_HOST: '127.0.0.1', TORCHRING_URL: url };
  const words = nodeWords({ name: 'a', flags: ['--web.route-prefix=/prom'] }, nodes.directory, ports);
  const node = spawn(
    process.execPath,
    words.filter((word) => word !== 'node'),
    { env, stdio: 'ignore' },
  );
  const ended = once(node, 'exit');
  try {
    await until('the node is ready', async () => (await fetch(`${url}/-/ready`)).ok);
    if (process.platform === 'linux')
      assert.match(readFileSync(`/proc/${node.pid}/stat`, 'utf8'), /^\d+ \(prometheus\)/);
    const members = await promisify(execFile)(process.execPath, [currentProgram, 'cluster', 'members'], {
      env,
    });
    assert.match(members.stdout, /^a\b/m);
  } finally {
    node.kill();
    await ended;
  }
});
