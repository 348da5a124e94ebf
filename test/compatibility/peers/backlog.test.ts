/** Twenty real vmagents with default queues return together after an outage. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts, peersDirectory, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { query } from '../../harness/api.ts';
import { Server } from '../../harness/child.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const [agents, series, samples] = [20, 10_000, 50];

for (const count of [1, 3])
  test(`every sample of their backlog reaches ${count} nodes`, {
    skip: skipWithoutPeers,
  }, async (context) => {
    const senders: Server[] = [];
    context.after(() => Promise.all(senders.map((sender) => sender.kill())));
    const harness = new TestNodes(context);
    const nodes = await harness.addCluster(count, () => ({ flags: ['--memory.limit=1GB'] }));
    const timestamps = Array.from({ length: samples }, (_, i) => Date.now() - (samples - i) * 15_000);
    const columns = JSON.stringify({ timestamps, values: [...timestamps.keys()] }).slice(1);
    for (const [agent, port] of (await freePorts(agents)).entries()) {
      const [address, path] = [`127.0.0.1:${port}`, join(harness.directory, `agent-${agent}`)];
      const flags = [
        `-httpListenAddr=${address}`,
        `-remoteWrite.url=${nodes[agent % count]?.url}/api/v1/write`,
        `-remoteWrite.tmpDataPath=${path}`,
      ];
      const sender = new Server('vmagent', flags, `${path}.log`, address, {
        executable: join(peersDirectory, 'vmagent'),
      });
      senders.push(sender);
      await sender.restart();
      const lines = Array.from(
        { length: series },
        (_, i) =>
          `{"metric":{"__name__":"queued","job":"${agent}","instance":"${i % 100}","n":"${i}"},${columns}`,
      );
      assert.equal(
        (await fetch(`${sender.url}/api/v1/import`, { method: 'POST', body: lines.join('\n') })).status,
        204,
      );
      // Their retries would otherwise be spread over a minute.
      sender.pause();
    }
    const [first] = (await Promise.all(nodes.map((node) => node.restart()))) as [TestNode];
    if (count > 1) await first.replicated(count);
    for (const sender of senders) sender.resume();
    const total = (name: string) =>
      Promise.all(nodes.map((node) => node.metric(name))).then((all) => all.reduce((a, b) => a + b));
    const expected = agents * series * samples;
    await first.waitFor(
      'all samples are stored',
      async () => {
        const { data, warnings } = await query(first.url, 'sum(count_over_time(queued[1h]))');
        return warnings === undefined && Number(data?.result[0]?.value[1]) === expected;
      },
      240_000,
      5_000,
    );
    assert.ok(
      (await total('torchring_admission_wait_seconds_total{work="writes"}')) > 0,
      'the writes had to wait',
    );
    assert.doesNotMatch(nodes.flatMap((node) => node.logLines()).join('\n'), /Removed a lagging|Demoted/);
  });
