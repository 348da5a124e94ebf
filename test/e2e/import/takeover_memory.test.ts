/** A takeover on a node whose own scrapes fill two thirds of its memory limit. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { BlockWriter } from '../../../src/formats/prometheus_files/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { Labels } from '../../../src/lib/model/index.ts';
import { skipWithoutPeers as skip, startReal } from '../../compatibility/peers/programs.ts';
import { query } from '../../harness/api.ts';
import { TestNodes, testDirectory } from '../../harness/nodes.ts';
import { serve } from './command.ts';

const [targets, metrics, scrapes] = [50, 2000, 60];
const limitBytes = 300 * 2 ** 20;
const intervalMs = 30_000;
/** The import threads keep the node's CPU priority. Beside other tests they would hardly run, and a faster import needs no less memory. */
const preload = new URL(
  "data:text/javascript,import os from 'node:os'; import { syncBuiltinESMExports as sync } from 'node:module'; os.setPriority = () => {}; sync();",
);

test('the import of 100,000 series stays within a memory limit of 300 MB', { skip }, async (context) => {
  const names = Array.from({ length: metrics }, (_, i): [string, string] => [`m${i % 100}`, String(i)]);
  const body = names.map(([name, id]) => `${name}{id="${id}"} 1\n`).join('');
  const address = await serve(context, (_, response) =>
    response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' }).end(body),
  );
  const instances = Array.from({ length: targets }, (_, i) => `host-${i}`);
  const directory = testDirectory(context);
  const block = new BlockWriter(directory, Date.now());
  const startMs = Date.now() - (scrapes + 4) * intervalMs;
  const timestamps = Float64Array.from({ length: scrapes }, (_, i) => startMs + i * intervalMs);
  for (const instance of instances) {
    for (const [name, id] of names) {
      const labels = Labels.fromRecord({ __name__: name, id, instance, job: 'app' });
      block.add({ labels, timestamps, values: timestamps });
    }
  }
  block.finish();
  const nodes = new TestNodes(context);
  const groups = instances.map((instance) => ({ targets: [address], labels: { instance } }));
  const job = { job_name: 'app', scrape_interval: `${intervalMs}ms`, static_configs: groups };
  const config = `--config.file=${nodes.file('prometheus.yml', JSON.stringify({ scrape_configs: [job] }))}`;
  const [port = 0] = await freePorts(1);
  const prometheus = await startReal(context, 'prometheus', port, [
    config,
    `--storage.tsdb.path=${directory}`,
  ]);
  const flags = [config, `--take-over=${prometheus.url}`, '--memory.limit=300MB'];
  const node = await nodes.start({ name: 'node', flags, preload });

  let peakBytes = 0;
  const watch = setInterval(() => {
    const kilobytes = /^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))?.[1];
    peakBytes = Math.max(peakBytes, 1024 * Number(kilobytes));
  }, 20);
  const hasTakenOver = async (): Promise<boolean> => (await node.view()).takeover?.phase === 'following';
  await node.waitFor('has taken over', hasTakenOver, 720_000, 1000).finally(() => clearInterval(watch));
  context.diagnostic(`peak: ${peakBytes >> 20} MiB`);
  assert.ok(peakBytes < limitBytes, `${peakBytes >> 20} MiB`);
  const { data } = await query(node.url, `count(count_over_time(m0[1h]) > ${scrapes})`);
  assert.equal(data.result[0]?.value?.[1], String((targets * metrics) / 100));
});
