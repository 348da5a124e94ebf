import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differences } from './config_summary.ts';
import { type LoadedConfig, loadConfig } from './load_config.ts';

function load(directory: string, channel: string): Promise<LoadedConfig> {
  const texts: Record<string, string> = {
    [`${directory}/am.yml`]: 'templates: [a.tmpl]\nroute: {receiver: a}\nreceivers: [{name: a}]',
    [`${directory}/a.tmpl`]: `{{ define "channel" }} #${channel}{{ end }}`,
  };
  return loadConfig(
    { prometheus: `${directory}/p.yml`, alertmanager: `${directory}/am.yml` },
    { readText: async (path) => texts[path] ?? '', glob: async (pattern) => [pattern] },
  );
}

test('template files are compared as text, wherever they are stored', async () => {
  const [ops, moved, dev] = await Promise.all([load('/a', 'ops'), load('/b', 'ops'), load('/a', 'dev')]);
  assert.equal(moved.hash, ops.hash);
  assert.notEqual(dev.hash, ops.hash);
  const summaries = new Map(Object.entries({ n1: ops.summary, n2: dev.summary }));
  assert.deepEqual(
    differences(summaries, () => undefined),
    ['files [notification templates] differ between n1 and n2'],
  );
});
