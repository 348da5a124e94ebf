import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { write } from '../../stress/replication/client.ts';
import { type ClockedNode, createNodes } from './clocked_nodes.ts';

/** The rule `by_id` records this many series for each one of the exploding metric. */
const copies = Array.from({ length: 24 }, (_, i) => `label_replace(requests, "copy", "${i}", "", "")`);
const rules = `groups:
  - name: g
    rules:
      - {record: 'code:errors', expr: 'sum by (job, code) (errors)'}
      - {alert: Errors, expr: 'code:errors{code="500"} > 0'}
      - {record: by_id, expr: '${copies.join(' or ')}'}
`;

/** Serves `bodies` by path. Returns the flag of a configuration that scrapes each of the paths as a job. */
async function serve(context: TestContext, bodies: Record<string, string>): Promise<string> {
  const server = createServer(({ url = '' }, response) =>
    response.setHeader('content-type', 'text/plain').end(bodies[url.slice(1)]),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const directory = mkdtempSync(join(tmpdir(), 'torchring-explosion-'));
  context.after(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const jobs = Object.keys(bodies).map(
    (job) => `{job_name: ${job}, metrics_path: /${job}, static_configs: [{targets: ['${target}']}]}`,
  );
  writeFileSync(join(directory, 'rules.yml'), rules);
  writeFileSync(
    join(directory, 'prometheus.yml'),
    `global: {scrape_interval: 2s, evaluation_interval: 2s}\nrule_files: [rules.yml]\nscrape_configs: [${jobs.join()}]`,
  );
  return `--config.file=${directory}/prometheus.yml`;
}

async function untilListed({ url }: ClockedNode, path: string, pattern: RegExp): Promise<void> {
  await until(`${path} matches ${pattern}`, async () => {
    const text = await (await fetch(`${url}/api/v1/${path}`)).text();
    return pattern.test(text.replaceAll('\\"', "'")) || undefined;
  });
}

test('near the memory limit an explosion is refused and shown, and alerts on other new series fire', async (context) => {
  const bodies = { shop: 'errors{code="200"} 1\n', api: '' };
  const [node] = await createNodes(context, 1);
  // An idle node is above this limit, so the pressure does not depend on the garbage collector. The reserve is 3,496 series,
  // of which a node this full offers an eighth.
  await node.start(await serve(context, bodies), '--memory.limit=50MB', '--workers=2');
  bodies.shop += Array.from({ length: 5000 }, (_, i) => `requests{request_id="${i}"} 1\n`).join('');
  const cause = /memory limit: metric 'requests' of job 'shop' grew most, [^"]* label 'request_id'/;
  await untilListed(node, 'targets', cause);
  await untilListed(node, 'cluster', /series_refused/);
  await untilListed(node, 'rules', /rule 'by_id' grew most/);

  bodies.shop += 'errors{code="500"} 1\n';
  bodies.api += 'errors{code="500"} 1\n';
  await until('both alerts fire', async () => (await node.value('count(ALERTS)')) === 2 || undefined);
  assert.equal(await node.value('sum(up)'), 2);
  assert.equal(await node.metric('torchring_node_problem{code="series_refused",severity="error"}'), 1);

  const flood = new WriteBatchBuilder();
  for (let i = 0; i < 2000; i++)
    flood.add(Labels.fromRecord({ __name__: 'sent', job: 'pusher', i: `${i}` }), Date.now(), 1);
  assert.equal(await write(node.url, flood.finish()), 400);

  bodies.shop = 'errors{code="500"} 1\n';
  await untilListed(node, 'targets', /^(?!.*refused)/);
});
