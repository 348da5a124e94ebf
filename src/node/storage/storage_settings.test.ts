import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { test } from 'node:test';
import { storageConfig } from '../config/config_sections.ts';
import type { StorageConfig } from '../config/config_types.ts';
import { retentionText, storageSettings } from './storage_settings.ts';

const dayMs = 86_400_000;
const unset = { retentionTimeMs: 0, retentionSizeBytes: 0, storagePath: '.' };
const file = (retention: Partial<StorageConfig['retention']>): StorageConfig => ({
  ...storageConfig.initial(),
  retention: { timeMs: 0, sizeBytes: 0, percentage: 0, ...retention },
});

test('15d applies only when no limit is set, by a flag or in the file', () => {
  assert.equal(retentionText(file({}), unset), '15d');
  assert.equal(retentionText(file({}), { ...unset, retentionSizeBytes: 1.5 * 2 ** 30 }), '1GiB512MiB');
  assert.equal(retentionText(file({ sizeBytes: 1024 }), unset), '1KiB');
  assert.equal(retentionText(file({ percentage: 80 }), { ...unset, retentionTimeMs: dayMs }), '1d or 80%');
  assert.equal(retentionText(file({ timeMs: 2 * dayMs }), { ...unset, retentionTimeMs: dayMs }), '2d');
});

test('a percentage is of the file system, and replaces the size', () => {
  const { blocks, bsize } = statfsSync('.');
  const { retentionMs, retentionBytes } = storageSettings(file({ percentage: 50, sizeBytes: 1 }), unset);
  assert.deepEqual([retentionMs, retentionBytes], [0, (blocks * bsize) / 2]);
});
