/** Alerts and silences as scripts post them to Alertmanager, and texts that a script has cut inside a character. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import type { GettableAlert, GettableSilence } from '../../../src/alerts/alertmanager/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { type Side, startSide } from '../../compatibility/peers/receivers/pair.ts';

const files = (address: string) => ({
  'alertmanager.yml': `route: {receiver: none, routes: [{receiver: hook, matchers: [alertname=Cut], group_wait: 0s}]}
receivers: [{name: none}, {name: hook, webhook_configs: [{url: "http://${address}/hook"}]}]`,
  'prometheus.yml': `global: {evaluation_interval: 1s}
rule_files: [rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: ["${address}"]}]}]}`,
  'rules.yml': `groups: [{name: g, rules: [{alert: Cut, expr: vector(1), annotations: {text: "cut \\ud83d"}}]}]`,
});

async function accepted(side: Side, path: string, body: string): Promise<string> {
  const response = await side.api(path, Buffer.from(body));
  const result = await response.text();
  assert.equal(response.status, 200, result);
  return result;
}

const alerts: [fields: string, expected: Partial<GettableAlert>][] = [
  ['"startsAt":"2020-01-04T18:19:00.123456"', { startsAt: '2020-01-04T18:19:00.123Z' }],
  ['"startsAt":"2020-01-04 18:19:00"', { startsAt: '2020-01-04T18:19:00.000Z' }],
  ['"startsAt":"2020-01-04T18:19Z"', { startsAt: '2020-01-04T18:19:00.000Z' }],
  ['"startsAt":"2020-01-04T18:19:00.123+0200"', { startsAt: '2020-01-04T16:19:00.123Z' }],
  ['"startsAt":"2020-01-04"', { startsAt: '2020-01-04T00:00:00.000Z' }],
  ['"endsAt":"9999-12-31T23:59:59.9999999-05:00"', { endsAt: '9999-12-31T23:59:59.999Z' }],
  ['"annotations":{"a":null}', { annotations: { a: '' } }],
  ['"annotations":{"a":"cut \\ud83d"}', { annotations: { a: 'cut \ufffd' } }],
  ['"generatorUrl":"http://example.test/"', { generatorURL: 'http://example.test/' }],
  ['"Labels":{"more":null}', {}],
];

async function checkAlert(side: Side, id: number, fields: string, expected: object): Promise<void> {
  await accepted(side, 'alerts', `[{"labels":{"id":"${id}"},${fields}}]`);
  const [alert] = (await (await side.api(`alerts?filter=id=${id}`)).json()) as GettableAlert[];
  assert.deepEqual(alert, { ...alert, labels: { id: `${id}` }, ...expected });
}

async function checkSilence(side: Side, startsAt: string, isEqual: boolean | null): Promise<void> {
  const matcher = { name: 'a', value: 'b', isRegex: false };
  const body = { matchers: [{ ...matcher, isEqual }], startsAt, endsAt: '2999-01-01T00:00:00Z' };
  const beforeMs = Date.now();
  const result = await accepted(side, 'silences', JSON.stringify({ ...body, createdBy: '', comment: '' }));
  const silence = (await (
    await side.api(`silence/${JSON.parse(result).silenceID}`)
  ).json()) as GettableSilence;
  assert.deepEqual([silence.status.state, silence.matchers], ['active', [{ ...matcher, isEqual: true }]]);
  assert.ok(Date.parse(silence.startsAt) > beforeMs - 60_000, silence.startsAt);
}

test('what scripts post to Alertmanager', async (context) => {
  const received = new Map<string | undefined, string>();
  const server = createServer(async (request, response) => {
    received.set(request.url, await text(request));
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const side = await startSide(context, 'ours', () => files(address), ['--rules.alert.resend-delay=1s']);

  for (const [id, [fields, expected]] of alerts.entries())
    await context.test(`an alert with ${fields}`, () => checkAlert(side, id, fields, expected));
  for (const body of ['[{"labels":{"a":"b","c":null}}]', '[{"Labels":{"a":"b"}}]', `[{"labels":{"a":"b"}}]'`])
    await context.test(body, async () => void (await accepted(side, 'alerts', body)));
  for (const startsAt of ['', '0001-01-01T00:00:00Z'])
    await context.test(`a silence with startsAt "${startsAt}"`, () => checkSilence(side, startsAt, true));
  await context.test('a silence with isEqual null', () => checkSilence(side, '2020-01-04T00:00:00Z', null));

  for (const type of ['', 'json', 'application/x-www-form-urlencoded']) {
    await context.test(`routes that need no Content-Type ignore "${type}"`, async () => {
      // The byte is an empty message in snappy.
      for (const path of ['api/v1/query?query=1', 'api/v1/read']) {
        const request = { method: 'POST', headers: { 'content-type': type }, body: '\0' };
        const response = await fetch(new URL(path, side.metricsUrl), request);
        assert.equal(response.status, 200, await response.text());
      }
    });
  }

  await until('both the receiver and the outside Alertmanager have the alert', () => received.size === 2);
  const sent = new Map(received);
  for (const path of [
    'alertmanager/api/v2/alerts',
    'alertmanager/api/v2/alerts/groups',
    'api/v1/alerts',
    'api/v1/rules',
  ])
    sent.set(path, await (await fetch(new URL(path, side.metricsUrl))).text());
  for (const [path, json] of sent) {
    await context.test(`a rule's half surrogate pair is U+FFFD in ${path}`, () => {
      assert.match(json, /cut (\ufffd|\\ufffd)/);
      assert.doesNotMatch(json, /\\ud83d/);
    });
  }
});
