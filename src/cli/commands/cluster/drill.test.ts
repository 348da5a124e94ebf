/** `torchring cluster drill` against a stand-in server that misbehaves in ways that a real cluster should not. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { WriteRequestSchema } from '../../../../proto/gen/prometheus/remote_pb.ts';
import { snappyUncompress } from '../../../lib/base/index.ts';
import { freePorts } from '../../../lib/base/testing/ports.ts';
import { runCli } from '../../cli.ts';

interface Behavior {
  readonly token?: string;
  /** Fixed responses by path. */
  readonly refuses?: Readonly<Record<string, readonly [number, unknown]>>;
  readonly dropsInstance?: string;
  readonly warnings?: readonly string[];
  readonly forgetsAlerts?: boolean;
  readonly clusterId?: string;
}

/** Its clock is years behind. */
async function standIn(context: TestContext, behavior: Behavior = {}) {
  const series = new Map<string, [number, string][]>();
  const posted: { startsAt: string; endsAt: string }[] = [];
  const paths = new Set<string>();
  const write = (body: Buffer) => {
    for (const { labels, samples } of fromBinary(WriteRequestSchema, snappyUncompress(body, 1e6))
      .timeseries) {
      const instance = labels.find(({ name }) => name === 'instance')?.value ?? '';
      const added = samples.map(({ timestamp, value }): [number, string] => [
        Number(timestamp) / 1000,
        `${value}`,
      ]);
      if (instance !== behavior.dropsInstance)
        series.set(instance, [...(series.get(instance) ?? []), ...added]);
    }
  };
  const query = (text: string) => {
    if (text === 'time()') return { data: { result: [1e9, '1e9'] } };
    const result = [...series].map(([instance, values]) => ({ metric: { instance }, values }));
    return { data: { result }, warnings: behavior.warnings };
  };
  const cluster = {
    name: 'c',
    version: 1,
    members: [{ id: 'a' }],
    shards: [],
    controlGroup: { id: behavior.clusterId ?? 'a' },
  };
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://x');
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return;
    const routes: Record<string, () => unknown> = {
      '/api/v1/cluster': () => ({ data: cluster }),
      '/api/v1/write': () => write(body),
      '/api/v1/query': () => query(searchParams.get('query') ?? ''),
      '/alertmanager/api/v2/alerts/canary': () => posted.push(...JSON.parse(String(body))),
      '/alertmanager/api/v2/alerts': () =>
        posted
          .slice(0, behavior.forgetsAlerts ? 0 : 1)
          .map((one) => ({ ...one, fingerprint: 'f', receivers: [] })),
    };
    paths.add(`${request.method} ${pathname}`);
    const isAllowed = request.headers.authorization === (behavior.token && `Bearer ${behavior.token}`);
    const [status, json] = isAllowed ? (behavior.refuses?.[pathname] ?? [200, routes[pathname]?.()]) : [401];
    response.writeHead(status).end(JSON.stringify(json));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close().closeAllConnections());
  return { url: `--url=http://127.0.0.1:${(server.address() as AddressInfo).port}`, series, posted, paths };
}

async function drill(...words: string[]) {
  let [out, error] = ['', ''];
  const code = await runCli(['cluster', 'drill', '--duration=300ms', '--settle=0s', ...words], {
    out: (text) => {
      out += text;
    },
    error: (text) => {
      error += text;
    },
  });
  return { code, out, error };
}

describe('cluster drill', { concurrency: true }, () => {
  test("passes with credentials and one URL down, on the cluster's clock, and resolves its alert", async (context) => {
    const { url, series, posted, paths } = await standIn(context, { token: 'secret' });
    const folder = mkdtempSync(join(tmpdir(), 'torchring-drill-'));
    context.after(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'http.yml'), 'authorization: {credentials: secret}');
    assert.match((await drill(url)).error, /authentication failed: see --http.config.file/);
    const down = `--url=127.0.0.1:${(await freePorts(1))[0]}`;
    const { code, out, error } = await drill(down, url, `--http.config.file=${folder}/http.yml`, '--json');
    const result = JSON.parse(out);
    assert.deepEqual([code, result.outcome, result.alertFlaps], [0, 'passed', 0]);
    assert.match(error, /Warning: no response from/);
    assert.ok((series.get('canary-0')?.[0]?.[0] ?? Number.NaN) < 1e9 + 600);
    assert.equal(posted.at(-1)?.endsAt, posted.at(-1)?.startsAt);
    assert.ok(!paths.has('POST /alertmanager/api/v2/alerts'));
  });

  test('fails on lost samples, silent results and a forgotten alert', async (context) => {
    const { code, out } = await drill(
      (await standIn(context, { dropsInstance: 'canary-7', forgetsAlerts: true })).url,
    );
    assert.equal(code, 3);
    assert.match(
      out,
      /FAILED: acknowledged samples were lost; results were incomplete without a warning; the alert/,
    );
  });

  test('a loss that the cluster admits is still a loss', async (context) => {
    const { code, out } = await drill(
      (await standIn(context, { dropsInstance: 'canary-7', warnings: ['gone'] })).url,
    );
    assert.equal(code, 3);
    assert.match(out, /The cluster reports: gone\n.*\nFAILED: acknowledged samples were lost\.\n$/);
  });

  test('says what the cluster lacks', async (context) => {
    const refusing = async (path: string, status: number, body: unknown) =>
      drill((await standIn(context, { refuses: { [path]: [status, body] } })).url);
    const writes = await refusing('/api/v1/write', 404, '');
    assert.equal(writes.code, 1);
    assert.match(writes.error, /start every node with --web.enable-remote-write-receiver/);
    assert.match((await refusing('/api/v1/cluster', 404, '')).error, /is this a Torchring node\?/);
    const denied = await refusing('/api/v1/cluster', 403, 'user pat lacks the role viewer');
    assert.match(denied.error, /lacks the role viewer.* \(HTTP 403\)\n$/);
    const alerts = await refusing('/alertmanager/api/v2/alerts/canary', 501, 'no --alertmanager.config.file');
    assert.match(
      alerts.out,
      /Alerts are not tested: no --alertmanager.config.file.*PASSED, but alerts were not/s,
    );
  });

  test('refuses two clusters and bad options', async (context) => {
    const [a, b] = [await standIn(context), await standIn(context, { clusterId: 'b' })];
    assert.match((await drill(a.url, b.url)).error, /belongs to another cluster/);
    assert.equal(a.series.size, 0);
    for (const word of ['--duration=7h', '--settle=soon', '--alert.label=team'])
      assert.equal((await drill(a.url, word)).code, 2, word);
  });
});
