import assert from 'node:assert/strict';
import { unescape as decodeQuery } from 'node:querystring';
import { test } from 'node:test';
import { testReceiver } from '../testing/receiver.ts';
import { startServices } from '../testing/services.ts';
import { Deadline } from './deadline.ts';
import { truncateBytes, truncateCharacters } from './encoding.ts';

const proxied = 'http_config: {proxy_url: URL, tls_config: {insecure_skip_verify: true}}';
const statuses = [403, 429, 503];
const cases: readonly (readonly [integration: string, settings: string, retried: readonly number[]])[] = [
  ['discord', 'webhook_url: URL', [429, 503]],
  ['incidentio', 'url: URL, alert_source_token: t', [429, 503]],
  ['jira', 'api_url: URL, project: p, issue_type: t', [429, 503]],
  ['mattermost', 'webhook_url: URL', [429, 503]],
  ['msteams', 'webhook_url: URL', [429, 503]],
  ['msteamsv2', 'webhook_url: URL', [429, 503]],
  ['opsgenie', 'api_url: URL, api_key: k', [429, 503]],
  ['pagerduty', 'url: URL, routing_key: k', [429, 503]],
  ['pagerduty', `service_key: k, ${proxied}`, statuses],
  ['pushover', `token: t, user_key: u, ${proxied}`, [429, 503]],
  ['rocketchat', 'api_url: URL, token: t, token_id: i', [429, 503]],
  ['slack', 'api_url: URL', [429, 503]],
  ['sns', 'api_url: URL, topic_arn: t, sigv4: {region: r, access_key: a, secret_key: s}', [429, 503]],
  ['telegram', 'api_url: URL, bot_token: t, chat_id: 1', statuses],
  ['victorops', 'api_url: URL, api_key: k, routing_key: r', [429, 503]],
  ['webex', 'api_url: URL, room_id: r, http_config: {authorization: {credentials: c}}', [429, 503]],
  ['wechat', 'api_url: URL, api_secret: s, corp_id: c', statuses],
];

/** The fields with a message or a title, and an optional one. */
const templated: Readonly<Record<string, string>> = {
  discord: 'message title content',
  jira: 'description summary priority',
  mattermost: 'text title color',
  msteams: 'text title summary',
  msteamsv2: 'text title',
  opsgenie: 'description message priority',
  pagerduty: 'description severity',
  pushover: 'message title url',
  rocketchat: 'text title color',
  slack: 'text title fallback channel',
  sns: 'message subject',
  telegram: 'message',
  victorops: 'state_message message_type',
  webex: 'message',
  wechat: 'message',
};

