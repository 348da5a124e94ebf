import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testReceiver } from '../testing/receiver.ts';
import { startServices } from '../testing/services.ts';
import { truncateBytes, truncateCharacters } from './encoding.ts';

const proxied = 'http_config: {proxy_url: URL, tls_config: {insecure_skip_verify: true}}';
const statuses = [403, 429, 503];
const cases: readonly (readonly [integration: string, settings: string, retried: readonly number[]])[] = [
  ['discord', 'webhook_url: URL', [503]],
  ['incidentio', 'url: URL, alert_source_token: t', [429, 503]],
  ['jira', 'api_url: URL, project: p, issue_type: t', [429, 503]],
  ['mattermost', 'webhook_url: URL', [503]],
  ['msteams', 'webhook_url: URL', [503]],
  ['msteamsv2', 'webhook_url: URL', [503]],
  ['opsgenie', 'api_url: URL, api_key: k', [429, 503]],
  ['pagerduty', 'url: URL, routing_key: k', [429, 503]],
  ['pagerduty', `service_key: k, ${proxied}`, [403, 503]],
  ['pushover', `token: t, user_key: u, ${proxied}`, [503]],
  ['rocketchat', 'api_url: URL, token: t, token_id: i', [503]],
  ['slack', 'api_url: URL', [503]],
  ['sns', 'api_url: URL, topic_arn: t, sigv4: {region: r, access_key: a, secret_key: s}', [429, 503]],
  ['telegram', 'api_url: URL, bot_token: t, chat_id: 1', statuses],
  ['victorops', 'api_url: URL, api_key: k, routing_key: r', [503]],
  ['webex', 'api_url: URL, room_id: r, http_config: {authorization: {credentials: c}}', [503]],
  ['wechat', 'api_url: URL, api_secret: s, corp_id: c', statuses],
];

for (const [integration, settings, retried] of cases) {
  test(`${integration} retries status ${retried.join(', ')}`, async (context) => {
    const services = await startServices(context);
    const receiver = testReceiver(
      context,
      `${integration}_configs: [{${settings.replace('URL', services.url)}}]`,
    );
    assert.ok(
      (await receiver.registry.metrics()).includes(
        `failed_total{integration="${integration}",reason="serverError"} 0`,
      ),
    );
    assert.equal(await receiver.notify(integration), undefined);
    for (const status of statuses) {
      const replies = [[status, 'no'] as const];
      services.respond = () => replies.pop();
      const final = {
        reason: 'clientError',
        message: `${integration}: unexpected status code ${status}: no`,
      };
      assert.deepEqual(await receiver.notify(integration), retried.includes(status) ? undefined : final);
    }
    assert.equal(receiver.retried.length, retried.length);
  });
}

test('an error in the body of a 200 response is a failure', async (context) => {
  const services = await startServices(context);
  const receiver = testReceiver(
    context,
    `slack_configs: [{api_url: ${services.url}}], rocketchat_configs: [{api_url: ${services.url}, token: t, token_id: i}]`,
  );
  for (const [integration, body] of [
    ['slack', 'no_channel'],
    ['slack', { error: 'no_channel' }],
    ['rocketchat', { error: 'no_channel' }],
  ] as const) {
    services.respond = () => [200, body];
    assert.match((await receiver.notify(integration))?.message ?? '', /rejected.*no_channel/);
  }
});

test('WeChat reuses its token until the service says that it expired', async (context) => {
  const services = await startServices(context);
  const receiver = testReceiver(
    context,
    `wechat_configs: [{api_url: ${services.url}, api_secret: s, corp_id: c}]`,
  );
  services.respond = () => (services.requests.length === 3 ? [200, { errcode: 42_001 }] : undefined);
  await receiver.notify('wechat');
  await receiver.notify('wechat');
  assert.deepEqual(
    services.requests.map(({ path }) => path.startsWith('/gettoken')),
    [true, false, false, true, false],
  );
});

test('PagerDuty details keep label values as text, and drop them above the size limit', async (context) => {
  const { url, requests } = await startServices(context);
  const receiver = testReceiver(context, `pagerduty_configs: [{url: ${url}, routing_key: k}]`);
  const labels = { code: '500', map: 'a: b', template: '{{ .Receiver }}', quote: '"},{' };
  await receiver.notify('pagerduty', labels);
  await receiver.notify('pagerduty', { large: 'x'.repeat(512_000) });
  const [small, large] = requests.map(({ body }) => JSON.parse(body).payload);
  assert.deepEqual(small.custom_details.firing[0].labels, labels);
  assert.deepEqual([Object.keys(large.custom_details), large.summary.length], [['error'], 1024]);
});

test('a hanging integration delays no other, and a reload lets its request finish', async (context) => {
  const services = await startServices(context);
  const receiver = testReceiver(
    context,
    `slack_configs: [{api_url: ${services.url}/hang}], webhook_configs: [{url: ${services.url}}]`,
  );
  const late = Promise.withResolvers<[number, string]>();
  services.respond = ({ path }) => (path === '/hang' ? late.promise : undefined);
  const hanging = Array.from({ length: 70 }, () => receiver.notify('slack'));
  assert.equal(await receiver.notify('webhook'), undefined);
  await receiver.notifiers.close();
  late.resolve([200, 'ok']);
  assert.deepEqual(new Set(await Promise.all(hanging)), new Set([undefined]));
  assert.equal(services.requests.length, 71);
});

test('a 302 is followed once, with GET', async (context) => {
  const { url, requests } = await startServices(context);
  assert.equal(
    await testReceiver(context, `webhook_configs: [{url: ${url}/redirect}]`).notify('webhook'),
    undefined,
  );
  assert.deepEqual(
    requests.map(({ method, path }) => `${method} ${path}`),
    ['POST /redirect', 'GET /moved'],
  );
});

test('truncation never splits a character', () => {
  assert.equal(truncateCharacters('🔥🔥🔥', 3), '🔥🔥🔥');
  assert.equal(truncateCharacters('🔥🔥🔥🔥', 3), '🔥🔥…');
  assert.equal(truncateBytes('🔥🔥🔥', 10, '…'), '🔥…');
});
