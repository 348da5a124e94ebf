import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMatchers } from './config.ts';
import { lateSend } from './late_sends.ts';
import type { LogEntry, Outcome } from './notification_log.ts';
import { pendingRecipients, setPendingRecipients } from './partial_delivery.ts';
import { alertmanagerConfig, receiverConfig, routeConfig, webhookConfig } from './testing/config.ts';
import { type CrashPoint, Timeline } from './testing/timeline.ts';

const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;

test('group_wait before the first notification, group_interval between changes, repeat_interval without', () => {
  const line = new Timeline(alertmanagerConfig());
  line.pass(10 * second);
  line.push({ id: 'a' });
  assert.deepEqual(line.pass(29 * second), []);
  line.push({ id: 'b' });
  assert.deepEqual(line.pass(second), ['team first notification: +a +b']);
  line.push({ id: 'c' });
  const keep = (): void => line.push({ id: 'a' }, { id: 'b' }, { id: 'c' });
  assert.deepEqual(line.pass(5 * minute - second, keep), []);
  assert.deepEqual(line.pass(second, keep), ['team new alerts added: +a +b +c']);
  assert.deepEqual(line.pass(4 * hour, keep), []);
  assert.deepEqual(line.pass(5 * minute, keep), ['team repeat interval elapsed: +a +b +c']);
});

test('resolved alerts are sent once, then the group is gone and a new incident waits group_wait', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' }, { id: 'b' });
  line.pass(minute);
  line.push({ id: 'a' }, { id: 'b', resolvedMs: 1 });
  assert.deepEqual(
    line.pass(5 * minute, () => line.push({ id: 'a' })),
    ['team some alerts resolved: +a -b'],
  );
  line.push({ id: 'a', resolvedMs: 1 });
  assert.deepEqual(line.pass(10 * minute), ['team all alerts resolved: -a']);
  assert.equal(line.leader.groups.length, 0);
  line.push({ id: 'a' });
  assert.deepEqual(line.pass(31 * second), ['team first notification: +a']);
});

test('a second incident that begins and ends between two flushes is part of the next notification', () => {
  const line = new Timeline(alertmanagerConfig());
  const keep = (): void => line.push({ id: 'a' });
  line.push({ id: 'a' }, { id: 'b' });
  line.pass(minute);
  line.push({ id: 'b', resolvedMs: 1 });
  assert.deepEqual(line.pass(5 * minute, keep), ['team some alerts resolved: +a -b']);
  line.push({ id: 'b' });
  line.pass(minute, keep);
  line.push({ id: 'b', resolvedMs: 1, startedMs: minute - 1 }, { id: 'c' });
  assert.deepEqual(line.pass(4 * minute, keep), ['team new alerts added: +a -b +c']);
});

test('an alert without endsAt resolves after resolve_timeout', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(minute);
  assert.deepEqual(line.pass(10 * minute), ['team all alerts resolved: -a']);
});

test('an alert that fires and resolves before the first notification is never sent', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(10 * second);
  line.push({ id: 'a', resolvedMs: 1 });
  assert.deepEqual(line.pass(20 * minute), []);
  assert.equal(line.leader.groups.length, 0);
});

test('with send_resolved: false resolutions are only noted, and the next incident is sent', () => {
  const receivers = [receiverConfig('team', [webhookConfig({ sendResolved: false })])];
  const line = new Timeline(alertmanagerConfig({ receivers }));
  line.push({ id: 'a' }, { id: 'b' });
  line.pass(minute);
  line.push({ id: 'a' }, { id: 'b', resolvedMs: 1 });
  assert.deepEqual(
    line.pass(6 * minute, () => line.push({ id: 'a' })),
    [],
  );
  line.push({ id: 'a', resolvedMs: 1 });
  assert.deepEqual(line.pass(10 * minute), []);
  line.push({ id: 'a' });
  assert.deepEqual(line.pass(minute), ['team first notification: +a']);
});

