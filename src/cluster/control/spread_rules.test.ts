import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSpreadRules } from './spread_rules.ts';

test('placement_labels replaces the rule that was made for its job', () => {
  const rule = (job: string, label: string) => ({ job, labels: [label] });
  assert.deepEqual(withSpreadRules([rule('b', 'own')], [rule('b', 'made'), rule('a', 'made')]), [
    rule('a', 'made'),
    rule('b', 'own'),
  ]);
});
