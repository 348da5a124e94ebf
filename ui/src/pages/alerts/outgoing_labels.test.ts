import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOutgoingLabels } from './outgoing_labels.ts';

test('external labels keep their spelling, and those from the environment are unknown', () => {
  const yaml = `global:
  external_labels: {<<: {dc: eu}, rack: 01, price: $$5, unset: ~, replica: $POD}
alerting:
  alert_relabel_configs: [{action: labeldrop, regex: replica}]`;
  assert.deepEqual(readOutgoingLabels(yaml), {
    external: { dc: 'eu', rack: '01', price: '$5' },
    unknownNames: ['replica'],
    isRelabeled: true,
  });
  for (const empty of ['', 'global:\nalerting:'])
    assert.deepEqual(readOutgoingLabels(empty), { external: {}, unknownNames: [], isRelabeled: false });
});