test('groups are told apart by group_by labels; `...` groups by all', () => {
  const grouped = new Timeline(
    alertmanagerConfig({ route: routeConfig({ receiver: 'team', groupBy: ['dc'] }) }),
  );
  grouped.push(
    { id: 'a', labels: { dc: '1' } },
    { id: 'b', labels: { dc: '2' } },
    { id: 'c', labels: { dc: '1' } },
  );
  assert.deepEqual(grouped.pass(minute).sort(), [
    'team first notification: +a +c',
    'team first notification: +b',
  ]);
  const all = new Timeline(
    alertmanagerConfig({ route: routeConfig({ receiver: 'team', groupByAll: true }) }),
  );
  all.push({ id: 'a' }, { id: 'b' });
  assert.equal(all.pass(minute).length, 2);
  assert.equal(all.deliveries[0]?.request.intent.groupKey, '{}:{alertname="A", id="a"}');
});

test('a failed notification is tried again at the next group_interval under the same key', () => {
  const line = new Timeline(alertmanagerConfig());
  line.answer = () => ({ reason: 'serverError', message: 'status 500' });
  line.push({ id: 'a' });
  assert.equal(line.pass(minute).length, 1);
  line.answer = () => undefined;
  const keep = (): void => line.push({ id: 'a' });
  assert.equal(line.pass(5 * minute, keep).length, 1);
  assert.equal(line.deliveries[0]?.request.intent.key, line.deliveries[1]?.request.intent.key);
  assert.deepEqual(line.pass(hour, keep), []);
});

test('a notification that is retried until the next flush and then fails is begun again at once, and only once', () => {
  const line = new Timeline(alertmanagerConfig());
  const keep = (): void => line.push({ id: 'a' });
  const failure = { reason: 'serverError', message: 'status 500' } as const;
  line.slow = true;
  keep();
  line.pass(6 * minute, keep);
  line.slow = false;
  line.answer = () => failure;
  line.release(failure);
  line.pass(second, keep);
  assert.equal(line.deliveries.length, 2);
  assert.deepEqual(line.pass(4 * minute, keep), []);
});

test('one integration failing does not make the other repeat; the resolution waits for both', () => {
  const line = new Timeline(
    alertmanagerConfig({ receivers: [receiverConfig('team', [webhookConfig(), webhookConfig()])] }),
  );
  line.push({ id: 'a' });
  line.pass(minute);
  line.answer = ({ intent }) => (intent.index === 1 ? { reason: 'serverError', message: '' } : undefined);
  line.push({ id: 'a', resolvedMs: 1 });
  assert.equal(line.pass(5 * minute).length, 2);
  line.answer = () => undefined;
  assert.equal(line.pass(5 * minute).length, 1, 'only the failed one');
  assert.deepEqual(line.pass(hour), []);
  assert.equal(line.leader.groups.length, 0);
});

test('recipients that a mail did not reach are retried alone, also by the next leader', () => {
  const line = new Timeline(alertmanagerConfig());
  const sentTo: string[] = [];
  let isDeferred = true;
  line.answer = (request) => {
    sentTo.push(pendingRecipients(request)?.join() ?? 'all');
    setPendingRecipients(request.receiverData ?? {}, isDeferred ? ['b'] : []);
    return isDeferred ? { reason: 'other', message: '451' } : undefined;
  };
  const fire = (): void => line.push({ id: 'a' });
  line.pass(6 * minute, fire);
  line.elect();
  isDeferred = false;
  line.pass(3 * hour, fire);
  assert.deepEqual(sentTo.splice(0), ['all', 'b', 'b']);
  assert.deepEqual(line.pass(hour, fire), ['team repeat interval elapsed: +a']);
  isDeferred = true;
  line.push({ id: 'a', resolvedMs: 1 });
  line.pass(5 * minute);
  isDeferred = false;
  assert.deepEqual(line.pass(hour), ['team all alerts resolved: -a']);
  assert.deepEqual(sentTo, ['all', 'all', 'b']);
  assert.equal(line.leader.groups.length, 0);
});

test('nothing else is sent to a slow receiver during a notification; the rest follows afterwards', () => {
  const line = new Timeline(alertmanagerConfig());
  line.slow = true;
  line.push({ id: 'a' });
  line.pass(minute);
  line.push({ id: 'a', resolvedMs: 1 });
  assert.deepEqual(line.pass(6 * minute), []);
  line.slow = false;
  line.release();
  assert.deepEqual(line.pass(6 * minute), ['team all alerts resolved: -a']);
});

