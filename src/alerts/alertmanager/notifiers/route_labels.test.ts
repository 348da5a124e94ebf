import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom, silentLogger, systemClock } from '../../../lib/base/index.ts';
import { parseAlertmanagerConfig } from '../config.ts';
import { startServices } from '../testing/services.ts';
import { Timeline } from '../testing/timeline.ts';
import { alertGroupsView } from '../views.ts';
import { Notifiers } from './notifiers.ts';

const configText = (url: string): string => `
route:
  receiver: team
  labels:
    fixed: plain
    reason: '{{ .NotificationReason }}'
    title: '{{ routeLabels "reason" }} at {{ .ExternalURL }}{{ routeLabels "unset" }}'
    ping: '{{ routeLabels "pong" }}'
    pong: '{{ routeLabels "ping" }}'
  routes:
    - matchers: [db!=""]
      group_by: [db]
      labels: {reason: '{{ len .Alerts }} in {{ .GroupLabels.db }}'}
receivers:
  - name: team
    webhook_configs:
      - {url: '${url}', max_alerts: 1}
      - {url: '${url}', payload: {text: '{{ routeLabels "title" }}, {{ .RouteLabels.fixed }}{{ routeLabels "toString" }}'}}
`;

test('route labels are inherited, refer to each other, and reach templates, the webhook and the API', async (context) => {
  const { url, requests } = await startServices(context);
  const config = parseAlertmanagerConfig(configText(url), { file: 'test.yml' });
  const line = new Timeline(config, {}, Date.now());
  const db = '{{ .Receiver }}';
  line.push({ id: 'a' }, { id: 'b', labels: { db } }, { id: 'c', labels: { db } });
  line.pass(31_000);
  const deps = { clock: systemClock, random: seededRandom(1), log: silentLogger, externalUrl: 'http://x' };
  const notifiers = new Notifiers(config, deps);
  context.after(() => notifiers.close());
  for (const { request } of line.deliveries)
    assert.equal(await notifiers.notify(request, context.signal), undefined);
  const expected = ['unknown', `2 in ${db}`].map((reason) => ({
    fixed: 'plain',
    reason,
    title: `${reason} at http://x`,
  }));
  const bodies = requests.map(({ body }) => JSON.parse(body));
  assert.deepEqual(
    bodies.map(({ routeLabels, text }) => routeLabels ?? text),
    expected.flatMap((labels) => [labels, `${labels.title}, plain`]),
  );
  const groups = await alertGroupsView(line.leader, {}, line.nowMs, 'http://x');
  assert.deepEqual(
    groups.map(({ routeLabels }) => routeLabels),
    expected,
  );
});

test('a route label needs a name', () => {
  const text = "route: {receiver: a, labels: {'': x}}\nreceivers: [{name: a}]";
  assert.throws(
    () => parseAlertmanagerConfig(text, { file: 'test.yml' }),
    /invalid label name "" in route labels/,
  );
});
