import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePolicy } from './policy_file.ts';

test('an invalid policy file names the line', () => {
  assert.throws(() => parsePolicy('\ntenants: {label: job}', 'p.yml'), /p\.yml:2:.*job cannot be used/);
  assert.throws(() => parsePolicy('tenants: {}', 'p.yml'), /p\.yml:1:.*label is required/);
  assert.throws(() => parsePolicy('\n\ntenant: {label: a}', 'p.yml'), /p\.yml:3:.*tenant/);
  assert.deepEqual(parsePolicy('# nothing yet\n', 'p.yml'), {});
});
