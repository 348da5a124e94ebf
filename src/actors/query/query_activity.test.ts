import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergeQueryActivity, QueryActivity } from './query_activity.ts';

function setUp() {
  const clock = { ms: 0, monotonicMs: () => clock.ms };
  const activity = new QueryActivity(clock);
  const run = (query: string, ms: number, hasFailed = false): void => {
    const finish = activity.begin({ query, rangeSeconds: 0, source: `${ms} ms` });
    clock.ms += ms;
    finish({ samples: 10, queueSeconds: 0, hasFailed });
  };
  return { clock, activity, run };
}

test('a query is listed while it runs, and its time in the queue is no cost', () => {
  const { clock, activity } = setUp();
  const query = { query: 'up', rangeSeconds: 60, source: 'client' };
  const finish = activity.begin(query);
  clock.ms = 3_000;
  assert.deepEqual(activity.report('a'), { running: [{ ...query, node: 'a', elapsedSeconds: 3 }], top: [] });
  finish({ samples: 0, queueSeconds: 2, hasFailed: false });
  assert.deepEqual(activity.report('a').running, []);
  assert.equal(activity.report('a').top[0]?.totalSeconds, 1);
});

test('costs add up across runs and nodes', () => {
  const [a, b] = [setUp(), setUp()];
  a.run('once', 3_000);
  a.run('often', 1_000);
  a.run('often', 1_000, true);
  b.run('often', 2_000);
  const { top } = mergeQueryActivity([a.activity.report('a'), b.activity.report('b')]);
  assert.deepEqual(top[0], {
    query: 'often',
    rangeSeconds: 0,
    source: '2000 ms',
    count: 3,
    errors: 1,
    totalSeconds: 4,
    maxSeconds: 2,
    samples: 30,
  });
});

test('an expensive query outlasts many cheap ones, but not an hour', () => {
  const { clock, activity, run } = setUp();
  run('expensive', 1_000);
  for (let i = 0; i < 3_000; i++) run(`cheap_${i}`, 1);
  clock.ms = 59 * 60_000;
  const { top } = activity.report('a');
  assert.deepEqual([top.length, top[0]?.query], [100, 'expensive']);
  clock.ms = 60 * 60_000;
  assert.deepEqual(activity.report('a').top, []);
});

test('a quick query that fails or runs most often is reported beside many slower ones', () => {
  const { activity, run } = setUp();
  run('failing', 1, true);
  for (let i = 0; i < 5; i++) run('frequent', 1);
  for (let i = 0; i < 3_000; i++) run(`slow_${i}`, 100);
  const others = activity.report('a').top.slice(100);
  assert.deepEqual(
    others.map(({ query }) => query),
    ['frequent', 'failing'],
  );
});

test('each dashboard is charged for its own runs of a query', () => {
  const { activity } = setUp();
  for (const uid of ['shop', 'hosts', 'shop']) {
    const dashboard = { uid, title: '', panelId: '1', panelTitle: '' };
    activity.add(
      { query: 'up', rangeSeconds: 0, source: '', dashboard },
      { seconds: 1, samples: 1, hasFailed: false },
    );
  }
  assert.deepEqual(
    activity.report('a').top.map(({ dashboard, count }) => `${dashboard?.uid} ${count}`),
    ['shop 2', 'hosts 1'],
  );
});