test('a new leader repeats nothing until repeat_interval, but sends a new incident', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(minute);
  assert.equal(line.deliveries.length, 1);
  line.die();
  line.pass(10 * second);
  line.elect();
  const keep = (): void => line.push({ id: 'a', startedMs: 2 * minute });
  assert.deepEqual(line.pass(hour, keep), []);
  line.push({ id: 'other', labels: { alertname: 'B' } });
  const both = (): void =>
    line.push({ id: 'a', startedMs: hour }, { id: 'other', labels: { alertname: 'B' } });
  assert.deepEqual(line.pass(6 * minute, both), ['team new alerts added: +a +other']);
  assert.deepEqual(line.pass(5 * hour, both), ['team repeat interval elapsed: +a +other']);
});

test('what resolved while there was no leader is sent once by the next one', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(minute);
  line.die();
  line.pass(minute);
  line.elect();
  const resend = (): void => line.push({ id: 'a', resolvedMs: 10 * second, startedMs: minute });
  assert.deepEqual(line.pass(6 * minute, resend), ['team all alerts resolved: -a']);
  assert.deepEqual(line.pass(10 * minute, resend), []);
});

const crashes: readonly (readonly [CrashPoint, number])[] = [
  ['before the intent', 1],
  ['before sending', 1],
  ['after sending', 2],
];

for (const [point, deliveries] of crashes) {
  test(`a leader that dies ${point}: sent by the next one, ${deliveries} time(s) in all, under one key`, () => {
    const line = new Timeline(alertmanagerConfig());
    line.crash = point;
    line.push({ id: 'a' });
    line.pass(minute);
    assert.equal(line.alive, false);
    line.elect();
    const keep = (): void => line.push({ id: 'a', startedMs: 2 * minute });
    line.pass(hour, keep);
    assert.equal(line.deliveries.length, deliveries);
    assert.equal(new Set(line.deliveries.map((each) => each.request.intent.key)).size, 1);
    assert.equal(line.log.intents.length, 0);
  });
}

test('no group is flushed before the start delay, because inhibiting alerts may still arrive', () => {
  const config = alertmanagerConfig({
    route: routeConfig({ receiver: 'team', groupByAll: true }),
    inhibitRules: [
      {
        name: '',
        sourceMatchers: [{ name: 'severity', type: '=', value: 'critical' }],
        targetMatchers: [{ name: 'severity', type: '=', value: 'warning' }],
        equal: ['dc'],
      },
    ],
  });
  const line = new Timeline(config);
  line.push({ id: 'target', labels: { severity: 'warning', dc: '1' }, startedMs: hour });
  assert.deepEqual(line.pass(4 * second), []);
  line.push({ id: 'source', labels: { severity: 'critical', dc: '1' }, startedMs: hour });
  line.push({ id: 'free', labels: { severity: 'warning', dc: '2' }, startedMs: hour });
  assert.deepEqual(line.pass(minute).sort(), [
    'team first notification: +free',
    'team first notification: +source',
  ]);
});

test('silenced alerts are not sent; when the silence ends they are', () => {
  const line = new Timeline(alertmanagerConfig());
  const silence = {
    id: 's',
    matchers: [{ name: 'id', value: 'a', isRegex: false, isEqual: true }],
    startsAtMs: line.nowMs,
    endsAtMs: line.nowMs + 10 * minute,
    updatedAtMs: line.nowMs,
    createdBy: 'x',
    comment: '',
  };
  line.step({ kind: 'silences', silences: [silence] });
  const keep = (): void => line.push({ id: 'a' });
  assert.deepEqual(line.pass(9 * minute, keep), []);
  assert.deepEqual(line.pass(6 * minute, keep), ['team first notification: +a']);
});

test('a route is mute inside its mute intervals and outside its active ones', () => {
  const hours = (startMinute: number, endMinute: number) => ({
    times: [{ startMinute, endMinute }],
    weekdays: undefined,
    daysOfMonth: undefined,
    months: undefined,
    years: undefined,
    location: '',
  });
  const timeIntervals = [{ name: 'first-half-hour', timeIntervals: [hours(0, 30)] }];
  for (const part of [
    { muteTimeIntervals: ['first-half-hour'] },
    { activeTimeIntervals: ['first-half-hour'] },
  ]) {
    const line = new Timeline(
      alertmanagerConfig({ timeIntervals, route: routeConfig({ receiver: 'team', ...part }) }),
    );
    const keep = (): void => line.push({ id: 'a' });
    const early = line.pass(20 * minute, keep).length;
    const late = line.pass(20 * minute, keep).length;
    assert.deepEqual([early, late], 'muteTimeIntervals' in part ? [0, 1] : [1, 0]);
  }
});

