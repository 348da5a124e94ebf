import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { parseSelector } from '../../lib/promql/index.ts';
import { both, Server } from './server.ts';
import { compareStates, lasting, readState, type State, usualIntervals } from './state.ts';

function state(health: string, query: string, alerts: Record<string, string>): State {
  const active = Object.entries(alerts).map(([job, state]) => ({
    labels: { job },
    state,
    activeAt: '2026-01-01T00:00:00.5Z',
  }));
  return {
    targets: [
      { labels: { job: 'a' }, health, lastError: health === 'up' ? '' : 'refused', scrapeInterval: '15s' },
    ],
    groups: [
      {
        name: 'g',
        interval: 15,
        rules: [{ name: 'Down', type: 'alerting', query, health: 'ok', alerts: active }],
      },
    ],
  };
}

test('only differences that last and are not ignored count', () => {
  const setting = { ignored: [parseSelector('{job="self"}')] };
  const a = state('up', 'sum(up) by (job) == 0', { a: 'firing', b: 'firing', self: 'firing' });
  const first = compareStates([a, state('down', 'sum by (job) (up) == 0', { a: 'pending' })], setting);
  assert.deepEqual([first.rules.differences.length, first.alerts.differences.length], [0, 2]);
  const later = state('down', 'up', { a: 'firing', c: 'pending' });
  const { targets, rules, alerts } = compareStates([a, later], setting, first);
  assert.deepEqual(targets.differences, [
    { subject: '{job="a"}', details: ['A: up, every 15s', 'B: down, every 15s (refused)'] },
  ]);
  assert.deepEqual(rules.differences, []);
  assert.deepEqual(alerts.differences, [
    { subject: '{job="b"}', details: ['A: firing (active since 2026-01-01T00:00:00Z)', 'B: absent'] },
  ]);
  assert.equal(compareStates([a, later], setting).rules.differences[0]?.subject, 'g: Down');
});

test('an ignored job does not set the lag', () => {
  const { targets, groups } = state('up', 'up', {});
  const hourly = { labels: { job: 'hourly' }, health: 'up', lastError: '', scrapeInterval: '1h' };
  const scrapeMs = (...ignored: string[]): number =>
    usualIntervals(
      { targets: [...targets, hourly], groups },
      { ignored: ignored.map((one) => parseSelector(one)) },
    ).scrapeMs;
  assert.deepEqual([scrapeMs(), scrapeMs('{job="hourly"}')], [3_600_000, 15_000]);
});

test('a target that flaps is no lasting difference, even if it differs at both ends of the lag', async () => {
  const differing = async (isUpAt: (timeMs: number) => boolean) => {
    const clock = new VirtualClock();
    const server = (isUp: () => boolean) => {
      const ask = async () => {
        const { targets, groups } = state(isUp() ? 'up' : 'down', 'up', {});
        return { status: 200, json: { data: { activeTargets: targets, groups } }, line: '' };
      };
      return new Server({ url: 'http://server', ask }, clock);
    };
    const servers = [server(() => true), server(() => isUpAt(clock.monotonicMs()))] as const;
    const setting = { servers, ignored: [], lagMs: 60_000 };
    const first = compareStates(await both(servers, readState), setting);
    const reports = lasting(first, 0, setting, { clock, progress: () => undefined });
    while (clock.runNext()) await setImmediate();
    return (await reports).targets.differences.length;
  };
  assert.equal(await differing((timeMs) => timeMs > 20_000 && timeMs < 30_000), 0);
  assert.equal(await differing((timeMs) => timeMs >= 60_000), 0);
  assert.equal(await differing(() => false), 1);
});

test('a label that differs everywhere is named once, and the states are still compared', () => {
  const side = (extra: Record<string, string>, down: number): State => ({
    targets: Array.from({ length: 30 }, (_, i) => ({
      labels: { job: `job-${i % 3}`, instance: `host-${i}`, ...extra },
      health: i === down ? 'down' : 'up',
      lastError: '',
    })),
    groups: [],
  });
  const subjects = (a: State, b: State): string[] =>
    compareStates([a, b], { ignored: [] }).targets.differences.map(({ subject }) => subject);
  assert.deepEqual(subjects(side({ cluster: 'eu' }, -1), side({}, 4)), [
    'The label "cluster" is only on A',
    '{cluster="eu", instance="host-4", job="job-1"}',
  ]);
  assert.deepEqual(subjects(side({ cluster: 'eu' }, -1), side({ cluster: 'us' }, -1)), [
    'The label "cluster" has another value',
  ]);
  assert.deepEqual(subjects(side({ a: '1' }, -1), side({ b: '1' }, -1)), [
    'The label "a" is only on A and label "b" is only on B',
  ]);
});

test('neither the shipped rules nor a whole missing group hide a stray rule', () => {
  const group = (name: string, rules: number) => ({
    name,
    interval: 15,
    rules: Array.from({ length: rules }, (_, i) => ({
      name: `Rule${i}`,
      type: 'alerting',
      query: 'up',
      health: 'ok',
      alerts:
        name === 'torchring-watchdog'
          ? [{ labels: { alertname: 'Watchdog' }, state: 'firing', activeAt: '' }]
          : [],
    })),
  });
  const groups = [
    group('torchring', 40),
    group('torchring-watchdog', 1),
    group('hosts', 12),
    group('web', 2),
  ];
  const { rules, alerts } = compareStates(
    [
      { targets: [], groups: [group('web', 1)] },
      { targets: [], groups },
    ],
    { ignored: [] },
  );
  assert.deepEqual(
    rules.differences.map(({ subject }) => subject),
    ['The group hosts is only on B', 'web: Rule1'],
  );
  assert.deepEqual(alerts.differences, []);
});
