import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { silentLogger, systemClock } from '../../../lib/base/index.ts';
import type { NotifiedAlert } from '../notification_log.ts';
import { linkedSettings } from './linked_messages.ts';
import { Notification } from './notification.ts';
import { expandValue } from './structured_value.ts';
import { TeamGuard } from './team_guard.ts';

type Texts = Record<string, string>;

const alert = (labels: Texts, annotations: Texts = {}, endsAtMs?: number): NotifiedAlert => ({
  fingerprint: '0123456789abcdef',
  labels: { alertname: 'Down', ...labels },
  annotations,
  startsAtMs: 5_700,
  endsAtMs,
  generatorUrl: '',
});

/** With a team's limits, which are the lower ones. */
function notification(alerts: NotifiedAlert[], file = ''): Notification {
  const group = { receiver: 'r', integration: '', key: '', groupKey: '', groupLabels: { alertname: 'Down' } };
  const team = {
    id: 't',
    scope: [],
    isExclusive: false,
    secrets: [],
    templateFiles: [{ path: 't', text: file }],
  };
  return new Notification({ ...group, reason: 'first notification', alerts, omitted: 0 }, 0, {
    clock: systemClock,
    log: silentLogger,
    externalUrl: 'http://m',
    signal: new AbortController().signal,
    receiverData: {},
    templates: new TeamGuard(team, systemClock).templates(),
  });
}

const use = (name: string) => `{{ template "torchring.${name}" . }}`;
const inSlack = async (sent: Notification) =>
  (await sent.text(`${use('title')}\n${use('slack')}`)).replace(/<http\S+\|/g, '<').split('\n');
const pod = (name: string, endsAtMs?: number) =>
  alert(
    { namespace: 'shop', pod: name, severity: 'warning' },
    { summary: 'Pod is crash looping.', description: `${name} waits.`, runbook_url: 'https://wiki/a' },
    endsAtMs,
  );

test('alerts with one summary get their total, what they share and what tells them apart', async () => {
  const sent = notification([pod('a'), pod('b'), pod('c')]);
  assert.deepEqual(await inSlack(sent), [
    '[FIRING:3] Down',
    'Pod is crash looping.',
    'All 3 have namespace=shop, severity=warning',
    'pod=a · <Open alert>',
    'pod=b · <Open alert>',
    'pod=c · <Open alert>',
    '<All alerts> · <Runbook>',
  ]);
  assert.match(await sent.text(use('summary')), /^\[FIRING:3\] Down: Pod is .* · pod=a · pod=b · pod=c$/);
  assert.deepEqual(await inSlack(notification([pod('a')])), [
    '[FIRING] Down',
    'Pod is crash looping. (namespace=shop, pod=a, severity=warning) · <Open alert> · <Runbook>',
    'a waits.',
  ]);
});

test('a resolved alert is named, however many still fire', async () => {
  for (const count of [1, 300]) {
    const firing = Array.from({ length: count }, (_, at) => pod(`p${at}`));
    const lines = await inSlack(notification([...firing, pod('z', 9_000)]));
    assert.equal(lines[0], `[FIRING:${count}, RESOLVED:1] Down`);
    assert.deepEqual(lines.slice(3, 5), [
      '[RESOLVED] pod=z · <Open alert>',
      '[FIRING] pod=p0 · <Open alert>',
    ]);
  }
});

test('a label that nearly all alerts have is named', async () => {
  for (const [count, others, share] of [
    [301, 1, 'All but 1'],
    [1_000, 150, 'All but 150'],
    [3_000, 100, 'Most'],
    [6_000, 500, 'Most'],
  ] as const) {
    const alerts = Array.from({ length: count }, (_, at) =>
      alert(
        { instance: `web-${at}:80`, zone: at < others ? 'eu-a' : 'eu-c', rack: `r${at % 3}` },
        { summary: `web-${at}:80 is down.` },
      ),
    );
    const lines = await inSlack(notification(alerts));
    assert.deepEqual(lines.slice(1, 3), [
      `${share} of the ${count} firing have zone=eu-c`,
      'web-0:80 is down. (rack=r0, zone=eu-a) · <Open alert>',
    ]);
    assert.equal(lines.at(-1), `… and more, ${count} alerts in all. · <All alerts>`);
  }
});

test('a long URL is named, although a short label differs too', async () => {
  const url = (name: string) =>
    `https://shop.example.com/api/v2/regions/${name}/checkout/health?full=true&verbose=1`;
  const lines = await inSlack(notification(['a', 'b'].map((zone) => alert({ instance: url(zone), zone }))));
  assert.equal(lines[2], `instance=${url('b').replace('&', '&amp;')}, zone=b · <Open alert>`);
});

test('ten alerts with the labels of cAdvisor fit, each with its link', async () => {
  const alerts = Array.from({ length: 10 }, (_, at) =>
    alert({
      id: `/kubepods.slice/kubepods-burstable.slice/${String(at).repeat(170)}.scope`,
      name: String(at).repeat(64),
      image: `registry.example/shop/checkout@sha256:${'e'.repeat(64)}`,
      pod: `checkout-7d9f8b6c5d-x2k4${at}`,
      instance: `10.0.3.${at}:10250`,
    }),
  );
  const text = await notification(alerts).text(use('slack'));
  assert.equal(text.match(/^pod=checkout.*&id=0123456789abcdef&l.pod=checkout\S+\|Open/gm)?.length, 10);
  assert.ok(text.length < 2_200, text);
});

