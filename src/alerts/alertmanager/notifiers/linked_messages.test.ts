import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger, systemClock } from '../../../lib/base/index.ts';
import { linkedSettings, linkedTemplates } from './linked_messages.ts';
import { Notification } from './notification.ts';
import { expandValue } from './structured_value.ts';
import { NotificationTemplates } from './templates.ts';

const page = 'http://m/alert?at=5&l.alertname=Down&l.path=%2Fa+%26b';

function notification(runbook: string, count = 1): Notification {
  const alert = {
    fingerprint: 'f',
    labels: { alertname: 'Down', path: '/a &b' },
    annotations: { summary: '<!here>: "down"', runbook },
    startsAtMs: 5_700,
    endsAtMs: undefined,
    generatorUrl: '',
  };
  const group = { receiver: 'r', integration: '', key: '', groupKey: '', groupLabels: { alertname: 'Down' } };
  return new Notification(
    { ...group, reason: 'first notification', alerts: new Array(count).fill(alert), omitted: 0 },
    0,
    {
      clock: systemClock,
      log: silentLogger,
      externalUrl: 'http://m',
      signal: new AbortController().signal,
      receiverData: {},
      templates: new NotificationTemplates([{ path: 't', text: linkedTemplates }], () => 0),
    },
  );
}

test('Slack and e-mail get the summary as text, the runbook and the page', async () => {
  const slack = linkedSettings.slack as { text: string };
  assert.partialDeepStrictEqual(await notification('https://wiki/a').texts(slack), {
    title: '[FIRING] Down',
    title_link: page,
    text: `&lt;!here&gt;: "down" <${page}|Open alert> · <https://wiki/a|Runbook>\n`,
  });
  assert.match(await notification('', 12).text(slack.text), /^(.*Open alert>\n){10}12 alerts in all$/);
  const html = await notification('https://wiki/a').html('{{ template "torchring.email" . }}');
  assert.match(html, /&lt;!here.*href="http:\/\/m\/alert\?at=5&amp;l.alertname.*href="https:\/\/wiki\/a"/);
});

test("a webhook gets them beside the fields of Alertmanager's message", async () => {
  const sent = notification('docs/use/ui.md#a');
  const { notification_reason: _, ...standard } = sent.payload;
  assert.deepEqual(await expandValue(linkedSettings.webhook, sent), {
    payload: {
      ...standard,
      groupKey: 'r:{"alertname":"Down"}',
      url: page,
      text: `[FIRING] <!here>: "down"\n${page}\nRunbook: http://m/runbook?page=docs%2Fuse%2Fui.md%23a\n`,
    },
  });
});
