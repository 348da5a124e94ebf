import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  AlertGroupView,
  GettableAlert,
  GettableSilence,
} from '../../../../src/alerts/alertmanager/index.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { Cleanup } from '../../../harness/nodes.ts';
import { skipWithoutPeers } from '../programs.ts';
import { type Side, startSide } from './pair.ts';

const config = `route: {receiver: other, routes: [{receiver: dot, matchers: ['text=~"a.*b"']}, {receiver: all, match_re: {text: '(?s)a.b'}}]}
receivers: [{name: other}, {name: dot}, {name: all}]`;
const flags = [
  '--silences.max-silences=3',
  '--silences.max-silence-size-bytes=500',
  '--alerts.per-alertname-limit=5',
  '--data.retention=1.5h',
];
const filters = [
  '{',
  '}',
  '',
  '{z="1"}',
  'z="1"',
  'z=1',
  'z=~"1"',
  'z!="2"',
  'a=~"x.*"',
  'a="x.*"',
  'z="1",a="b"',
  'z=1,2',
  'text=~"a.*"',
  'text!~"a.b"',
  '"z"="1"',
  'z=~"("',
];

const generatorUrls = [
  ...[
    'http://a/b c?d=%zz',
    'http://a/#%zz',
    'http://a#b',
    'http://a b/',
    'http://a:port/',
    'http://[::1/',
    'http://[::1]:9/',
  ],
  ...[
    'http://a/%zz',
    'http://u s@a/',
    'http://a/\n',
    '/graph',
    '//a b/',
    '/%',
    'graph',
    '#x',
    '*',
    'mailto:a b',
    '://',
    'http://',
    7,
    null,
  ],
];

const read = async <T>(side: Side, path: string, body?: unknown): Promise<T> =>
  (await (await side.api(path, body)).json()) as T;

async function silenceResults(side: Side): Promise<object> {
  const silence = {
    matchers: [
      { name: 'z', value: '1', isRegex: false },
      { name: 'a', value: 'x.*', isRegex: true },
    ],
    startsAt: new Date().toISOString(),
    endsAt: '2999-01-01T00:00:00Z',
    createdBy: 'test',
    comment: 'first',
    annotations: { ticket: 'OPS-1' },
  };
  const status = async (change: object) => (await side.api('silences', { ...silence, ...change })).status;
  const { silenceID: id } = await read<{ silenceID: string }>(side, 'silences', silence);
  const stored = await read<GettableSilence>(side, `silence/${id}`);
  const edit = { ...silence, id, comment: 'edited', startsAt: stored.startsAt.replace(/\.\d+/, '') };
  return {
    fields: Object.keys(stored),
    listed: JSON.stringify([stored.matchers, stored.annotations]),
    keepsId: (await read<{ silenceID: string }>(side, 'silences', edit)).silenceID === id,
    belowSizeLimit: await status({ ...edit, comment: 'x'.repeat(345) }),
    aboveSizeLimit: await status({ ...edit, comment: 'x'.repeat(380) }),
    matchesEverything: await status({ matchers: [{ name: 'a', value: '.*', isRegex: true }] }),
    onlyNegative: await status({
      matchers: [{ name: 'alertname', value: 'A', isRegex: false, isEqual: false }],
    }),
    dot: await status({ matchers: [{ name: 'text', value: 'a.b', isRegex: true }] }),
    aboveCountLimit: await status({}),
  };
}