test("any labels and annotations stay within each service's limit", async () => {
  const text = fc
    .tuple(
      fc.string({ unit: fc.constantFrom(...'a&<*("\\ \n€😀'), minLength: 1 }),
      fc.constantFrom(1, 5, 200),
    )
    .map(([part, times]) => part.repeat(times));
  const runbook = fc.oneof(
    text,
    text.map((path) => `https://wiki/${path}`),
  );
  const one = fc
    .tuple(
      fc.dictionary(fc.constantFrom('alertname', 'pod', 'a', 'b'), text),
      fc.record({ summary: text, description: text, runbook }, { requiredKeys: [] }),
      fc.constantFrom(undefined, 9_000),
    )
    .map((parts) => alert(...parts));
  const property = fc.property(fc.array(one, { minLength: 1, maxLength: 14 }), async (alerts) => {
    for (const [name, limit] of Object.entries({ slack: 4_000, discord: 4_096, summary: 1_024 })) {
      const message = await notification(alerts).text(use(name));
      assert.ok([...message].length <= limit && !message.includes('plain message'), message);
    }
    const chat = (await expandValue(use('googlechat'), notification(alerts))) as { text: string };
    assert.deepEqual(Object.keys(chat), ['text']);
    assert.ok(Buffer.byteLength(chat.text) <= 4_096);
  });
  await fc.assert(property, { seed: 1, numRuns: 20 });
});

const page = 'http://m/alert?at=5&l.alertname=Down&l.path=%2Fa+%26b';
const marked = (runbook: string) =>
  notification([alert({ path: '/a &b' }, { summary: '<!here> [a](b) /a &b', runbook })]);

test('a summary stays text in every service', async () => {
  const sent = marked('https://wiki/a("b")');
  const runbook = 'https://wiki/a%28%22b%22%29';
  assert.partialDeepStrictEqual(await sent.texts(linkedSettings.slack as Texts), {
    title_link: page,
    text: `&lt;!here&gt; [a](b) /a &amp;b · <${page}|Open alert> · <${runbook}|Runbook>`,
  });
  const links = ` /a &b · [Open alert](${page}) · [Runbook](${runbook})`;
  assert.equal(await sent.text(use('discord')), String.raw`\<!here\> \[a\](b)${links}`);
  assert.equal(await sent.text(use('teams')), `<\u200b!here> [a]\u200b(b)${links}`);
  assert.match(
    await sent.html(use('email')),
    /^<p>&lt;!here.*<a href="http:\/\/m\/alert\?at=5&amp;l.alertname.*href="https:\/\/wiki\/a%28%22b/,
  );
});

const summaryIn = async (service: 'discord' | 'teams', summary: string, templates?: string) =>
  (await notification([alert({}, { summary })], templates).text(use(service))).split(' · ')[0];
const wikiUrl = 'https://wiki.test/disk_full#first_aid';

test('a URL in a summary stays intact, and the text around it stays text', async () => {
  for (const url of [wikiUrl, 'http://[::1]:9090/federate?match[]=a_b&c=~d*'])
    for (const service of ['discord', 'teams'] as const)
      assert.equal(await summaryIn(service, `See ${url} or ${url}`), `See ${url} or ${url}`);
  for (const [summary, expected] of [
    [`a_b <${wikiUrl}> *c* \\`, `a\\_b <${wikiUrl}> \\*c\\* \\\\`],
    [`[a](${wikiUrl})`, `\\[a\\](${wikiUrl})`],
    [`${wikiUrl}<@1>`, `${wikiUrl}\\<@1\\>`],
    [`${wikiUrl}\u00a0[a](b)`, `${wikiUrl}\u00a0\\[a\\](b)`],
  ] as const)
    assert.equal(await summaryIn('discord', summary), expected);
  assert.equal(await summaryIn('teams', '[[a]:](b) [c]: d'), '[[a]\u200b:]\u200b(b) [c]\u200b: d');
  const stored = readFileSync(new URL('../testing/torchring_0_8.tmpl', import.meta.url), 'utf8');
  assert.equal(await summaryIn('discord', wikiUrl, stored), wikiUrl);
});

test("a webhook gets the text beside the fields of Alertmanager's message", async () => {
  const sent = marked('docs/use/ui.md#a');
  const { notification_reason: _, ...standard } = sent.payload;
  assert.deepEqual(await expandValue(linkedSettings.webhook, sent), {
    payload: {
      ...standard,
      groupKey: 'r:{"alertname":"Down"}',
      url: page,
      text: `[FIRING] <!here> [a](b) /a &b\nOpen alert: ${page}\nRunbook: http://m/runbook?page=docs%2Fuse%2Fui.md%23a`,
    },
  });
});

test("the file of 0.7.0 gives today's messages unless it was edited", async () => {
  const old = readFileSync(new URL('../testing/torchring_0_7.tmpl', import.meta.url), 'utf8');
  const alerts = [pod('a'), pod('b')];
  assert.deepEqual(await inSlack(notification(alerts, old)), await inSlack(notification(alerts)));
  const edited = notification(alerts, old.replace('Open alert', 'Look'));
  assert.equal((await inSlack(edited))[1], 'Pod is crash looping. <Look> · <Runbook>');
  assert.match(await edited.text(use('discord')), /pod=b/);
});