test('without a quorum: notify anyway, and commit the outcome when the quorum returns', () => {
  const line = new Timeline(alertmanagerConfig());
  line.quorum = false;
  const keep = (): void => line.push({ id: 'a' });
  keep();
  assert.deepEqual(line.pass(20 * minute, keep), ['team first notification: +a']);
  line.quorum = true;
  line.pass(2 * second, keep);
  assert.equal(line.log.snapshot().entries.length, 1);
  line.die();
  line.elect();
  assert.deepEqual(line.pass(20 * minute, keep), []);
});

test('a notification that another node sent without a quorum is committed, not repeated', () => {
  const line = new Timeline(alertmanagerConfig());
  const alone = new Timeline(alertmanagerConfig(), {}, line.nowMs);
  alone.quorum = false;
  alone.push({ id: 'a' });
  const refused: Outcome[] = [];
  alone.onRefused = (record) => void (record.kind === 'outcome' && refused.push(record));
  assert.deepEqual(alone.pass(minute), ['team first notification: +a']);
  const [outcome] = refused;
  assert.ok(outcome);
  const keep = (): void => line.push({ id: 'a' });
  keep();
  line.step({ kind: 'told', outcome });
  assert.deepEqual(line.pass(20 * minute, keep), []);
  assert.equal(line.log.snapshot().entries.length, 1);
  const told = line.log.snapshot().entries;
  // An old outcome.
  line.step({
    kind: 'told',
    outcome: { ...outcome, entry: { ...(told[0] as LogEntry), timestampMs: 1, firing: [] } },
  });
  assert.deepEqual(line.pass(20 * minute, keep), []);
});

test('without a quorum and with `hold`, nothing is sent until the quorum returns', () => {
  const line = new Timeline(alertmanagerConfig(), { onQuorumLoss: 'hold' });
  line.quorum = false;
  const keep = (): void => line.push({ id: 'a' });
  assert.deepEqual(line.pass(20 * minute, keep), []);
  line.quorum = true;
  assert.deepEqual(line.pass(6 * minute, keep), ['team first notification: +a']);
});

test('a reload keeps groups, their schedule and the notification log', () => {
  const line = new Timeline(alertmanagerConfig());
  const keep = (): void => line.push({ id: 'a' });
  keep();
  line.pass(minute, keep);
  assert.equal(line.deliveries.length, 1);
  line.step({ kind: 'config', config: alertmanagerConfig() });
  assert.deepEqual(line.pass(hour, keep), []);
  const slower = alertmanagerConfig({
    receivers: [receiverConfig('other')],
    route: routeConfig({ receiver: 'other' }),
  });
  line.step({ kind: 'config', config: slower });
  assert.deepEqual(line.pass(6 * minute, keep), ['other first notification: +a']);
});

test('a notification that was begun is completed even if its alerts never come back', () => {
  const line = new Timeline(alertmanagerConfig());
  line.crash = 'before sending';
  line.push({ id: 'a' });
  line.pass(minute);
  line.elect();
  assert.deepEqual(
    line.deliveries.map((delivery) => delivery.text),
    ['team first notification: +a'],
  );
  assert.equal(line.log.intents.length, 0);
});

test('after a resolution a new incident waits group_wait, not the rest of the group_interval', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(minute);
  line.push({ id: 'a', resolvedMs: 1 });
  line.pass(5 * minute, () => undefined);
  assert.equal(line.leader.groups.length, 0);
  line.push({ id: 'b' });
  assert.deepEqual(line.pass(31 * second), ['team first notification: +b']);
});

test('without a quorum, a later failure does not hide a delivery', () => {
  const line = new Timeline(alertmanagerConfig());
  line.quorum = false;
  line.push({ id: 'a' });
  line.pass(minute);
  line.answer = () => ({ reason: 'serverError', message: '' });
  line.push({ id: 'b' });
  line.pass(5 * minute, () => line.push({ id: 'a' }, { id: 'b' }));
  assert.equal(line.deliveries.length, 2);
  line.quorum = true;
  line.pass(2 * second);
  const [entry] = line.log.snapshot().entries;
  assert.equal(entry?.firing.length, 1);
});

