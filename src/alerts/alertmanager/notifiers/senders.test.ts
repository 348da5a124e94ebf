/** Causes that only one node has, over real sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { systemClock } from '../../../lib/base/index.ts';
import { NotifyError } from '../errors.ts';
import { testReceiver } from '../testing/receiver.ts';
import { Attempts } from './attempts.ts';
import { here, Senders } from './senders.ts';

async function listen(context: TestContext) {
  const requests: unknown[] = [];
  const server = createServer((request, response) => {
    requests.push(request.headers['x-torchring-idempotency-key']);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return { requests, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
}

const causes = {
  'a missing URL file': 'url_file: /nonexistent/url',
  'a missing CA file': 'url: "URL", http_config: {tls_config: {ca_file: /nonexistent/ca}}',
  'a missing secret': 'url: "URL", http_config: {authorization: {credentials_file: /nonexistent/token}}',
};

for (const [cause, settings] of Object.entries(causes))
  test(`a peer delivers once when the leader has ${cause}`, async (context) => {
    const { url, requests } = await listen(context);
    const peer = testReceiver(context, `webhook_configs: [{url: "${url}"}]`);
    const leader = testReceiver(context, `webhook_configs: [{${settings.replace('URL', url)}}]`, '{}', peer);
    assert.equal(await leader.notify('webhook'), undefined);
    assert.deepEqual(requests, ['key']);
  });

test('a file that all nodes lack fails the notification at once', async (context) => {
  const settings = 'webhook_configs: [{url_file: /nonexistent/url}]';
  const leader = testReceiver(context, settings, '{}', testReceiver(context, settings));
  assert.match((await leader.notify('webhook'))?.message ?? '', /unable to read url_file/);
  assert.deepEqual(leader.retried, []);
});

test('no further node sends what a peer got a redirect for', async () => {
  const tried: string[] = [];
  const attempt = async (node: string) => {
    tried.push(node);
    throw node === here ? new Error('no such file') : new NotifyError('other', false, 'redirected');
  };
  const senders = new Senders(() => ['b', 'c'], systemClock);
  const attempts = new Attempts(attempt, {
    senders,
    clock: systemClock,
    signal: new AbortController().signal,
  });
  await assert.rejects(attempts.next(), /redirected/);
  assert.deepEqual(tried, [here, 'b']);
});

test('a node is blamed for getting no response, but not for the errors of a flaky receiver', () => {
  const detourAfter = (error: NotifyError) => {
    const senders = new Senders(() => ['b'], systemClock);
    for (let i = 0; i < 2; i++) {
      senders.failed(here, error, 10);
      senders.delivered('b');
    }
    return senders.detour?.peer;
  };
  assert.equal(detourAfter(new NotifyError('other', true, 'refused', { isUnanswered: true })), 'b');
  assert.equal(detourAfter(new NotifyError('serverError', true, '503')), undefined);
});
