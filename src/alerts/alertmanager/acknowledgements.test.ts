import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePostedAlerts } from './posted_alerts.ts';
import { parsePostedSilence } from './posted_silence.ts';
import { putSilence, type Silence } from './silence.ts';
import { alertmanagerConfig, routeConfig } from './testing/config.ts';
import { Timeline } from './testing/timeline.ts';
import { alertsView, silenceView } from './views.ts';

const [minuteMs, dayMs] = [60_000, 86_400_000];

/** One group that repeats every ten minutes. Its alerts fire until they are resolved explicitly. */
function firing(...ids: string[]): Timeline {
  const timers = { groupWaitMs: 10_000, groupIntervalMs: 30_000, repeatIntervalMs: 10 * minuteMs };
  const config = alertmanagerConfig({ route: routeConfig({ receiver: 'team', ...timers }) });
  const time = new Timeline({ ...config, global: { ...config.global, resolveTimeoutMs: 100 * dayMs } });
  time.push(...ids.map((id) => ({ id })));
  return time;
}

/** Posts the alert `a` with times relative to now. */
function post(time: Timeline, times: { startsAt?: number; endsAt?: number }): void {
  const texts = Object.entries(times).map(([name, inMs]) => [
    name,
    new Date(time.nowMs + inMs).toISOString(),
  ]);
  const body = [{ labels: { alertname: 'A', id: 'a' }, ...Object.fromEntries(texts) }];
  time.step({ kind: 'alerts', alerts: parsePostedAlerts(body, time.nowMs, dayMs).alerts });
}

function acknowledge(time: Timeline, id: string, matched = id): Silence {
  const { fingerprint, startsAtMs } =
    time.leader.alerts.find(({ labels }) => labels.get('id') === id) ?? assert.fail();
  const silence: Silence = {
    id: 'ack',
    matchers: [{ name: 'id', value: matched, isEqual: true, isRegex: false }],
    startsAtMs: time.nowMs,
    endsAtMs: time.nowMs + 30 * dayMs,
    updatedAtMs: time.nowMs,
    createdBy: 'on-call',
    comment: '',
    acknowledges: { fingerprint, startsAtMs },
  };
  time.step({ kind: 'silences', silences: [silence] });
  return silence;
}

test('an acknowledgement stops repeats but not the resolution, and does not mute the next incident', () => {
  const time = firing('a');
  time.pass(minuteMs);
  acknowledge(time, 'a');
  assert.deepEqual(time.pass(30 * minuteMs), []);
  assert.equal(alertsView(time.leader, {}, time.nowMs)[0]?.status.acknowledgedBy, 'on-call');
  assert.deepEqual(time.leader.endedAcknowledgements(time.nowMs), []);
  time.push({ id: 'a', resolvedMs: 0 });
  assert.deepEqual(time.pass(minuteMs), ['team all alerts resolved: -a']);
  time.push({ id: 'a' });
  assert.deepEqual(time.pass(minuteMs), ['team first notification: +a']);
  assert.deepEqual(time.leader.endedAcknowledgements(time.nowMs), ['ack']);
});

test('the rest of the group still pages, and the group resolves only with its acknowledged alert', () => {
  const time = firing('a', 'b');
  time.pass(minuteMs);
  acknowledge(time, 'a');
  assert.deepEqual(time.pass(11 * minuteMs), ['team repeat interval elapsed: +a +b']);
  time.push({ id: 'b', resolvedMs: 0 });
  assert.deepEqual(time.pass(30 * minuteMs), ['team some alerts resolved: +a -b']);
  time.push({ id: 'a', resolvedMs: 0 });
  assert.deepEqual(time.pass(minuteMs), ['team all alerts resolved: -a']);
});

test('an alert that is acknowledged during group_wait pages only when the acknowledgement is withdrawn', () => {
  const time = firing('a');
  acknowledge(time, 'a');
  assert.deepEqual(time.pass(minuteMs), []);
  time.step({ kind: 'silences', silences: [] });
  assert.deepEqual(time.pass(minuteMs), ['team first notification: +a']);
});

