import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readSecrets } from './cluster_secret.ts';

const noFlags = { clusterSecretFile: '', clusterPreviousSecretFile: '', clusterInsecure: false };
const readSecret = (clusterSecretFile: string, environment = {}): string =>
  readSecrets({ ...noFlags, clusterSecretFile }, environment).secret;

test('a secret is a line of a file, and an empty one is none', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torchring-secret-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'secret');
  writeFileSync(file, 'sesame\n');
  assert.equal(readSecret(file), 'sesame');
  const previous = { ...noFlags, clusterPreviousSecretFile: file };
  assert.equal(readSecrets(previous, { TORCHRING_CLUSTER_SECRET: 'new' }).previousSecret, 'sesame');
  writeFileSync(file, '\n');
  assert.throws(() => readSecret(file), /secret is empty/);
  assert.equal(readSecret('', {}), '');
  assert.equal(readSecret('', { TORCHRING_CLUSTER_SECRET: 'open\n' }), 'open');
  assert.throws(() => readSecret('', { TORCHRING_CLUSTER_SECRET: '' }), /TORCHRING_CLUSTER_SECRET is empty/);
});

test('a previous secret needs a new one, and may be empty only with --cluster.insecure', () => {
  const variables = (previous: string) => ({
    TORCHRING_CLUSTER_SECRET: 'new',
    TORCHRING_CLUSTER_PREVIOUS_SECRET: previous,
  });
  const insecure = { ...noFlags, clusterInsecure: true };
  assert.deepEqual(readSecrets(noFlags, variables('old\r\n')), { secret: 'new', previousSecret: 'old' });
  assert.throws(() => readSecrets(noFlags, variables('')), /PREVIOUS_SECRET is empty.*--cluster\.insecure/);
  assert.deepEqual(readSecrets(insecure, variables('')), { secret: 'new', previousSecret: '' });
  assert.deepEqual(readSecrets(insecure, { TORCHRING_CLUSTER_SECRET: 'new' }), { secret: 'new' });
  assert.throws(
    () => readSecrets(noFlags, { TORCHRING_CLUSTER_PREVIOUS_SECRET: 'old' }),
    /needs a new secret/,
  );
});
