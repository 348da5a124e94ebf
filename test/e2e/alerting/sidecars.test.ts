/** Each node pages through a sidecar of its own, which the test stands in for. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const names = ['hanging', 'failing', 'paused'];

async function post(node: TestNode, alertname: string, endsAt = '2100-01-01T00:00:00Z'): Promise<void> {
  const body = JSON.stringify([{ labels: { alertname }, endsAt }]);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  await until(
    'the alert is accepted',
    async () => (await fetch(`http://${node.alertmanagerAddress}/api/v2/alerts`, request)).ok,
  );
}

test("pages pass the leader's broken sidecar, and end with the true state", async (context) => {
  const pages: string[] = [];
  let held: ServerResponse | undefined;
  const server = createServer(async (request, response) => {
    const { receiver, status } = (await json(request)) as Record<string, string>;
    if (request.url !== `/${leader.id}` || held !== undefined) {
      pages.push(`${receiver} ${status}`);
      response.end();
    } else if (receiver === 'failing') response.writeHead(503).end();
    else if (receiver === 'paused') {
      leader.pause();
      held = response;
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const files = new TestNodes(context);
  const nodes = await files.addCluster(3, (index) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/node-${index + 1}`;
    const routes = names.map((name) => ({
      receiver: name,
      match: { alertname: name },
      group_interval: name === 'paused' ? '1s' : '1h',
    }));
    const config = {
      route: { receiver: names[0], group_wait: '0s', routes },
      receivers: names.map((name) => ({ name, webhook_configs: [{ url }] })),
    };
    return { flags: [`--alertmanager.config.file=${files.file(`${index}.yml`, JSON.stringify(config))}`] };
  });
  await Promise.all(nodes.map(async (node) => (await node.restart()).replicated(3)));
  const view = await nodes[0]?.view();
  const leader = nodes.find(({ id }) => id === view?.leader) as TestNode;
  const other = nodes.find((node) => node !== leader) as TestNode;

  for (const name of names) {
    const startMs = Date.now();
    await post(other, name);
    await until(`${name} pages`, () => pages.includes(`${name} firing`));
    context.diagnostic(`${name}: paged after ${Date.now() - startMs} ms`);
    if (name === 'hanging')
      await until('the status names it', () => leader.hasProblem('destination_unreachable'));
  }
  await post(other, 'paused', new Date().toISOString());
  await until('the successor resolves it', () => pages.includes('paused resolved'));
  pages.length = 0;
  held?.end();
  leader.resume();
  await until('the late page is corrected', () => pages.length > 0);
  assert.deepEqual(pages, ['paused resolved']);
});