for (const [integration, settings] of cases.filter(([name]) => name in templated)) {
  test(`${integration} sends plain text in the place of templates that fail, and says so`, async (context) => {
    const services = await startServices(context);
    const fields = templated[integration]?.split(' ').map((name) => `${name}: '{{ .Nope }}'`);
    const own = `${settings.replace('URL', services.url)}, ${fields?.join(', ')}`;
    const receiver = testReceiver(context, `${integration}_configs: [{${own}}]`);
    assert.equal(await receiver.notify(integration, { alertname: 'Oven' }), undefined);
    const { path, body } = services.requests.at(-1) ?? assert.fail();
    const sent = decodeQuery(path + body).replaceAll('+', ' ');
    assert.ok(sent.includes('[FIRING] alertname=Oven (1 firing, 0 resolved)'), sent);
    assert.doesNotMatch(sent, /(color|priority|severity|channel|url|Subject)(":"|=)\[FIRING/);
    const [problem, ...more] = receiver.notifiers.problems('a');
    assert.deepEqual([problem?.code, more], ['template_failing', []]);
    assert.match(problem?.message ?? '', /receiver team .*can't evaluate field Nope/);
  });
}

test('a substitute is sent in a form that the service accepts', async (context) => {
  const services = await startServices(context);
  const sent = async (integration: string, settings: string) => {
    await testReceiver(context, `${integration}_configs: [{${settings}: '{{ .Nope }}'}]`).notify(integration);
    return JSON.parse(services.requests.at(-1)?.body ?? '');
  };
  const telegram = `api_url: ${services.url}, bot_token: t, chat_id: 1, parse_mode: MarkdownV2, message`;
  assert.ok(!(await sent('telegram', telegram)).parse_mode);
  const jira = `api_url: ${services.url}/3, project: p, issue_type: t, description`;
  assert.equal((await sent('jira', jira)).fields.description.type, 'doc');
  const pagerduty = `url: ${services.url}, routing_key: k, severity`;
  assert.equal((await sent('pagerduty', pagerduty)).payload.severity, 'error');
});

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
        reason: status === 401 || status === 403 ? 'authError' : 'clientError',
        message: `${integration}: unexpected status code ${status}: no`,
      };
      assert.deepEqual(await receiver.notify(integration), retried.includes(status) ? undefined : final);
    }
    assert.equal(receiver.retried.length, retried.length);
  });

  test(`${integration} waits for Retry-After, and fails at a redirect that drops the body`, async (context) => {
    const services = await startServices(context);
    const receiver = testReceiver(
      context,
      `${integration}_configs: [{${settings.replace('URL', services.url)}}]`,
    );
    const times: number[] = [];
    services.respond = () =>
      times.push(receiver.clock.monotonicMs()) === 1 ? [429, 'no', { 'retry-after': '30' }] : undefined;
    assert.equal(await receiver.notify(integration), undefined);
    assert.deepEqual(times.slice(0, 2), [0, 30_000]);
    for (const status of [301, 302, 303]) {
      services.respond = () => [status, '', { location: '/login?next=secret' }];
      const { message = '' } = (await receiver.notify(integration)) ?? {};
      assert.match(
        message,
        new RegExp(`HTTP status ${status} redirects to https?://[^/]+/login without the data`),
      );
    }
    assert.ok(!services.requests.some(({ path }) => path.startsWith('/login')));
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

test('a redirect is named without the secret in the URL, also when it is not to be followed', async (context) => {
  const services = await startServices(context);
  services.respond = ({ path }) => [302, '', { location: `/v2${path}` }];
  const url = `${services.url}/hooks/T0123456789`;
  const receiver = testReceiver(
    context,
    `slack_configs: [{api_url: ${url}}], webhook_configs: [{url: ${url}, http_config: {follow_redirects: false}}]`,
  );
  assert.match((await receiver.notify('slack'))?.message ?? '', /redirects to http:[^ ]+\d\/… without/);
  assert.match((await receiver.notify('webhook'))?.message ?? '', /302 \(a redirect that was not followed\)/);
});

test("a service's wait also holds for later notifications", async (context) => {
  const services = await startServices(context);
  const receiver = testReceiver(
    context,
    `webhook_configs: [{url: '${services.url}/{{ .CommonLabels.team }}'}]`,
  );
  const seen: string[] = [];
  const date = new Date(60_000).toUTCString();
  services.respond = ({ path }) =>
    seen.push(`${path} ${receiver.clock.monotonicMs()}`) === 1
      ? [503, '', { 'retry-after': date }]
      : undefined;
  const stop = new AbortController();
  receiver.onRetry = () => stop.abort();
  await receiver.notify('webhook', { team: 'a' }, stop.signal);
  for (const team of ['b', 'a']) assert.equal(await receiver.notify('webhook', { team }), undefined);
  assert.deepEqual(seen, ['/a 0', '/b 60000', '/a 60000']);
  assert.match(await receiver.registry.metrics(), /requests_total\{integration="webhook"\} 3/);
});

test('Telegram states its wait in the body', async (context) => {
  const services = await startServices(context);
  const receiver = testReceiver(
    context,
    `telegram_configs: [{api_url: ${services.url}, bot_token: t, chat_id: 1}]`,
  );
  services.respond = () =>
    services.requests.length === 1 ? [429, { parameters: { retry_after: 7 } }] : undefined;
  assert.equal(await receiver.notify('telegram'), undefined);
  assert.equal(receiver.clock.monotonicMs(), 7_000);
});

test('a deadline outlasts one wait that a service asks for', () => {
  const timers: number[] = [];
  const after = (delayMs: number) => {
    const at = timers.push(delayMs) - 1;
    return { cancel: () => timers.splice(at, 1) };
  };
  const deadline = new Deadline({ nowMs: () => 0, monotonicMs: () => 0, after }, 20_000);
  const ends = [5_000, 30_000, 60_000].map((waitMs) => {
    deadline.outlast(waitMs);
    return [...timers];
  });
  assert.deepEqual(ends, [[20_000], [40_000], [40_000]]);
});

for (const global of [
  'authorization: {credentials: global}',
  'basic_auth: {username: global, password: p}',
  'oauth2: {client_id: i, client_secret: s, token_url: URL/token}',
]) {
  test(`an integration's own key wins over the global ${global.split(':')[0]}`, async (context) => {
    const { url, requests } = await startServices(context);
    const receiver = testReceiver(
      context,
      `opsgenie_configs: [{api_url: ${url}, api_key: own}],
       sns_configs: [{api_url: ${url}, topic_arn: t, sigv4: {region: r, access_key: a, secret_key: s}}]`,
      `{http_config: {${global.replace('URL', url)}}}`,
    );
    for (const integration of ['opsgenie', 'sns'])
      assert.equal(await receiver.notify(integration), undefined);
    assert.deepEqual(
      requests.map(({ headers }) => headers.authorization?.split(' ')[0]),
      ['GenieKey', 'AWS4-HMAC-SHA256'],
    );
  });
}

for (const parseMode of ['HTML', 'MarkdownV2', '']) {
  test(`a Telegram message in mode "${parseMode}" has as many alerts as fit, and the number of the rest`, async (context) => {
    const { url, requests } = await startServices(context);
    const message = '{{ range .Alerts }}<b>{{ .Labels.id }}</b> {{ .Labels.text }} {{ end }}';
    const receiver = testReceiver(
      context,
      `telegram_configs: [{api_url: ${url}, bot_token: t, chat_id: 1, parse_mode: '${parseMode}', message: '${message}'}]`,
    );
    const send = async (count: number, text: string): Promise<{ text: string; parse_mode?: string }> => {
      await receiver.notify(
        'telegram',
        Array.from({ length: count }, (_, i) => ({ id: `a${10 + i}`, text })),
      );
      return JSON.parse(requests.at(-1)?.body ?? '');
    };
    const many = await send(20, '🔥'.repeat(194));
    assert.equal(many.text.match(/<b>a\d+<\/b>/g)?.length, 10);
    assert.ok(many.text.endsWith('🔥\n\n… and 10 more alerts'));
    assert.equal(many.parse_mode, parseMode || undefined);
    const huge = await send(2, `<${'🔥'.repeat(3000)}`);
    assert.match(
      huge.text,
      parseMode === 'HTML' ? /^a10 <🔥+…\n\n… and 1 more alert$/u : /^<b>a10.*🔥…\n\n… and 1 more alert$/u,
    );
    assert.ok(huge.text.length <= 4096 && huge.parse_mode === undefined);
  });
}

test("links do not count towards Telegram's limit", async (context) => {
  const { url, requests } = await startServices(context);
  const message = '<a href="http://example.test/{{ .CommonLabels.path }}">graph</a>';
  const receiver = testReceiver(
    context,
    `telegram_configs: [{api_url: ${url}, bot_token: t, chat_id: 1, message: '${message}'}]`,
  );
  await receiver.notify('telegram', { path: 'x'.repeat(5000) });
  assert.match(JSON.parse(requests[0]?.body ?? '').text, /x{5000}">graph<\/a>$/);
});

test('the output of toJson in a payload stays the string that it was', async (context) => {
  const { url, requests } = await startServices(context);
  const receiver = testReceiver(
    context,
    `webhook_configs: [{url: ${url}, payload: {code: '{{ toJson .CommonLabels.code }}'}}]`,
  );
  await receiver.notify('webhook', { code: '007' });
  assert.deepEqual(JSON.parse(requests[0]?.body ?? ''), { code: '007' });
});

test('truncation never splits a character', () => {
  assert.equal(truncateCharacters('🔥🔥🔥', 3), '🔥🔥🔥');
  assert.equal(truncateCharacters('🔥🔥🔥🔥', 3), '🔥🔥…');
  assert.equal(truncateBytes('🔥🔥🔥', 10, '…'), '🔥…');
});

for (const [updates, expected] of [
  [false, ['postMessage', 'postMessage 1.2']],
  [true, ['postMessage', 'postMessage 1.2', 'update', 'postMessage 1.2']],
]) {
  test(`Slack replies in the thread of the first message, with update_message: ${updates}`, async (context) => {
    const services = await startServices(context);
    const settings = `app_token: t, post_updates_to_thread: true, update_message: ${updates}`;
    const receiver = testReceiver(
      context,
      `slack_configs: [{${settings}, ${proxied.replace('URL', services.url)}}]`,
    );
    receiver.receiverData = {};
    for (let i = 0; i < 2; i++) assert.equal(await receiver.notify('slack'), undefined);
    assert.deepEqual(
      services.requests.map(({ path, body }) =>
        `${path.split('.')[1]} ${JSON.parse(body).thread_ts ?? ''}`.trim(),
      ),
      expected,
    );
  });
}

test('the settings of Alertmanager 0.35 reach incident.io and Rocket.Chat, and limit a request to Telegram', async (context) => {
  const services = await startServices(context);
  const receiver = testReceiver(
    context,
    `incidentio_configs: [{url: ${services.url}, alert_source_token: t, metadata: {from: '{{ (index .Alerts 0).StartsAt | addDuration "-30m" }}'}}],
    rocketchat_configs: [{api_url: ${services.url}, token: t, token_id: i, message_text: '{{ .Status }}'}],
    telegram_configs: [{api_url: ${services.url}, bot_token: t, chat_id: 1, timeout: 1s}]`,
  );
  await receiver.notify('incidentio');
  await receiver.notify('rocketchat');
  const [incident, chat] = services.requests.map(({ body }) => JSON.parse(body));
  assert.deepEqual([incident.metadata, chat.text], [{ from: '-1800000' }, 'firing']);
  services.respond = () => new Promise(() => undefined);
  const stop = new AbortController();
  receiver.onRetry = () => stop.abort();
  await receiver.notify('telegram', undefined, stop.signal);
  assert.match(receiver.retried.join(), /configured timeout reached/);
});
