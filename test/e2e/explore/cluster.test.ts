/** The Explore API and conditional saves on two nodes that each have half of the series. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ChangesView } from '../../../src/query/explore/index.ts';
import { send } from '../access/requests.ts';
import { as, securedCluster } from '../access/secured_cluster.ts';
import { shopHistory } from '../ui/shop_history.ts';

test('a cluster of two nodes', async (context) => {
  const { members } = await securedCluster(context, (nodes) => {
    nodes.file('prometheus.yml', 'storage: {tsdb: {out_of_order_time_window: 1d}}');
    return ['--web.enable-rules-api'];
  });
  const [first, second] = members;
  const nowMs = Date.now();
  const written = await send(first, '/api/v1/write', as('sender'), {
    method: 'POST',
    body: shopHistory(nowMs),
  });
  assert.equal(written.status, 204, written.text);
  const explore = (path: string, user = 'reader') => send(second, `/api/v1/explore/${path}`, as(user));

  await context.test("changes are ranked over all nodes, within the caller's selectors", async () => {
    const ranked = async (user: string): Promise<string[]> => {
      const { text } = await explore(
        `changes?match[]={job=~".%2B"}&start=${nowMs / 1000 - 300}&end=${nowMs / 1000}`,
        user,
      );
      const { changes } = JSON.parse(text).data as ChangesView;
      if (user === 'shop') assert.doesNotMatch(text, /vault|bank/);
      return changes.map(({ metric, labels }) => `${metric} ${Object.values(labels)}`.trim()).sort();
    };
    const shop = ['shop_latency_seconds_sum web-4', 'shop_requests_total 500,web-4,/checkout'];
    const sorted = (lines: string[]): string[] => lines.map((line) => line.split(/[ ,]/).sort().join(' '));
    assert.deepEqual(sorted(await ranked('shop')), sorted(shop));
    assert.deepEqual(sorted(await ranked('reader')), sorted([...shop, 'vault_gold_bars']));
  });

  await context.test('an invalid request gets 400 and the name of its parameter', async () => {
    for (const [path, parameter] of [
      ['changes', 'match[]'],
      ['changes?match[]=sum(up)', 'match[]'],
      ['changes?match[]={}', 'match[]'],
      ['changes?match[]=up&start=9999999999', 'start'],
      ['changes?match[]=up&limit=-1', 'limit'],
      ['empty?query=rate(', 'query'],
      ['empty?query=up&start=0&end=100', 'step'],
    ] as const) {
      const { status, text } = await explore(path);
      assert.deepEqual(
        [status, JSON.parse(text).error.split(':')[0]],
        [400, `invalid parameter "${parameter}"`],
        path,
      );
    }
  });

  await context.test('of simultaneous saves of one version at both nodes, exactly one is kept', async () => {
    const path = '/prometheus/config/v1/rules/n';
    let condition: Record<string, string> = { 'if-none-match': '*' };
    for (let round = 0; round < 5; round++) {
      const saves = members.map((node, at) => {
        const body = JSON.stringify({ name: 'g', rules: [{ record: `r${round}_${at}`, expr: 'up' }] });
        return send(node, path, { ...as('root'), ...condition }, { method: 'POST', body });
      });
      const statuses = (await Promise.all(saves)).map(({ status }) => status);
      assert.deepEqual(statuses.toSorted(), [202, 412]);
      const stored = await fetch(`${first.url}${path}/g`, { headers: as('root') });
      assert.match(await stored.text(), new RegExp(`r${round}_${statuses.indexOf(202)}`));
      condition = { 'if-match': stored.headers.get('etag') ?? '' };
    }
  });
});
