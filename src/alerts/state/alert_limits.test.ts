import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterVersions } from '../../cluster/index.ts';
import { ControlState } from '../../cluster/testing/control_state.ts';
import { Labels } from '../../lib/model/index.ts';
import {
  Dispatcher,
  NotificationLog,
  parseAlertmanagerConfig,
  type StoredAlert,
} from '../alertmanager/index.ts';
import { Timeline } from '../alertmanager/testing/timeline.ts';
import { AlertRecords } from './alert_records.ts';

const alertsOf = (consumer: string, length: number, text = ''): StoredAlert[] =>
  Array.from({ length }, (_, i) => ({
    fingerprint: consumer + i,
    labels: Labels.fromRecord({ id: consumer + i }),
    annotations: { text },
    startsAtMs: 0,
    endsAtMs: 60_000,
    updatedAtMs: 0,
    timeout: false,
    generatorUrl: '',
    consumer,
  }));

const large = 'x'.repeat(400_000);

for (const [pool, count, text] of [
  ['alerts', 1_100, large],
  ['alert_groups', 50_001, ''],
] as const) {
  test(`a user who fills the ${pool} is refused, while another user's alert is still grouped`, () => {
    const refused = new Set<string>();
    const dispatcher = new Dispatcher({
      config: parseAlertmanagerConfig('route: {receiver: r, group_by: [id]}\nreceivers: [{name: r}]', {
        file: 'am.yml',
      }),
      log: new NotificationLog(),
      silences: [],
      startDelayMs: 0,
      onQuorumLoss: 'hold',
      onRefusal: (name, consumer) => refused.add(`${name} ${consumer}`),
    });
    dispatcher.step(
      { kind: 'alerts', alerts: [...alertsOf('shop', count, text), ...alertsOf('bank', 1, text)] },
      0,
    );
    assert.deepEqual([...refused], [`${pool} shop`]);
    assert.ok(dispatcher.groups.some(({ alerts }) => alerts.has('bank0')));
  });
}

test("a user's alerts do not push another's out of the replicated state", () => {
  const state = new ControlState();
  state.apply({ kind: 'raiseVersion', version: clusterVersions['0.11'] });
  const alerts = [...alertsOf('bank', 1), ...alertsOf('shop', 60, large)];
  state.apply({ kind: 'updateEntries', updates: new AlertRecords().updatesFor(alerts, [], 0) });
  const restored = new AlertRecords().restore({ entries: () => state.entries('alert') }, 0);
  assert.ok(restored.length < alerts.length);
  assert.equal(restored[0]?.consumer, 'bank');
});

test("the leader does not replicate a storm's alerts, but keeps the entries that it has up to date", () => {
  const records = new AlertRecords();
  const alerts = alertsOf('shop', 3);
  records.updatesFor(alerts.slice(0, 1), [], 0);
  const ended = alerts.map((alert): StoredAlert => ({ ...alert, isUnreplicated: true, endsAtMs: 1 }));
  assert.equal(records.updatesFor(ended, [], 2).length, 1);
});

/** Two and a half waves, at about 275 bytes for an alert. */
const alertBytesMax = 250 * 275;

function timelineOf(): { line: Timeline; refused: Set<string> } {
  const config = parseAlertmanagerConfig(
    'route: {receiver: r, group_wait: 1s, group_interval: 5s}\nreceivers: [{name: r, webhook_configs: [{url: "http://127.0.0.1:1"}]}]',
    { file: 'am.yml' },
  );
  const refused = new Set<string>();
  return {
    line: new Timeline(config, { alertBytesMax, onRefusal: (_, name) => refused.add(name) }),
    refused,
  };
}

const wave = (number: number, times: { resolvedMs?: number; startedMs?: number } = {}) =>
  Array.from({ length: 100 }, (_, i) => ({ id: `${number}.${i}`, ...times }));

test('churn beyond the limit starts every alert, and announces each resolution once', () => {
  const { line, refused } = timelineOf();
  const waveMs = 20_000;
  for (let number = 0; number < 10; number++) {
    // As a rule does, this repeats all that have resolved.
    for (let past = 0; past < number; past++)
      line.push(...wave(past, { resolvedMs: (number - past - 1) * waveMs, startedMs: waveMs }));
    for (const alert of wave(number)) line.push(alert);
    line.pass(waveMs);
  }
  const told = line.deliveries.flatMap(({ text }) => text.match(/[+-]\d+\.\d+/g) ?? []);
  const [firing, resolved] = ['+', '-'].map((sign) => told.filter((one) => one.startsWith(sign)));
  assert.deepEqual([[...refused], new Set(firing).size, resolved?.length], [[], 1_000, 900]);
});

test('a resolved alert keeps its room until its receiver has been told, and a refusal names the alert', () => {
  const { line, refused } = timelineOf();
  line.push(...wave(0), ...wave(1));
  line.pass(2_000);
  line.answer = () => ({ reason: 'serverError', message: '503' });
  line.push(...wave(0, { resolvedMs: 0, startedMs: 2_000 }), ...wave(2));
  line.pass(20_000);
  line.push({ id: 'small', labels: { alertname: 'Small' } });
  line.answer = () => undefined;
  const [told = ''] = line.pass(5_000);
  assert.deepEqual([[...refused], told.match(/ -0\./g)?.length, told.includes('+small')], [['A'], 100, true]);
});

test('a crowded new leader announces the resolution of an alert that was not replicated, once', () => {
  const { line } = timelineOf();
  const lost = { id: 'lost', labels: { alertname: 'Lost' } };
  line.push(lost);
  assert.deepEqual(line.pass(10_000), ['r first notification: +lost']);
  // The timeline replicates no alerts, like a Raft state that is full.
  line.elect();
  line.push(...wave(0), ...wave(1), ...wave(2).slice(0, 30));
  line.push(...wave(0, { resolvedMs: 0 }));
  const told = [0, 1, 2].flatMap((minute) => {
    line.push({ ...lost, resolvedMs: minute * 60_000, startedMs: 10_000 });
    line.push(...wave(1), ...wave(2), ...wave(3).slice(0, 30));
    return line.pass(60_000);
  });
  assert.equal(told.filter((text) => text.includes('-lost')).length, 1);
});

test("a new leader forgets its predecessor's alert that nobody posts, but not one that it has no room for", () => {
  const { line } = timelineOf();
  line.push({ id: 'abandoned' }, { id: 'refused' });
  line.pass(10_000);
  line.elect();
  const tooLarge = { id: 'refused', annotations: { large } };
  // Two collections beyond the 15 minutes for which resolved alerts are retained.
  for (let minute = 0; minute < 17; minute++) {
    line.push(tooLarge, ...wave(0), ...wave(1), ...wave(2).slice(0, 30));
    line.pass(60_000);
  }
  line.push(...wave(0, { resolvedMs: 0 }));
  line.pass(30_000);
  line.push({ id: 'abandoned', resolvedMs: 0 }, { id: 'refused', resolvedMs: 0 });
  assert.deepEqual(
    line
      .pass(5_000)
      .join()
      .match(/-[a-z]+/g),
    ['-refused'],
  );
});
