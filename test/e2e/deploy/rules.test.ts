/** The shipped configuration is valid, and each alert about Torchring has a runbook entry. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import { builtinAlerts } from '../../../src/services/status/index.ts';
import { realTool, skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { servicesUp, skipWithoutServices } from '../../compatibility/peers/services.ts';

const root = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, root), 'utf8');
const torchring = async (...words: string[]) =>
  (await promisify(execFile)(process.execPath, ['bin/torchring', ...words], { cwd: root })).stdout;

const testFile = 'deploy/rules/torchring_test.yml';

test('the compose configuration is valid', async () => {
  assert.match(await torchring('check', 'config', 'deploy/compose/prometheus.yml'), /SUCCESS/);
  assert.match(await torchring('check', 'alertmanager', 'deploy/compose/alertmanager.yml'), /SUCCESS/);
});

test('the rule tests pass', async () => {
  assert.match(await torchring('test', 'rules', testFile, 'deploy/rules/watchdog_test.yml'), /SUCCESS/);
});

test('the rule tests pass in promtool', { skip: skipWithoutPeers }, async () => {
  const { exitCode, output } = await realTool('promtool', [
    'test',
    'rules',
    new URL(testFile, root).pathname,
  ]);
  assert.equal(exitCode, 0, output);
});

test('every alert has a runbook entry', () => {
  const rules: { alert: string; annotations: { runbook: string } }[] = parse(
    read('deploy/rules/torchring.yml'),
  ).groups[0].rules;
  const outside = rules.map(({ alert, annotations }) => [alert, annotations] as const);
  for (const [alert, { runbook }] of [...Object.entries(builtinAlerts), ...outside]) {
    const [page = '', anchor] = runbook.split('#');
    const anchorOf = (section: string) =>
      section.split('\n', 1)[0]?.toLowerCase().replaceAll(' ', '-').replace('?', '');
    const sections = ['\n## ', /\n##+ /].flatMap((heading) => read(page).split(heading));
    assert.match(sections.find((section) => anchorOf(section) === anchor) ?? '', new RegExp(alert));
  }
});

test('the chart has no rule about Torchring, and defaultRules.disabled turns off built-in alerts', {
  skip: skipWithoutServices,
}, async () => {
  const run = async (program: string, ...words: string[]) =>
    (await promisify(execFile)(program, words, { cwd: root })).stdout;
  const binaries = (await run(servicesUp, 'install', 'kubernetes')).trim().split('\n').at(-1);
  const values = '--set=image.repository=t,defaultRules.disabled={NodeHighCPU,TorchringTwoNodes}';
  const text = await run(`${binaries}/helm`, 'template', 'deploy/helm/torchring', values);
  assert.doesNotMatch(text, /alert: Torchring/);
  assert.deepEqual(text.match(/--alerts\.builtin\.disable=\w+/g), [
    '--alerts.builtin.disable=TorchringTwoNodes',
  ]);
});

test("a job that is named like one of the chart's replaces it", {
  skip: skipWithoutServices,
}, async () => {
  const run = async (program: string, ...words: string[]) =>
    (await promisify(execFile)(program, words, { cwd: root })).stdout;
  const binaries = (await run(servicesUp, 'install', 'kubernetes')).trim().split('\n').at(-1);
  const files = async (values: string) => {
    const words = [
      'template',
      'deploy/helm/torchring',
      '-s',
      'templates/config.yaml',
      `--set=image.repository=torchring,${values}`,
    ];
    return parseAllDocuments(await run(`${binaries}/helm`, ...words))[0]?.toJS().data;
  };
  const own = await files('config.scrape_configs[0].job_name=kube-state-metrics');
  const jobs: { job_name: string }[] = parse(own['prometheus.yml']).scrape_configs;
  assert.deepEqual(
    jobs.filter((job) => job.job_name === 'kube-state-metrics'),
    [{ job_name: 'kube-state-metrics' }],
  );
  assert.match(own['rules.yml'], /KubeStateMetricsDown/);
});

test("heartbeatUrl adds the Watchdog and the compose cluster's route to the chart", {
  skip: skipWithoutServices,
}, async () => {
  const run = async (program: string, ...words: string[]) =>
    (await promisify(execFile)(program, words, { cwd: root })).stdout;
  const binaries = (await run(servicesUp, 'install', 'kubernetes')).trim().split('\n').at(-1);
  const render = (values: string) =>
    run(`${binaries}/helm`, 'template', 'deploy/helm/torchring', `--set=image.repository=t,${values}`);
  assert.doesNotMatch(await render('heartbeatUrl=null'), /Watchdog/);
  const on = 'heartbeatUrl=https://ping.example/a';
  const files = Object.assign({}, ...parseAllDocuments(await render(on)).map((one) => one.toJS()?.data));
  assert.deepEqual(
    parse(files['rules.yml']).groups.slice(1),
    parse(read('deploy/rules/watchdog.yml')).groups,
  );
  const { route, receivers } = parse(atob(files['alertmanager.yml']));
  assert.deepEqual(route.routes, [parse(read('deploy/compose/alertmanager.yml')).route.routes[0]]);
  assert.deepEqual(receivers[1].webhook_configs, [{ url: 'https://ping.example/a', send_resolved: false }]);
  await assert.rejects(render(`${on},alertmanager.existingSecret=a`), /add the route and the rule yourself/);
  await assert.rejects(render(`${on},scrape.self=false`), /needs scrape.self/);
});
