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
  state.apply({ kind: 'raiseVersion', version: clusterVersions['0.9'] });
  const alerts = [...alertsOf('bank', 1), ...alertsOf('shop', 60, large)];
  state.apply({ kind: 'updateEntries', updates: new AlertRecords().updatesFor(alerts, [], 0) });
  const restored = new AlertRecords().restore({ entries: () => state.entries('alert') }, 0);
  assert.ok(restored.length < alerts.length);
  assert.equal(restored[0]?.consumer, 'bank');
});
