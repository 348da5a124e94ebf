import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../lib/model/index.ts';
import { AlertStore } from './alert_store.ts';

test('a flood of long alerts stops at the limit in bytes, while its renewals and other alerts pass', () => {
  const store = new AlertStore(() => 0, 100_000);
  const post = (alertname: string, id: number, length = 9_000) => {
    const alert = {
      fingerprint: `${alertname}${id}`,
      labels: Labels.fromRecord({ alertname, id: `${id}` }),
      annotations: { text: 'x'.repeat(length) },
      ...{ generatorUrl: '', startsAtMs: 0, endsAtMs: 1_000, updatedAtMs: 0, timeout: false },
    };
    return store.exceededLimit(alert, 0) === undefined ? store.put(alert, 0) : undefined;
  };
  const flood = Array.from({ length: 50 }, (_, id) => post('Flood', id)).filter(
    (alert) => alert !== undefined,
  );
  assert.equal(flood.length, 10);
  assert.ok(post('Other', 0));
  assert.ok(post('Flood', 0, 9_010));
  for (const alert of flood) store.delete(alert);
  assert.ok(post('Flood', 50));
});

test('200,000 alerts of one name leave room for those of another, also without users', () => {
  const store = new AlertStore(() => 0);
  const times = { startsAtMs: 0, endsAtMs: 1_000, updatedAtMs: 0, timeout: false };
  const flood = {
    ...times,
    fingerprint: 'next',
    labels: Labels.fromRecord({ alertname: 'Flood' }),
    annotations: {},
    generatorUrl: '',
  };
  for (let id = 0; id < 200_000; id++) store.put({ ...flood, fingerprint: `${id}` }, 0);
  const other = { ...flood, labels: Labels.fromRecord({ alertname: 'Other' }) };
  assert.deepEqual([store.exceededLimit(flood, 0), store.exceededLimit(other, 0)], ['total', undefined]);
  assert.ok(store.isCrowded);
});
