/** The command line, the API and the metrics give the same verdict about real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';

async function status({ url }: TestNode): Promise<string> {
  const parts: string[] = [];
  const print = (text: string): void => void parts.push(text);
  const code = await runCli(['cluster', 'status', `--url=${url}`], { out: print, error: print });
  return `${parts.join('')}exit ${code}`;
}

test('the status follows a failed reload, unsupported discovery, a drain, a stop and a forgotten node', async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const common = [`--cluster.secret-file=${nodes.file('secret', 'secret')}`, '--web.enable-lifecycle'];
  const a = await nodes.start({ name: 'a', flags: [...common, ...memberFlags(addresses, 0)] });
  const b = await nodes.start({ name: 'b', flags: [...common, ...memberFlags(addresses, 1)] });
  const shows = (pattern: RegExp) => a.waitFor(String(pattern), async () => pattern.test(await status(a)));
  const exports = (node: TestNode, series: string, value: number) =>
    node.waitFor(`${series} ${value}`, async () => (await node.metric(series)) === value);
  await a.replicated(2);
  await shows(/^torchring: all is well\n.*exit 0$/s);
  await exports(b, 'torchring_status', 0);

  nodes.file('prometheus.yml', 'nonsense: 1');
  assert.equal((await b.post('/-/reload')).status, 500);
  await shows(
    /^torchring: 1 warning\n {2}warning \(b\): .*line 1.*\[reload_failed\]\n {4}Fix the file.*exit 0$/s,
  );
  await exports(b, 'torchring_status', 1);
  const jobs = `[{job_name: own, static_configs: [{targets: ['${a.address}']}]}, {job_name: old, marathon_sd_configs: [{servers: [x]}]}]`;
  nodes.file('prometheus.yml', `{global: {scrape_interval: 1s}, scrape_configs: ${jobs}}`);
  for (const node of [a, b]) assert.equal((await node.post('/-/reload')).status, 200);
  await shows(/error.*marathon is not supported.*job "old".*\[discovery_unsupported\]/);
  await exports(b, 'torchring_node_problem{code="discovery_unsupported",severity="error"}', 1);
  await a.waitFor(
    'the other job runs',
    async () => (await query(a.url, 'up{job="own"}')).data.result.length === 1,
  );
  nodes.file('prometheus.yml', 'global: {scrape_interval: 1s, evaluation_interval: 1s}\n');
  for (const node of [a, b]) assert.equal((await node.post('/-/reload')).status, 200);

  assert.equal((await a.post('/api/v1/cluster/drain?id=b')).status, 204);
  await shows(/^torchring: 1 warning\n {2}warning: b is drained but still running/);
  await exports(a, 'torchring_cluster_problem{code="node_drained",severity="warning",member="b"}', 1);
  const { remedy = '' } = (await a.view()).verdict.problems.find(({ code }) => code === 'node_drained') ?? {};
  const info = `torchring_problem_info{code="node_drained",title="Node drained",remedy=${JSON.stringify(remedy)}}`;
  await exports(a, info, 1);

  assert.equal((await a.post('/api/v1/cluster/forget?id=b')).status, 204);
  await exports(a, 'torchring_cluster_members{state="alive"}', 1);
  assert.equal(await b.stop(), 0);
  await shows(/^torchring: all is well\n\n1 node, led by a/);
  assert.equal(await a.metric('torchring_cluster_members{state="left"}'), 0);
});
