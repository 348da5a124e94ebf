/** One vmauth confines its users with `extra_label` and `extra_filters[]`, in front of VictoriaMetrics and of a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { peerPath, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { otlp, writeHelp } from '../../e2e/access/requests.ts';
import { startVictoriaMetrics } from '../../e2e/remote_storage/receivers.ts';
import { query } from '../../harness/api.ts';
import { Server } from '../../harness/child.ts';
import type { TestNode } from '../../harness/node.ts';
import { startCluster, TestNodes } from '../../harness/nodes.ts';

const confinements: Readonly<Record<string, string>> = {
  all: '',
  pay: 'extra_label=team=pay',
  shop: 'extra_label=team=shop',
  twoLabels: 'extra_label=team=pay&extra_label=instance=1',
  either: 'extra_filters[]={team="shop"}&extra_filters[]={instance=~"1|2"}',
  both: 'extra_label=team=pay&extra_filters[]={instance="1"}&extra_filters[]=orders{instance!~"[0-6]"}',
  nobody: 'extra_filters={team="none"}',
};
const timeMs = Math.floor(Date.now() / 60_000) * 60_000 - 120_000;
const range = `start=${timeMs / 1000 - 60}&end=${timeMs / 1000}`;
const reads = [
  `query?query=sum by (team) (orders)&time=${timeMs / 1000}`,
  `query?query={job="app",team!="shop"}&time=${timeMs / 1000}`,
  `query_range?query=count(orders) / count(count by (team) (orders))&${range}&step=60`,
  `series?match[]=orders&${range}`,
  `label/team/values?${range}`,
  `labels?${range}`,
];

/** Half of the series have no instance, so all their labels decide on their shard. */
function writeBody(count: number): Uint8Array<ArrayBuffer> {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < count; i++)
    for (const name of ['instance', `of_${count}`])
      builder.add(Labels.fromRecord({ __name__: 'orders', job: 'app', [name]: `${i}` }), timeMs, i);
  return encodeRemoteWrite(builder.finish());
}

const sortedKeys = (_: string, value: unknown): unknown =>
  Object.getPrototypeOf(value) === Object.prototype
    ? Object.fromEntries(Object.entries(value as object).sort())
    : value;

