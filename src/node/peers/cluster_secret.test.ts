import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readSecret } from './cluster_secret.ts';

test('a secret is a line of a file, and an empty one is none', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torchring-secret-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'secret');
  writeFileSync(file, 'sesame\n');
  assert.equal(readSecret(file), 'sesame');
  writeFileSync(file, '\n');
  assert.throws(() => readSecret(file), /secret is empty/);
  assert.equal(readSecret('', {}), '');
  assert.equal(readSecret('', { TORCHRING_CLUSTER_SECRET: 'open\n' }), 'open');
  assert.throws(() => readSecret('', { TORCHRING_CLUSTER_SECRET: '' }), /TORCHRING_CLUSTER_SECRET is empty/);
});