test('a reload does not begin group_wait again', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(20 * second);
  line.step({ kind: 'config', config: alertmanagerConfig() });
  assert.deepEqual(line.pass(10 * second), ['team first notification: +a']);
});

test('under a new leader a notified group keeps its group_interval, however old its alerts are', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  assert.deepEqual(line.pass(minute), ['team first notification: +a']);
  line.die();
  line.elect();
  const keep = (): void => line.push({ id: 'a', startedMs: hour }, { id: 'b', startedMs: hour });
  assert.deepEqual(line.pass(4 * minute + 29 * second, keep), []);
  assert.deepEqual(line.pass(second, keep), ['team new alerts added: +a +b']);
});

test('an alert that fires again while its resolution is under way stays in its group', () => {
  const line = new Timeline(alertmanagerConfig());
  line.push({ id: 'a' });
  line.pass(minute);
  line.push({ id: 'a', resolvedMs: 1 });
  line.slow = true;
  line.pass(5 * minute);
  assert.equal(line.held.length, 1);
  line.push({ id: 'a' });
  line.slow = false;
  line.release();
  assert.deepEqual(
    line.leader.groups.map((group) => group.alerts.size),
    [1],
  );
  assert.match(line.pass(6 * minute, () => line.push({ id: 'a' })).join(), /: \+a$/);
});

for (const event of ['it is posted again', 'the leader changes'])
  test(`a resolved alert is announced once although ${event} during its notification`, () => {
    const line = new Timeline(alertmanagerConfig());
    const keep = (): void => line.push({ id: 'a' });
    line.push({ id: 'a' }, { id: 'b' });
    line.pass(minute);
    line.push({ id: 'b', resolvedMs: 1 });
    line.slow = true;
    line.pass(5 * minute, keep);
    if (event === 'the leader changes') {
      line.die();
      line.elect();
    }
    line.push({ id: 'b', resolvedMs: 5 * minute, startedMs: minute });
    line.slow = false;
    line.release();
    line.pass(6 * minute, () => line.push({ id: 'a' }, { id: 'c' }));
    assert.deepEqual(
      line.deliveries.slice(1).map(({ text }) => text),
      ['team some alerts resolved: +a -b', 'team new alerts added: +a +c'],
    );
  });

test('a canary alert is kept, but joins no notification and inhibits nothing', () => {
  const only = (id: string) => parseMatchers(`id="${id}"`);
  const inhibitRules = [{ name: '', sourceMatchers: only('canary'), targetMatchers: only('a'), equal: [] }];
  const line = new Timeline(alertmanagerConfig({ inhibitRules }));
  line.push({ id: 'canary', labels: { __canary__: 'true' } }, { id: 'a' });
  assert.deepEqual(line.pass(minute), ['team first notification: +a']);
  assert.equal([...line.leader.alerts].length, 2);
  assert.deepEqual(line.pass(10 * minute), ['team all alerts resolved: -a']);
});

test('a late notification is corrected at once, unless it ended earlier or says the same', () => {
  const line = new Timeline(alertmanagerConfig());
  const report = (index: number, endedAtMs = line.nowMs): string[] => {
    const { intent } = line.deliveries[index]?.request ?? assert.fail();
    line.step({ kind: 'sentLate', send: lateSend(intent, endedAtMs) });
    return line.pass(second);
  };
  line.push({ id: 'a' });
  line.pass(minute);
  assert.deepEqual(report(0), []);
  assert.deepEqual(line.pass(6 * minute), ['team all alerts resolved: -a']);
  assert.deepEqual(report(0, line.nowMs - 5 * minute), []);
  assert.deepEqual(report(0), ['team all alerts resolved: -a']);
  line.push({ id: 'a' });
  assert.deepEqual([...report(0), ...line.pass(minute)], ['team first notification: +a']);
  assert.deepEqual(report(1), ['team first notification: +a']);
  line.slow = true;
  line.pass(6 * minute);
  report(0);
  line.pass(minute);
  line.slow = false;
  line.release();
  assert.deepEqual(line.pass(hour), ['team all alerts resolved: -a']);
  assert.equal(
    new Set(line.deliveries.map(({ request }) => request.intent.key)).size,
    line.deliveries.length,
  );
});
