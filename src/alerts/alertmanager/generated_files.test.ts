/** Whatever a file loads must work when it is used. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seededRandom, silentLogger, systemClock } from '../../lib/base/index.ts';
import { ConfigError } from '../../lib/config/index.ts';
import { loadAlertmanagerConfig } from './config_loader.ts';
import { deliveryView } from './delivery_view.ts';
import { Notifiers } from './notifiers/notifiers.ts';
import { startServices } from './testing/services.ts';
import { Timeline } from './testing/timeline.ts';
import { alertGroupsView, alertsView } from './views.ts';

const { constantFrom: pick } = fc;
const few = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 2 });
const some = <T extends object>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) =>
  fc.record(fields, { requiredKeys: [] });

const interval = some({
  location: fc.oneof(
    pick('Local', 'Local', '', 'UTC', 'EST', 'US/Pacific', 'Etc/GMT+12', 'PST', 'europe/berlin'),
    pick(...Intl.supportedValuesOf('timeZone')),
  ),
  times: few(fc.record({ start_time: pick('00:00', '02:30'), end_time: pick('03:00', '24:00') })),
  weekdays: few(pick('monday:friday', 'Sunday', 'friday:monday')),
  days_of_month: few(pick('1:31', '-1', '-31:-1', '29', '1:-1')),
  months: few(pick('february', '1:12', '0:13')),
  years: few(pick('2024', '-1:99999999999999999999')),
});

const matchers = few(
  pick(
    'a="x"',
    'a!=""',
    'a=~"x.*"',
    'b!~"(?i)É|"',
    'b=~"(?s).+"',
    'b=~"[^x]{1,9}"',
    '"c.d"="x"',
    '{a=x,b=y}',
  ),
);

/** Some of these fail for every alert, and some only for a few. */
const template = few(
  pick(
    'text ',
    '{{ .Status | title }}',
    '{{ .Nope }}',
    '{{ template "missing" . }}',
    '{{ template "own" . }}',
    '{{ (index .Alerts 1).Labels }}',
    '{{ slice .CommonLabels.a 0 1 }}',
    '{{ match .CommonLabels.b "x" }}',
    '{{ range .Alerts }}{{ .StartsAt | tz .Labels.a }}{{ end }}',
    '{{ unclosed',
  ),
).map((parts) => parts.join(''));

const { route } = fc.letrec<{ route: object }>((tie) => ({
  route: some({
    receiver: pick('one', 'two'),
    matchers,
    match_re: pick({ a: 'x|' }, { b: '.*' }),
    continue: fc.boolean(),
    group_by: pick([], ['...'], ['a'], ['c.d', 'b']),
    group_wait: pick('0s', '10s'),
    group_interval: pick('1ms', '1m', '290y'),
    repeat_interval: pick('1m', '290y'),
    mute_time_intervals: few(pick('night', 'day')),
    active_time_intervals: few(pick('night', 'day')),
    labels: fc.record({ team: template }),
    routes: fc.oneof({ maxDepth: 2 }, fc.constant([]), few(tie('route'))),
  }),
}));

const receiver = (url: string) =>
  fc.tuple(template, template, template).chain(([title, text, other]) =>
    pick(
      { webhook_configs: [{ url, payload: { title, text: [text] } }] },
      { slack_configs: [{ api_url: url, title, text, color: other }] },
      {
        pagerduty_configs: [{ url, routing_key: 'key', description: title, details: { text }, class: other }],
      },
      {
        opsgenie_configs: [{ api_url: url, api_key: 'key', message: title, description: text, tags: other }],
      },
      { discord_configs: [{ webhook_url: url, title, message: text }] },
      { msteamsv2_configs: [{ webhook_url: url, title, text }] },
    ),
  );

const file = (url: string) =>
  fc.record({
    templates: fc.constant(['own.tmpl']),
    // The first route takes every alert, and nothing that the others do may keep it from notifying.
    route: fc.array(route, { minLength: 1, maxLength: 3 }).map((routes) => ({
      receiver: 'one',
      routes: [{ receiver: 'all', continue: true, group_wait: '1s' }, ...routes],
    })),
    receivers: fc.tuple(
      ...['all', 'one', 'two'].map((name) => receiver(url).map((own) => ({ name, ...own }))),
    ),
    time_intervals: fc.tuple(
      ...['night', 'day'].map((name) =>
        fc.record({ name: fc.constant(name), time_intervals: few(interval) }),
      ),
    ),
    inhibit_rules: few(
      fc.record({
        source_matchers: matchers,
        target_matchers: matchers.map((others) => ['id!="0"', ...others]),
        equal: few(pick('a', 'c.d')),
      }),
    ),
  });

const value = pick('x', 'y', 'x\ny', 'É', '(', 'Local', 'Asia/Tokyo', '{{ . }}');
const alerts = fc.array(some({ a: value, b: value, 'c.d': value }), { minLength: 1, maxLength: 3 });
/** Also the changes to and from summer time in Europe, and a leap day. */
const times = pick(
  '2024-03-31T00:59:55Z',
  '2024-10-27T00:59:55Z',
  '2024-02-29T23:59:55Z',
  '2031-07-04T12:00Z',
);
const everything = {
  active: true,
  silenced: true,
  inhibited: true,
  muted: true,
  unprocessed: true,
  filter: [],
};

test('a generated file is refused, or it routes alerts and every notification is sent', async (context) => {
  const services = await startServices(context);
  const deps = { clock: systemClock, random: seededRandom(1), log: silentLogger, externalUrl: '' };
  const numRuns = 60;
  let loaded = 0;
  const property = fc.asyncProperty(file(`${services.url}/`), alerts, times, async (document, sets, at) => {
    const files = {
      glob: async (pattern: string) => [pattern],
      readText: async (path: string) =>
        path.endsWith('.tmpl') ? '{{ define "own" }}{{ template "own" }}{{ end }}' : JSON.stringify(document),
    };
    const setup = await loadAlertmanagerConfig({ file: 'a.yml' }, files).catch((error: unknown) =>
      assert.ok(error instanceof ConfigError, String(error)),
    );
    if (!setup) return;
    loaded++;
    // Without `onFault`, the dispatcher throws what it would report.
    const timeline = new Timeline(setup.config, {}, Date.parse(at));
    timeline.push(...sets.map((labels, id) => ({ id: String(id), labels })));
    assert.match(timeline.pass(11_000).join('\n'), /^all first notification: .*\+0/m);
    for (const view of [alertsView, alertGroupsView, deliveryView])
      await view(timeline.leader, everything, timeline.nowMs, '');
    const notifiers = new Notifiers(setup.config, deps);
    try {
      for (const { request } of timeline.deliveries) {
        const sent = services.requests.length;
        const deadlineMs = systemClock.nowMs() + 60_000;
        assert.equal(await notifiers.notify({ ...request, deadlineMs }, context.signal), undefined);
        assert.equal(services.requests.length, sent + 1);
      }
    } finally {
      await notifiers.close();
    }
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
  assert.ok(loaded > numRuns / 2, `only ${loaded} files were loaded`);
});
