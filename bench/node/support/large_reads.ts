/** Large reads by every route. Each resolves with whether it was served, and rejects unless a refusal names a limit. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { encodeReadRequest } from '../../../src/formats/remote/index.ts';
import { snappyCompress, snappyUncompress } from '../../../src/lib/base/index.ts';
import { parseSelector } from '../../../src/query/promql/index.ts';
import { currentProgram, type TestNode } from '../../../test/harness/node.ts';

export interface Loaded {
  readonly node: TestNode;
  readonly series: number;
  /** The time of the last samples. */
  readonly endMs: number;
}

export type Read = (loaded: Loaded) => Promise<boolean>;

const everything = '{job=~"job.*"}';
const oneToOne = 'a / on (instance, path) b';
const limitError = /--query\.max-memory|--memory\.limit|too many samples|sample limit/;

async function drained(response: Response): Promise<boolean> {
  if (response.ok) for await (const _ of response.body ?? []);
  else assert.match(await response.text(), limitError);
  return response.ok;
}

function request({ node, endMs }: Loaded, path: string, params: Record<string, string>): Promise<Response> {
  const end = endMs / 1000;
  const start = end - (path.endsWith('query_range') ? 1800 : 3600);
  const times = { time: `${end}`, start: `${start}`, end: `${end}`, step: '15', lookback_delta: '1h' };
  return fetch(`${node.url}${path}?${new URLSearchParams({ ...times, ...params })}`);
}

const get =
  (path: string, params: Record<string, string> = {}): Read =>
  async (loaded) =>
    drained(await request(loaded, path, params));

/** Checks that the last values add up to this share of the number of series. */
const checked =
  (route: string, query: string, share: number): Read =>
  async (loaded) => {
    const response = await request(loaded, `/api/v1/${route}`, { query });
    if (!response.ok) return drained(response);
    const { data } = (await response.json()) as {
      data: { result: { value?: string[]; values?: string[][] }[] };
    };
    const sum = data.result.reduce(
      (total, { value, values }) => total + Number((value ?? values?.at(-1))?.[1]),
      0,
    );
    assert.equal(Math.round(sum), Math.round(loaded.series * share), query);
    return true;
  };

const remoteRead =
  (selector: string, isStreamed: boolean): Read =>
  async ({ node, endMs }) => {
    const streamed = encodeReadRequest({ matchers: parseSelector(selector), fromMs: 0, toMs: endMs });
    // The last field lists the accepted response types.
    const body = isStreamed ? streamed : snappyCompress(snappyUncompress(streamed, 1000).subarray(0, -4));
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    return drained(
      await fetch(`${node.url}/api/v1/read`, { method: 'POST', headers, body: new Uint8Array(body) }),
    );
  };

const rule =
  (spec: { expr: string; alert?: string; record?: string; labels?: object }): Read =>
  async ({ node }) => {
    const output = spec.record ?? `ALERTS{alertname="${spec.alert}"}`;
    const load = async (groups: object[]): Promise<void> => {
      await writeFile(join(dirname(node.data), 'rules.yml'), JSON.stringify({ groups }));
      assert.ok((await node.post('/-/reload')).ok);
    };
    await load([{ name: JSON.stringify(spec), interval: '10s', rules: [spec] }]);
    let state = '';
    const hasRun = async (): Promise<boolean> => {
      state = await (await node.get('/api/v1/rules')).text();
      return /"health":"(ok|err)"/.test(state);
    };
    await node.waitFor('the rule is evaluated', hasRun, 600_000, 250);
    const isServed = state.includes('"health":"ok"');
    if (!isServed) assert.match(state, limitError);
    await load([]);
    // The removal of the rule ends with staleness markers for all its series.
    const hasEnded = async (): Promise<boolean> =>
      (await (await node.get(`/api/v1/query?query=count(${output})`)).text()).includes('"result":[]');
    if (isServed) await node.waitFor("the rule's series are stale", hasEnded, 600_000, 5000);
    return isServed;
  };

const command =
  (words: (output: string) => string[]): Read =>
  async ({ node }) => {
    const output = `${node.data}-output`;
    await promisify(execFile)(process.execPath, [
      currentProgram,
      ...words(output),
      `--url=${node.url}`,
    ]).finally(() => rm(output, { recursive: true, force: true }));
    return true;
  };

const ratio = checked('query_range', 'sum by (job) (rate(a[15m]) / rate(b[15m]))', 0.2);
const matched = checked('query', `count(${oneToOne})`, 0.1);
const counted = checked('query', `count(${everything})`, 1);

export const largeReads: Readonly<Record<string, Read>> = {
  'query: sum of ratios, 121 steps': ratio,
  'query: count of a one-to-one join': matched,
  'query: count of everything': counted,
  'query: sum of ratios again': ratio,
  'query: one-to-one join': get('/api/v1/query', { query: 'rate(a[15m]) / rate(b[15m])' }),
  'query: one-to-one join, 121 steps': get('/api/v1/query_range', { query: oneToOne }),
  'lookup: series of a metric': get('/api/v1/series', { 'match[]': 'a' }),
  'lookup: first 100 of all series': get('/api/v1/series', { 'match[]': everything, limit: '100' }),
  'lookup: label names': get('/api/v1/labels', { 'match[]': everything }),
  'lookup: label values': get('/api/v1/label/instance/values', { 'match[]': everything }),
  'lookup: exemplars': get('/api/v1/query_exemplars', { query: everything }),
  'lookup: cardinality': get('/api/v1/status/tsdb'),
  'remote: federation of a metric': get('/federate', { 'match[]': 'a' }),
  'remote: streamed read of a metric': remoteRead('a', true),
  'remote: sampled read of a metric': remoteRead('a', false),
  'excess: all series by query': get('/api/v1/query', { query: everything }),
  'excess: all samples by query': get('/api/v1/query', { query: `${everything}[1h]` }),
  'excess: as many samples as a worker may send': get('/api/v1/query', {
    query: '{__name__=~"a|b|c|d"}[1h]',
  }),
  'excess: a group for each series': get('/api/v1/query', {
    query: `sum by (__name__, instance, path) (${everything})`,
  }),
  'excess: all series by lookup': get('/api/v1/series', { 'match[]': everything }),
  'excess: all series by federation': get('/federate', { 'match[]': everything }),
  'excess: all samples by remote read': remoteRead(everything, false),
  'excess: eight joins at once': async (loaded) =>
    (await Promise.all(Array.from({ length: 8 }, () => matched(loaded)))).every(Boolean),
  'bulk: export of a metric': command((output) => [
    'export',
    '--match=a',
    '--format=blocks',
    `--output=${output}`,
  ]),
  'bulk: backup': command((output) => ['backup', output]),
  'rule: alert on a join': rule({ alert: 'Never', expr: `${oneToOne} < 0` }),
  'rule: alert on all series': rule({ alert: 'Never', expr: `sort(${everything}) < 0` }),
  'rule: an alert for each series of two metrics': rule({
    alert: 'Always',
    expr: '{__name__=~"a|b"}',
    labels: { metric: '{{ $labels.__name__ }}' },
  }),
  // Last, because they add series.
  'rule: an alert for half of a metric': rule({ alert: 'Half', expr: 'a{instance=~".*[0-7]"}' }),
  'record: a series for each pair': rule({ record: 'ratio', expr: 'sum without (job) (a / b)' }),
};
