/** The Alertmanager side of the upgrade tests: a webhook receiver, alerts and a silence. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';

const silence = {
  matchers: [{ name: 'alertname', value: 'Silenced', isRegex: false, isEqual: true }],
  endsAt: '2099-01-01T00:00:00.000Z',
  createdBy: 'upgrade test',
  comment: 'Created before the upgrade',
};

export interface Receiver {
  /** The flag that makes a node notify this receiver. */
  readonly flag: string;
  /** The status and alert name of every notification, such as `firing Paged`. */
  readonly received: readonly string[];
}

/** The long repeat interval keeps entries of the notification log from expiring. */
export async function startReceiver(context: TestContext, nodes: TestNodes): Promise<Receiver> {
  const received: string[] = [];
  const keys = new Set<unknown>();
  const server = createServer(async (request, response) => {
    const body = (await json(request)) as { status: string; groupLabels: { alertname: string } };
    // After a failover, the next leader repeats a notification in flight under the same key.
    const key = request.headers['x-torchring-idempotency-key'];
    if (key === undefined || !keys.has(key)) received.push(`${body.status} ${body.groupLabels.alertname}`);
    keys.add(key);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const config = [
    'route: {receiver: hook, group_by: [alertname], group_wait: 0s, group_interval: 1s, repeat_interval: 50y}',
    `receivers: [{name: hook, webhook_configs: [{url: "http://127.0.0.1:${(server.address() as AddressInfo).port}"}]}]`,
  ];
  return {
    flag: `--alertmanager.config.file=${nodes.file('alertmanager.yml', config.join('\n'))}`,
    received,
  };
}

export function fireAlert(node: TestNode, alertname: string): Promise<void> {
  const post = (): Promise<Response> => node.post('/alertmanager/api/v2/alerts', [{ labels: { alertname } }]);
  return node.waitFor(`${alertname} is accepted`, async () => (await post()).ok);
}

export async function createSilence(node: TestNode): Promise<void> {
  const response = await node.post('/alertmanager/api/v2/silences', { ...silence, startsAt: new Date() });
  assert.equal(response.status, 200, await response.text());
}

export function assertSilenceExists(node: TestNode): Promise<void> {
  return node.waitFor('the silence', async () => {
    const silences = await (await node.get('/alertmanager/api/v2/silences')).json();
    if (!Array.isArray(silences) || silences.length === 0) return false;
    assert.partialDeepStrictEqual(silences, [silence]);
    return true;
  });
}
