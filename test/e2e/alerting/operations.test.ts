/** What an operator sees of alerting on real nodes that keep the same files at different paths. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { AlertDeliveryView } from '../../../src/alerts/alertmanager/delivery_view.ts';
import type { HistoryRecord } from '../../../src/alerts/state/history.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { ProcessCluster } from '../node/process_cluster.ts';
import { silence } from './incidents.ts';
import { postJson, startWebhook } from './webhook.ts';

const program = fileURLToPath(new URL('../../../bin/torchring', import.meta.url));
const paged: string[] = [];
let webhook: Awaited<ReturnType<typeof startWebhook>>;
let cluster: ProcessCluster;

const urlOf = (index: number): string => cluster.nodes[index]?.url ?? '';
const get = async <T>(index: number, path: string): Promise<T> =>
  (await (await fetch(urlOf(index) + path)).json()) as T;
const rules = (count: number): string =>
  JSON.stringify({
    groups: Array.from({ length: count }, (_, i) => ({
      name: `g${i}`,
      rules: [{ alert: 'Always', expr: 'vector(1)', labels: { id: `g${i}` } }],
    })),
  });

function cli(action: string): Promise<{ code: unknown; text: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [program, 'cluster', action, `--url=${urlOf(1)}`], (error, out, err) =>
      resolve({ code: error?.code ?? 0, text: out + err }),
    );
  });
}

before(async () => {
  webhook = await startWebhook('127.0.0.1', ({ groupLabels }) => paged.push(groupLabels['id'] ?? ''));
  const alertmanager = `
route:
  { receiver: pager, group_by: [id], group_wait: 1s, group_interval: 2s, routes: [
    { matchers: [id=waiting], group_wait: 1h },
    { matchers: [id=failing], receiver: broken },
    { matchers: [id=no_integration], receiver: nobody },
    { matchers: [id=muted], mute_time_intervals: [always] } ] }
receivers:
  - { name: pager, webhook_configs: [{ url: '${webhook.url}' }] }
  - { name: broken, webhook_configs: [{ url: '${webhook.url}/failing' }] }
  - { name: nobody }
time_intervals: [{ name: always, time_intervals: [{ weekdays: ['sunday:saturday'] }] }]
inhibit_rules: [{ source_matchers: [id=notified], target_matchers: [id=inhibited] }]
`;
  const prometheus = '{global: {evaluation_interval: 2s}, rule_files: [rules.yml]}';
  cluster = await ProcessCluster.start(2, 2, {
    // One receiver fails on purpose, and the tests count the pages of the other.
    flags: ['--web.enable-lifecycle', '--alerts.builtin.disable=TorchringNotificationsFailing'],
    files: { 'prometheus.yml': prometheus, 'rules.yml': rules(30), 'alertmanager.yml': alertmanager },
  });
});

after(async () => {
  await cluster.close();
  webhook.close();
});

test('every group fires once, and the API shows it under the local path', async () => {
  await until('30 pages', async () => new Set(paged).size === 30 || undefined);
  assert.equal(paged.length, 30);
  const groups = await until('a complete list of rules', async () => {
    const { data, warnings } = await get<{ data: { groups: { file: string }[] }; warnings?: string[] }>(
      1,
      '/api/v1/rules',
    );
    return warnings === undefined ? data.groups : undefined;
  });
  assert.deepEqual(
    groups.map(({ file }) => file.endsWith('node-2-config/rules.yml')),
    Array(30).fill(true),
  );
});

test('each alert says why it has or has not paged', async () => {
  const ids = ['notified', 'waiting', 'failing', 'no_integration', 'muted', 'inhibited', 'silenced-1'];
  await postJson(`${urlOf(0)}/alertmanager/api/v2/silences`, silence(Date.now()));
  await postJson(
    `${urlOf(0)}/alertmanager/api/v2/alerts`,
    ids.map((id) => ({ labels: { alertname: 'Posted', id } })),
  );
  for (const id of ids) {
    const delivery = await until(`the state of ${id}`, async () => {
      const [view] = await get<AlertDeliveryView[]>(
        1,
        `/alertmanager/api/v2/alerts/delivery?filter=id="${id}"`,
      );
      return view?.deliveries.find(({ state }) => id.startsWith(state));
    });
    if (id === 'failing') assert.match(delivery.error ?? '', /503/);
    if (id === 'muted') assert.deepEqual(delivery.mutedBy, ['always']);
    assert.equal(delivery.lastNotifiedAt !== undefined, id === 'notified');
  }
});

test('files that only one of two nodes has are reported, and take effect when the cluster is reloaded', async () => {
  cluster.writeFiles('node-1', { 'rules.yml': rules(42) });
  cluster.writeFiles('node-2', { 'rules.yml': 'groups: [{name: a, partial_data: maybe}]' });
  const partial = await cli('reload');
  assert.match(
    partial.text,
    /node-1 +reloaded.*; its files are not in force\nnode-2 +failed .*partial_data must be "hold" or "evaluate"/,
  );
  assert.equal(partial.code, 1);
  for (const index of [0, 1])
    assert.doesNotMatch(await (await fetch(`${urlOf(index)}/api/v1/rules`)).text(), /"g41"/);
  cluster.writeFiles('node-2', { 'rules.yml': rules(42) });
  assert.equal((await cli('reload')).code, 0);
  await until('the new groups page', async () => new Set(paged).size === 43 || undefined);
});

test('every node serves the history of delivered and failed notifications', async () => {
  for (const index of [0, 1]) {
    const history = (query: string): Promise<HistoryRecord[]> =>
      get(index, `/alertmanager/api/v2/notifications?${query}`);
    const failed = await until('a failure', async () => (await history('outcome=failed'))[0]);
    assert.deepEqual([failed.receiver, failed.groupLabels], ['broken', { id: 'failing' }]);
    assert.match(failed.error ?? '', /503/);
    await until(
      'a record of every page',
      async () => (await history('receiver=pager')).length === paged.length || undefined,
    );
    const newest = await history('receiver=pager&limit=1');
    assert.deepEqual(await history(`fingerprint=${newest[0]?.alerts[0]?.fingerprint}`), newest);
    assert.deepEqual(await history('since=2200-01-01T00:00:00Z'), []);
  }
  for (const query of ['outcome=lost', 'limit=-1', 'since=yesterday', 'receiver=(']) {
    assert.equal((await fetch(`${urlOf(0)}/alertmanager/api/v2/notifications?${query}`)).status, 400, query);
  }
});
