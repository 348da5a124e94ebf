import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Problems, Registry } from '../../lib/base/index.ts';
import { resolveNodeFlags } from '../flags/flag_values.ts';
import { reportIneffectiveSettings } from './ineffective_settings.ts';
import { loadConfig } from './load_config.ts';

test('a setting that only tunes is a note, and one that may be a mistake is a warning', async () => {
  const files: Record<string, string> = {
    '/p.yml': JSON.stringify({
      runtime: { gogc: 50 },
      storage: { tsdb: { stale_series_compaction_threshold: 0.5 } },
      rule_files: ['/missing.yml'],
    }),
    '/a.yml':
      '{route: {receiver: a}, receivers: [{name: a}, {name: unused, webhook_configs: [{url: "http://127.0.0.1:1/"}]}], time_intervals: [{name: night}]}',
  };
  const { notYetEffective: warnings } = await loadConfig(
    { prometheus: '/p.yml', alertmanager: '/a.yml', policy: '' },
    { readText: async (path) => files[path] ?? assert.fail(path), glob: async () => [] },
  );
  const given = new Map([
    ['enable-feature', ['memory-snapshot-on-shutdown']],
    ['storage.tsdb.min-block-duration', ['2h']],
  ]);
  const registry = new Registry();
  reportIneffectiveSettings(
    registry,
    resolveNodeFlags(given, {}, () => true),
    { warnings },
  );
  const { note = [], warning = [] } = Object.groupBy(
    Problems.of(registry).list(),
    ({ severity }) => severity,
  );
  assert.deepEqual(
    warning.map(({ message }) => message),
    ['rule file /missing.yml does not exist'],
  );
  assert.match(
    note.map(({ message }) => message).join(),
    /stale_series.*gogc.*unused.*night.*min-block-duration.*memory-snapshot-on-shutdown/,
  );
});