test('extra labels and filters', { skip: skipWithoutPeers }, async (context) => {
  const files = new TestNodes(context);
  const flags = [
    '--workers=1',
    '--web.enable-otlp-receiver',
    '--web.enable-pushgateway',
    '--web.enable-admin-api',
    `--alertmanager.config.file=${files.file('alertmanager.yml', '{route: {receiver: r}, receivers: [{name: r}]}')}`,
  ];
  const config = files.file('prometheus.yml', 'global: {scrape_interval: 1s}');
  const [node] = (await startCluster(context, 2, config, flags)) as [TestNode];
  await node.replicated(2);
  const backends = { victoria: await startVictoriaMetrics(context), torchring: node };
  const users = Object.entries(backends).flatMap(([backend, { url }]) =>
    Object.entries(confinements).map(([user, parameters]) => ({
      bearer_token: `${backend}-${user}`,
      url_prefix: `${url}/?${new URLSearchParams(parameters)}`,
    })),
  );
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const words = [
    `-httpListenAddr=${address}`,
    `-auth.config=${files.file('auth.yml', JSON.stringify({ users }))}`,
  ];
  const options = { executable: peerPath('vmauth'), readyPath: '/health' };
  const vmauth = new Server('vmauth', words, files.file('vmauth.log', ''), address, options);
  context.after(() => vmauth.kill());
  await vmauth.restart();

  const send = async (
    token: string,
    path: string,
    body: RequestInit['body'] = null,
    headers: object = {},
  ) => {
    const init = {
      method: body ? 'POST' : 'GET',
      body,
      headers: { authorization: `Bearer ${token}`, ...headers },
    };
    const response = await fetch(vmauth.url + path, init);
    return `${response.status} ${await response.text()}`;
  };
  const read = async (token: string, path: string, body?: URLSearchParams): Promise<string[]> => {
    const text = await send(token, `/api/v1/${path}`, body);
    assert.match(text, /^200/);
    const { data } = JSON.parse(text.slice(4));
    return (data.result ?? data).map((one: unknown) => JSON.stringify(one, sortedKeys)).sort();
  };
  const teams = `label/team/values?${range}`;

  await context.test('writes are labelled, and reads give what VictoriaMetrics gives', async () => {
    const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' };
    for (const backend of Object.keys(backends))
      for (const [user, count] of [
        ['pay', 10],
        ['shop', 20],
      ] as const)
        assert.match(await send(`${backend}-${user}`, '/api/v1/write', writeBody(count), headers), /^204/);
    await backends.victoria.get('/internal/force_flush');
    await until(
      'VictoriaMetrics has the series',
      async () => (await read('victoria-all', `series?match[]=orders&${range}`)).length === 60 || undefined,
    );
    assert.deepEqual(await read('torchring-pay', teams), ['"pay"']);
    for (const user of Object.keys(confinements))
      for (const path of reads)
        assert.deepEqual(
          await read(`torchring-${user}`, path),
          await read(`victoria-${user}`, path),
          `${user} ${path}`,
        );
    const federated = await send('torchring-pay', '/federate?match[]=orders');
    assert.deepEqual(new Set(federated.match(/team="\w+"/g)), new Set(['team="pay"']));
  });

  await context.test("a client's own parameters can only narrow what the proxy allows", async () => {
    for (const parameters of [
      'extra_filters[]={team!="x"}',
      'extra_filters={team!="x"}',
      'extra_filters[]={}',
    ]) {
      const body = new URLSearchParams(parameters);
      for (const user of ['torchring-nobody', 'torchring-either', 'torchring-pay']) {
        const series = `series?match[]=orders&${range}`;
        const allowed = await read(user, series);
        assert.deepEqual(await read(user, `${series}&${body}`), allowed);
        assert.deepEqual(await read(user, series, body), allowed);
      }
    }
    const other = new URLSearchParams('extra_label=team=shop');
    assert.deepEqual(await read('torchring-pay', `labels?${range}`, other), []);
  });

  await context.test('OTLP and pushes are labelled too, whatever they say themselves', async () => {
    const body = JSON.stringify(otlp('exported', { team: 'shop' }));
    const json = { 'content-type': 'application/json' };
    assert.equal(await send('torchring-pay', '/api/v1/otlp/v1/metrics', body, json), '200 {}');
    assert.match(await send('torchring-pay', '/pushgateway/metrics/job/j/team/shop', 'pushed 1\n'), /^200/);
    await node.waitFor('both series', async () => {
      const { data } = await query(node.url, '{__name__=~"exported|pushed"}');
      return data.result.map(({ metric }) => metric['team']).join() === 'pay,pay';
    });
    assert.match(
      await send('torchring-all', '/pushgateway/metrics/job/j?extra_label=job=k', 'a 1\n'),
      /^403 .*job=k/,
    );
    assert.match(
      await send('torchring-nobody', '/api/v1/write', writeBody(1)),
      /^400 .*outside your selectors/,
    );
  });

  await context.test('posted alerts are labelled, and metadata belongs to its sender', async () => {
    const alerts = '/alertmanager/api/v2/alerts';
    const body = JSON.stringify([{ labels: { alertname: 'Posted', team: 'shop' } }]);
    assert.match(await send('torchring-pay', alerts, body, { 'content-type': 'application/json' }), /^200/);
    await node.waitFor('the alert', async () => /"team":"pay"/.test(await send('torchring-pay', alerts)));
    assert.equal((await send('torchring-shop', alerts)).trim(), '200 []');

    const confined = { url: vmauth.url } as TestNode;
    await writeHelp(confined, { authorization: 'Bearer torchring-pay' }, 'orders', 'Written by pay');
    await node.waitFor('the help text', async () =>
      /Written by pay/.test(await send('torchring-pay', '/api/v1/metadata')),
    );
    assert.doesNotMatch(await send('torchring-shop', '/api/v1/metadata'), /Written by pay/);
  });

  await context.test('routes that cannot obey refuse, and so do mistakes', async () => {
    assert.match(await send('torchring-pay', '/api/v1/status/config'), /^403 .*extra_label/);
    assert.match(await send('torchring-pay', '/api/v1/admin/tsdb/delete_series?match[]=orders', ' '), /^403/);
    assert.deepEqual(await read('torchring-all', teams), ['"pay"', '"shop"']);
    assert.match(await send('torchring-pay', '/-/ready'), /^200/);
    for (const mistake of [
      'extra_label=team',
      'extra_label==a',
      'extra_label=a=%zz',
      'extra_filters[]=sum(a)',
      'extra_filters=',
      'extra_filters={a=~"("}',
    ]) {
      const response = await node.get(`/api/v1/labels?${mistake}`);
      assert.match(`${response.status} ${await response.text()}`, /^400 .*extra_/, mistake);
    }
    for (const mistake of ['extra_label=a=1&extra_label=a=2', 'extra_label=__name__=a']) {
      const response = await fetch(`${node.url}/api/v1/write?${mistake}`, {
        method: 'POST',
        body: writeBody(1),
      });
      assert.match(`${response.status} ${await response.text()}`, /^400 extra_label/, mistake);
    }
  });
});
