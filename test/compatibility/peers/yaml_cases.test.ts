/** Files that promtool accepts although they are not strict YAML 1.2, from the directory TORCHRING_YAML_CASES_DIR. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const directory = process.env['TORCHRING_YAML_CASES_DIR'] ?? '';
const skip = directory === '' && 'TORCHRING_YAML_CASES_DIR is not set';
const torchring = join(import.meta.dirname, '../../../bin/torchring');

for (const [kind, suffix] of Object.entries({ config: '.prometheus.yml', rules: '.rules.yml' })) {
  test(`check ${kind} accepts files as people type them`, { skip }, () => {
    const files = readdirSync(directory).filter((name) => name.endsWith(suffix));
    assert.notEqual(files.length, 0);
    const { status, output } = spawnSync(process.execPath, [torchring, 'check', kind, ...files], {
      cwd: directory,
    });
    assert.equal(status, 0, output.join(''));
  });
}