test('an acknowledgement applies only if its matchers match too, which confines a restricted user', () => {
  const time = firing('a', 'b');
  acknowledge(time, 'a', 'b');
  assert.deepEqual(time.pass(minuteMs), ['team first notification: +a +b']);
});

test('the resolution is sent even if the acknowledgement outlasts the retention of the notification log', () => {
  const time = firing('a');
  time.pass(minuteMs);
  acknowledge(time, 'a');
  for (let day = 0; day < 12; day++) {
    time.nowMs += dayMs;
    // Any record makes the log drop its expired entries.
    time.log.apply({ kind: 'outcome', key: 'other', atMs: time.nowMs, entry: undefined });
    assert.deepEqual(time.pass(1_000), []);
  }
  time.push({ id: 'a', resolvedMs: 0 });
  assert.deepEqual(time.pass(minuteMs), ['team all alerts resolved: -a']);
});

test('an edit by a client that drops the field keeps the acknowledgement', () => {
  const time = firing('a');
  const view = silenceView(acknowledge(time, 'a'), time.nowMs);
  const stored = { ...parsePostedSilence(view), updatedAtMs: 0 };
  const edit = parsePostedSilence({ ...view, acknowledges: undefined });
  const [edited] = putSilence(new Map([['ack', stored]]), edit, time.nowMs, () => 'new').put;
  assert.equal(edited?.acknowledges?.startsAtMs, time.nowMs);
  assert.throws(
    () => putSilence(new Map([['ack', stored]]), { ...edit, startsAtMs: 0 }, time.nowMs, () => 'new'),
    /create a new silence/,
  );
  assert.throws(() => parsePostedSilence({ ...view, acknowledges: true }), /fingerprint and startsAt/);
});

for (const resolution of ['not yet sent', 'lost']) {
  test(`the next incident pages once if the resolution before it was ${resolution}`, () => {
    const time = firing('a');
    time.pass(minuteMs);
    acknowledge(time, 'a');
    if (resolution !== 'lost') time.push({ id: 'a', resolvedMs: 0 });
    assert.deepEqual(time.pass(2_000), []);
    post(time, { startsAt: 0, endsAt: 10 * minuteMs });
    assert.deepEqual(time.pass(5 * minuteMs), ['team first notification: +a']);
  });
}

test('a re-posted alert stays acknowledged if it has no start or end time, or began before the acknowledgement', () => {
  for (const times of [{}, { startsAt: 0 }, { endsAt: dayMs }, { startsAt: -90_000, endsAt: dayMs }]) {
    const time = firing('a');
    time.pass(minuteMs);
    acknowledge(time, 'a');
    time.pass(minuteMs);
    post(time, times);
    assert.deepEqual(time.pass(11 * minuteMs), [], JSON.stringify(times));
    assert.deepEqual(time.leader.endedAcknowledgements(time.nowMs), []);
  }
});

test('an acknowledged alert that was muted for a while still keeps its group open, and resolves', () => {
  const time = firing('a', 'b');
  time.pass(minuteMs);
  const acknowledgement = acknowledge(time, 'a');
  const { acknowledges: _, ...plain } = acknowledgement;
  time.step({
    kind: 'silences',
    silences: [acknowledgement, { ...plain, id: 'plain', endsAtMs: time.nowMs + 11 * minuteMs }],
  });
  assert.deepEqual(time.pass(13 * minuteMs), ['team repeat interval elapsed: +b']);
  time.push({ id: 'b', resolvedMs: 0 });
  assert.deepEqual(time.pass(minuteMs), ['team some alerts resolved: +a -b']);
  time.push({ id: 'a', resolvedMs: 0 });
  assert.deepEqual(time.pass(minuteMs), ['team all alerts resolved: -a']);
});
