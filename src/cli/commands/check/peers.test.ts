/** Command lines from scripts for promtool. Where promtool is installed, it must agree. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, mock, test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { peersDirectory, skipWithoutPeers } from '../../../lib/base/testing/peer.ts';
import { runCli } from '../../cli.ts';

const directory = mkdtempSync(join(tmpdir(), 'torchring-promtool-'));
after(() => rmSync(directory, { recursive: true }));
const files = {
  twice:
    'groups: [{name: a, labels: {x: y}, rules: [{record: r, expr: up}]}, {name: b, rules: [{record: r, expr: up, labels: {x: y}}]}]',
  extended: 'groups: [{name: a, owner: me, rules: [{record: r, expr: up}]}]',
  server: 'rule_files: [twice.yml]',
  custom: 'rule_files: [extended.yml]',
  slow: 'scrape_configs: [{job_name: a, scrape_interval: 5m}]',
};
for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, `${name}.yml`), text);
const wordsOf = (line: string): string[] =>
  `check ${line}`.split(' ').map((word) => (word.endsWith('.yml') ? join(directory, word) : word));

async function own(line: string, input = '') {
  const stdin = mock.getter(process, 'stdin', () => Readable.from([Buffer.from(input)]));
  const said = { stdout: '', stderr: '' };
  const status = await runCli(wordsOf(line), {
    out: (text) => (said.stdout += text),
    error: (text) => (said.stderr += text),
  }).finally(() => stdin.mock.restore());
  return { status, ...said };
}

function real(line: string, input = '') {
  const { status, stdout, stderr } = spawnSync(join(peersDirectory, 'promtool'), wordsOf(line), {
    input,
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

const duplicate = /lint error 1 duplicate rule\(s\) found.\s+Metric: r\s+Label\(s\):\s+x: y/;
const exposition =
  '# HELP a A.\na 1\n# HELP latency_seconds L.\n# TYPE latency_seconds histogram\nlatency_seconds_bucket{le="+Inf"} 1\n';
const cases: readonly (readonly [line: string, status: number, output: RegExp, input?: string])[] = [
  ['rules twice.yml', 0, duplicate],
  ['rules --lint-fatal twice.yml', 3, duplicate],
  ['rules --no-lint-fatal twice.yml', 0, duplicate],
  ['rules --lint=none --lint-fatal twice.yml', 0, /SUCCESS: 2 rules/],
  ['rules --lint=typo --lint-fatal twice.yml', 0, /WARNING: unknown lint option/],
  ['rules --lint-fatal twice.yml extended.yml', 1, /owner/],
  ['rules --ignore-unknown-fields extended.yml', 0, /SUCCESS: 1 rules/],
  ['rules --lint all --lint-fatal', 3, /^Checking standard input/, files.twice],
  ['rules', 1, /owner/, files.extended],
  ['config --lint-fatal server.yml', 3, duplicate],
  ['config --lint-fatal --syntax-only server.yml', 0, /SUCCESS/],
  ['config custom.yml', 1, /owner/],
  ['config --ignore-unknown-fields custom.yml', 0, /SUCCESS: 1 rules/],
  ['config --agent server.yml', 1, /field rule_files is not allowed in agent mode/],
  ['config --agent --lint-fatal slow.yml', 0, /SUCCESS/],
  ['config --lint=all --lint-fatal slow.yml', 3, /too long scrape interval.* job: a, interval: 5m/],
  ['config --lint=all --lint-fatal --query.lookback-delta=6m slow.yml', 0, /SUCCESS/],
  ['--query.lookback-delta=6m config --lint=all --lint-fatal slow.yml', 0, /SUCCESS/],
  ['metrics', 0, /^$/, exposition],
  ['metrics --extended', 0, /latency_seconds +3 +75.00%/, exposition],
  [
    'metrics',
    3,
    /^a_hours no help text\na_hours use base unit "seconds" instead of "hours"\n$/,
    'a_hours 1\n',
  ],
  ['metrics', 1, /^error while linting: text format parsing error in line 1: expected float/, 'a b\n'],
];

for (const [name, run, skip] of [
  ['torchring', own, false],
  ['promtool', real, skipWithoutPeers],
] as const) {
  test(`exit codes and messages of ${name}`, { skip }, async () => {
    for (const [line, expected, output, input] of cases) {
      const { status, stdout, stderr } = await run(line, input);
      assert.equal(status, expected, `${line}: ${stderr}`);
      assert.match(stdout + stderr, output, line);
    }
  });
}

test('check metrics prints what promtool prints, for random metrics', {
  skip: skipWithoutPeers,
}, async () => {
  const random = seededRandom(1);
  const pick = (words: string): string => words.split(' ')[random.below(words.split(' ').length)] ?? '';
  const words =
    'a aB a:b total count sum bucket gauge Counter summary untyped ms KB d seconds milliseconds kibibits mebibytes metres miles kelvins';
  const families = Array.from({ length: 2000 }, (_, index) => {
    const name = `${pick(words)}_${index}_${pick(words)}_${pick(words)}`;
    const sample = (): string => `${name}{${pick('a le quantile aB')}="1"} 1\n`;
    return `# HELP ${name} ${pick('text ')}\n# TYPE ${name} ${pick('counter gauge histogram summary untyped')}\n${sample()}${sample()}`;
  });
  assert.deepEqual(await own('metrics', families.join('')), real('metrics', families.join('')));
  assert.deepEqual(await own('metrics --extended', exposition), real('metrics --extended', exposition));
});

test('check healthy and check ready follow the probes', async (context) => {
  const server = createServer(({ url }, response) =>
    response.writeHead(url === '/-/healthy' ? 200 : 503).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const url = `--url=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.deepEqual([(await own(`healthy ${url}`)).status, (await own(`ready ${url}`)).status], [0, 1]);
});