async function results(context: Cleanup, kind: 'real' | 'ours'): Promise<object> {
  const side = await startSide(context, kind, () => ({ 'alertmanager.yml': config }), flags);
  const silences = await silenceResults(side);
  const statuses = [];
  for (const posted of [
    ...[{ text: 'a\nb' }, { text: 'a-b' }, { z: '1' }, { b: '2' }, { b: '1' }, { above: 'limit' }].map(
      (labels) => ({ labels: { alertname: 'A', ...labels } }),
    ),
    { labels: {} },
    { labels: { '': 'x' } },
    { labels: { a: '' } },
    { labels: { a: 'b' }, startsAt: 'soon' },
    { labels: { a: 'b' }, startsAt: '2024-01-02T00:00:00Z', endsAt: '2024-01-01T00:00:00Z' },
    { labels: { a: 'b' }, startsAt: '2999-01-01T00:00:00Z' },
    // Resolved already, so that those that are accepted are in no list.
    ...generatorUrls.map((generatorURL) => ({
      labels: { a: 'b' },
      endsAt: '2024-01-01T00:00:00Z',
      generatorURL,
    })),
  ])
    statuses.push((await side.api('alerts', [posted])).status);
  const grouped = await until('the alerts are grouped', async () => {
    const alerts: GettableAlert[] = (await read<AlertGroupView[]>(side, 'alerts/groups')).flatMap(
      (group) => group.alerts,
    );
    return alerts.length >= 5
      ? alerts.map(({ labels, receivers, status }) => [labels, receivers[0]?.name, status.state])
      : undefined;
  });
  const filtered = [];
  for (const path of ['silences', 'alerts', 'alerts/groups']) {
    for (const filter of filters) {
      const response = await side.api(`${path}?filter=${encodeURIComponent(filter)}`);
      filtered.push(
        `${path} ${filter}: ${response.status} ${response.ok ? ((await response.json()) as unknown[]).length : ''}`,
      );
    }
  }
  return { silences, statuses, grouped, filtered };
}

test('silences, filters, limits and invalid alerts behave as in Alertmanager', {
  skip: skipWithoutPeers,
}, async (context) => {
  const [real, ours] = await Promise.all([results(context, 'real'), results(context, 'ours')]);
  assert.deepEqual(ours, real);
});

const labeledReceivers = `route:
  receiver: plain
  group_by: [id]
  routes: [{receiver: shop, matchers: ['id=~"1|2"'], continue: true}, {receiver: bank, matchers: [id=2]}]
receivers: [{name: plain}, {name: shop, labels: {owner: shop, tier: '1'}}, {name: bank, labels: {owner: bank}}]`;
const receiverQueries = [
  ...['owner=shop', 'owner="bank"', 'owner!=shop', 'owner=~"b.*"', 'owner!~"b.*"', 'owner=""', 'owner!=""'],
  ...['name=plain', 'owner=none', 'owner=~"("', '{', '', 'owner=bank&receiver=shop'],
  ...['owner=shop&receiver_matchers=tier=1', 'owner=bank&receiver_matchers=tier=1'],
];

async function selectedByReceiver(context: Cleanup, kind: 'real' | 'ours'): Promise<string[]> {
  const side = await startSide(context, kind, () => ({ 'alertmanager.yml': labeledReceivers }));
  await side.api(
    'alerts',
    ['1', '2', '3'].map((id) => ({ labels: { id } })),
  );
  await until(
    'the alerts are grouped',
    async () => (await read<unknown[]>(side, 'alerts/groups')).length === 4,
  );
  const selected = [];
  for (const path of ['receivers', 'alerts', 'alerts/groups']) {
    for (const query of receiverQueries) {
      const found = await read<string | Partial<AlertGroupView>[]>(
        side,
        `${path}?receiver_matchers=${query}`,
      );
      const shown =
        typeof found === 'string'
          ? found.split(':')[0]
          : found.map(({ labels, receiver }) => [labels?.['id'] ?? labels?.['name'], receiver?.name]);
      selected.push(`${path} ${query}: ${shown}`);
    }
  }
  return selected;
}

test('receiver_matchers selects as in Alertmanager', { skip: skipWithoutPeers }, async (context) => {
  const [real, ours] = await Promise.all([
    selectedByReceiver(context, 'real'),
    selectedByReceiver(context, 'ours'),
  ]);
  assert.ok(real.includes('alerts owner="bank": 2,'), real.join('\n'));
  assert.deepEqual(ours, real);
});
