/** Files that promtool accepts although they are not strict YAML 1.2. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { peerPath } from '../../../src/lib/base/testing/peer.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { skipWithoutPeers } from './programs.ts';

const torchring = join(import.meta.dirname, '../../../bin/torchring');

const config = (targets: string): string => `scrape_configs:
  - job_name: node
    static_configs:
      - targets: ${targets}
        labels:
          rack: 12
`;

const rules = (description: string): string => `groups:
  - name: Node alerts
    rules:
      - alert: Down
        expr: up == 0
        labels:
          page: true
          since: 2024-03-04
        annotations:
          description: ${description}
          summary: Down
`;

const cases = {
  config: {
    'bracket_dedented.yml': config('[\n          "127.0.0.1:9100"\n      ]'),
    'list_continued.yml': config('["127.0.0.1:9100",\n      "127.0.0.1:9101"]'),
    'utf16.yml': Buffer.from(`\uFEFF${config('["127.0.0.1:9100"]')}`, 'utf16le'),
  },
  rules: {
    'escaped_quote.yml': rules(String.raw`"Host\'s down"`),
    'quote_continued.yml': rules('"Host is\n          down"'),
  },
};

for (const [kind, files] of Object.entries(cases)) {
  test(`check ${kind} accepts files as people type them, as promtool does`, {
    skip: skipWithoutPeers,
  }, (context) => {
    const cwd = testDirectory(context);
    for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
    const words = ['check', kind, ...Object.keys(files)];
    for (const { status, output } of [
      spawnSync(peerPath('promtool'), words, { cwd }),
      spawnSync(process.execPath, [torchring, ...words], { cwd }),
    ])
      assert.equal(status, 0, output.join(''));
  });
}
