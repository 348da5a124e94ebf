import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { compareServers } from './compare.ts';
import { reportText } from './report.ts';
import type { Client, LabelSet } from './server.ts';

const names = ['a', 'b', 'c'];

/** Each metric has a series for each of four jobs. A query returns those of the metric that it names. */
function server(url: string, extra: LabelSet, strayJobs: readonly string[]): Client {
  const dataOf = (path: string, form = new URLSearchParams()): unknown => {
    if (path.startsWith('label/')) return names;
    if (!path.startsWith('query')) return {};
    if (path.startsWith('query?query=time')) return { result: [7200, '7200'] };
    const name = /\b[abc]\b/.exec(form.get('query') ?? '')?.[0];
    if (name === undefined) return { result: [] };
    const point = [Number(form.get('time') ?? form.get('start')), '1'];
    const metrics = [
      ...['w', 'x', 'y', 'z'].map((job) => ({ job, ...extra })),
      ...(name === 'c' ? strayJobs : []).map((job) => ({ job })),
    ];
    return { result: metrics.map((metric) => ({ metric, values: [point] })) };
  };
  return {
    url,
    ask: async (_, path, __, form) => ({ status: 200, json: { data: dataOf(path, form) }, line: '' }),
  };
}

const compare = (clients: readonly [Client, Client], expressions: readonly string[]) =>
  compareServers({
    clients,
    inputs: {
      rules: expressions.map((expr) => ({ place: 'g', name: `R${expr}`, isAlert: true, expr })),
      dashboards: [],
      notes: [],
    },
    startMs: 3_600_000,
    endMs: 7_200_000,
    isExact: true,
    tolerance: 0,
    comparesSeries: true,
    ignored: [],
    variables: new Map(),
    clock: systemClock,
    progress: () => undefined,
  });

test('a label that all series lack is named once for the series, and once for the queries', async () => {
  const comparison = await compare(
    [server('http://a', { cluster: 'eu' }, []), server('http://b', {}, ['stray'])],
    names,
  );
  assert.deepEqual(
    comparison.series?.differences.map(({ subject }) => subject),
    ['12 series whose label "cluster" is only on A', '1 series of job "stray" only on B'],
  );
  const text = reportText(comparison, false);
  assert.match(text, /\n {2}2 queries differ only in that label "cluster" is only on A/);
  assert.match(
    text,
    /alert Rc\n.*\n +In 4 of 5 series, label "cluster" is only on A\n.*\n +1 of 5 series differ\n +\{job="stray"\} is only on B/,
  );
});

test('the conclusion says when every query was empty on both servers', async () => {
  const conclusion = async (...expressions: string[]) =>
    reportText(await compare([server('http://a', {}, []), server('http://b', {}, [])], expressions), false)
      .split('\n')
      .at(-1);
  assert.equal(
    await conclusion('unknown'),
    'No differences found. No query returned data, so the queries prove nothing.',
  );
  assert.equal(await conclusion('unknown', 'a'), 'No differences found.');
  assert.equal(await conclusion(), 'No differences found.');
});
