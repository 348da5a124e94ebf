import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AlertRecords } from './alert_records.ts';

test('an alert that 0.9.0 stored with half a surrogate pair is restored with U+FFFD', () => {
  const record = ['fixed', ['a', 'cut \ud83d'], {}, 0, 60_000, 0, false, ''];
  const entry = { key: '1', payload: Buffer.from(JSON.stringify(record)), expiresAtMs: 60_000 };
  const [alert] = new AlertRecords().restore({ entries: () => [entry].values() }, 0);
  assert.equal(alert?.labels.get('a'), 'cut \ufffd');
});
