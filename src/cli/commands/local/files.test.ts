import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parse } from 'yaml';
import { linkedSettings, linkedTemplates, RouteNode } from '../../../alerts/alertmanager/index.ts';
import { Labels } from '../../../lib/model/index.ts';
import { diskFiles, loadConfig } from '../../../node/index.ts';
import { parseScrape, parseWebhookUrl } from './additions.ts';
import { demoFile, keepFiles } from './files.ts';
import { defaultFlags, type LocalOptions, localNodes, selfScrapeConfig } from './layout.ts';

function directory(context: TestContext) {
  const dataPath = mkdtempSync(join(tmpdir(), 'torchring-files-'));
  context.after(() => rmSync(dataPath, { recursive: true }));
  const options = {
    nodes: 3,
    basePort: 9090,
    dataPath,
    configFile: undefined,
    alertmanagerConfigFile: undefined,
    extraArguments: [],
  };
  const at = (name: string) => join(dataPath, name);
  const read = (name: string) => readFileSync(at(name), 'utf8');
  return {
    options,
    at,
    read,
    load: () =>
      loadConfig({ prometheus: at('prometheus.yml'), alertmanager: at('alertmanager.yml') }, diskFiles),
    start: (more: Partial<LocalOptions> = {}) => keepFiles({ ...options, ...more }, '127.0.0.1:9098'),
    edit: (name: string, from: string, to: string) => writeFileSync(at(name), read(name).replace(from, to)),
  };
}

test('--scrape and --notify are added once, and end the demonstration', async (context) => {
  const { start, read, at, load } = directory(context);
  start();
  assert.ok(existsSync(at(demoFile)));
  const scrape = ['8080', 'http://[::1]:81/metrics', 'shop=https://shop.test/m?a=01'].map(parseScrape);
  const notify = ['https://hooks.slack.com/services/T/B/x', 'http://pager.test/#a'];
  for (const flags of [{ scrape, notify }, { scrape, notify }, {}]) start(flags);
  assert.deepEqual(parse(read('prometheus.yml'), { schema: 'failsafe' }).scrape_configs.slice(2), [
    { job_name: 'app', static_configs: [{ targets: ['localhost:8080'] }, { targets: ['[::1]:81'] }] },
    {
      job_name: 'shop',
      static_configs: [
        { targets: ['shop.test'], labels: { __scheme__: 'https', __metrics_path__: '/m', __param_a: '01' } },
      ],
    },
  ]);
  const [{ slack_configs, webhook_configs }] = parse(read('alertmanager.yml')).receivers;
  assert.deepEqual(
    [...slack_configs, ...webhook_configs].map((one) => one.api_url ?? one.url),
    notify,
  );
  assert.equal(statSync(at('alertmanager.yml')).mode & 0o077, 0);
  const config = await load();
  assert.deepEqual(config.notYetEffective, []);
  assert.deepEqual(
    config.ruleGroups.map(({ name }) => name),
    ['apps', 'hosts'],
  );
});

test('edits and deletions survive a start, and unedited files follow the flags', (context) => {
  const { start, read, at, edit } = directory(context);
  start();
  edit('prometheus.yml', '5s', '9s # mine\n  external_labels: {v: 1.10}');
  edit('rules/hosts.yml', '2m', '7m');
  edit('targets/node.yml', '9098', '9100');
  // An earlier release wrote this file, which has no edit.
  renameSync(at('rules/apps.yml'), at('rules/torchring.yml'));
  const { notes } = start({ nodes: 1, scrape: [parseScrape('a:1')] });
  assert.match(read('prometheus.yml'), /9s # mine\n {2}external_labels: \{v: 1.10\}.*\[a:1\]/s);
  assert.match(read('rules/hosts.yml'), /for: 7m/);
  assert.match(read('targets/torchring.yml'), /\[localhost:9090\]/);
  assert.match(
    String(notes),
    /node.yml has your edits, and does not list 127.0.0.1:9098,.*apps.yml does not exist/,
  );
  assert.ok(!existsSync(at('rules/apps.yml')) && !existsSync(at('rules/torchring.yml')));
});

test('the file of an earlier release is replaced only if it has no edit', (context) => {
  const { start, read, at, options } = directory(context);
  const old = `${selfScrapeConfig(localNodes(options), '127.0.0.1:9098')}\nrule_files:\n  - "/x/deploy/rules/hosts.yml"\n`;
  for (const text of [old, old.replace('9290', '8080'), `${old}  - mine.yml\n`]) {
    writeFileSync(at('prometheus.yml'), text);
    start();
    assert.equal(read('prometheus.yml') === text, text !== old);
  }
});

test("the user's own receivers get the shipped alerts, and a flag without effect is refused", (context) => {
  const { start, at } = directory(context);
  assert.equal(start({ alertmanagerConfigFile: 'mine.yml' }).alertmanagerConfigFile, 'mine.yml');
  assert.deepEqual([existsSync(at('rules/hosts.yml')), existsSync(at(demoFile))], [true, false]);
  assert.throws(
    () => start({ alertmanagerConfigFile: 'a', notify: ['http://a'] }),
    /add the receiver to that file/,
  );
  assert.throws(
    () => start({ configFile: 'a', scrape: [parseScrape('a:1')] }),
    /add the target to that file/,
  );
  assert.throws(() => start({ configFile: 'a', heartbeat: 'http://a' }), /add the rule and the route/);
  assert.throws(() => start({ notify: ['http://a'], heartbeat: 'http://a' }), /also gets your alerts/);
  for (const text of ['', 'a:1,b:2', 'ftp://a', 'a:99999', 'http://u:p@a'])
    assert.throws(() => parseScrape(text));
  assert.throws(() => parseWebhookUrl('localhost:8081'), /http:\/\//);
});

test('stored receivers are on only on loopback, and reach this machine only for a sole user', (context) => {
  const { options } = directory(context);
  const flags = (...extraArguments: string[]) =>
    defaultFlags({ ...options, alertmanagerConfigFile: 'a', extraArguments }, true).join(' ');
  assert.match(flags(), /teams.enable .*127.0.0.0/);
  assert.match(flags('--web.access.file=a'), /allowed-host=\*$/);
  for (const flag of ['--web.listen-address=:9090', '--no-alertmanager.teams.enable'])
    assert.doesNotMatch(flags(flag), /teams/);
});

test('--scrape and --notify take a host whose last label is a number, as in Docker Swarm', async (context) => {
  const { start, read, load } = directory(context);
  const scrape = ['shop.web.1:8080', '[fe80::1%25eth0]:81'].map(parseScrape);
  start({ scrape, notify: [parseWebhookUrl('http://pager.1/hook')] });
  assert.deepEqual(parse(read('prometheus.yml')).scrape_configs[2].static_configs, [
    { targets: ['shop.web.1:8080'] },
    { targets: ['[fe80::1%eth0]:81'] },
  ]);
  assert.match(read('alertmanager.yml'), /url: http:\/\/pager\.1\/hook/);
  await load();
});

test('--scrape keeps each path of a host and each value of a parameter', async (context) => {
  const { start, read, load } = directory(context);
  const scrape = ['a:1/x', 'a:1', 'a:1/federate?match[]=b&match[]={c="d"}', 'b:1'].map(parseScrape);
  start({ scrape });
  start({ scrape });
  assert.deepEqual(parse(read('prometheus.yml')).scrape_configs.slice(2), [
    {
      job_name: 'app',
      static_configs: [
        { targets: ['a:1'], labels: { __metrics_path__: '/x' } },
        { targets: ['a:1'], labels: { instance: 'a:1/metrics' } },
        { targets: ['b:1'] },
      ],
    },
    {
      job_name: 'app-2',
      params: { 'match[]': ['b', '{c="d"}'] },
      static_configs: [
        { targets: ['a:1'], labels: { __metrics_path__: '/federate', job: 'app', instance: 'a:1/federate' } },
      ],
    },
  ]);
  assert.deepEqual((await load()).notYetEffective, []);
});

test('the files of 0.7.0 get rules/*.yaml, the current templates, and the format of each service', async (context) => {
  const { start, read, at, edit, load } = directory(context);
  const discord = 'https://discord.com/api/webhooks/1/x';
  const chat = 'https://chat.googleapis.com/v1/spaces/A/messages?key=k';
  const teams = 'https://a.b.environment.api.powerplatform.com:443/powerautomate/x';
  start({ notify: ['http://first', 'http://second'] });
  edit('alertmanager.yml', 'http://first', discord);
  edit('alertmanager.yml', 'http://second', chat);
  edit('prometheus.yml', ', rules/*.yaml', '');
  const old = new URL('../../../alerts/alertmanager/testing/torchring_0_7.tmpl', import.meta.url);
  writeFileSync(at('torchring.tmpl'), readFileSync(old));
  writeFileSync(at('rules/x.yaml'), 'groups: [{name: mine, rules: [{alert: A, expr: up}]}]');
  start({ notify: [discord, teams] });
  assert.deepEqual(parse(read('alertmanager.yml')).receivers[0], {
    name: 'default',
    webhook_configs: [{ url: chat, ...linkedSettings.googlechat }],
    discord_configs: [{ webhook_url: discord, ...linkedSettings.discord }],
    msteamsv2_configs: [{ webhook_url: teams, ...linkedSettings.teams }],
  });
  assert.equal(read('torchring.tmpl'), linkedTemplates);
  const config = await load();
  assert.deepEqual(config.notYetEffective, []);
  assert.ok(config.ruleGroups.some(({ name }) => name === 'mine'));
});

test('a file in rules/*.yaml that is no rule file is named, and does not stop the start', async (context) => {
  const { start, read, at, edit, load } = directory(context);
  const rules = (name: string, expr: string) =>
    `groups: [{name: ${name}, rules: [{alert: A, expr: '${expr}'}]}]`;
  const skipped = (flags = {}) =>
    start(flags).notes.map((note) => /(\w+\.yaml) is not loaded/.exec(note)?.[1]);
  const isLoaded = async (group: string) => (await load()).ruleGroups.some(({ name }) => name === group);
  start();
  writeFileSync(at('rules/kustomization.yaml'), 'kind: Kustomization\nresources: [apps.yml]\n');
  assert.match(start().notes.join(), /kustomization.yaml is not loaded: it has no "groups"/);
  assert.ok(await isLoaded('apps'));

  // 0.7.0 loaded none of these.
  writeFileSync(
    at('prometheus.yml'),
    read('prometheus.yml').replace(/^rule_files.*/m, 'rule_files: [rules/*.yml]'),
  );
  writeFileSync(at('rules/draft.yaml'), rules('draft', 'up =='));
  writeFileSync(at('rules/mine.yaml'), rules('mine', 'up'));
  assert.deepEqual(skipped({ scrape: [{ job: 'app', url: new URL('http://localhost:8080') }] }), [
    'draft.yaml',
    'kustomization.yaml',
  ]);
  assert.ok(await isLoaded('mine'));

  edit('rules/mine.yaml', "'up'", "'up =='");
  assert.deepEqual(skipped(), ['draft.yaml', 'kustomization.yaml']);
  await assert.rejects(load(), /mine.yaml/);

  for (const name of ['draft', 'kustomization', 'mine']) rmSync(at(`rules/${name}.yaml`));
  assert.deepEqual(skipped(), []);
  assert.match(read('prometheus.yml'), /^rule_files: \[rules\/\*.yml, rules\/\*.yaml\]$/m);
});

test('--heartbeat adds the rule and its route once, and a new URL replaces the old', async (context) => {
  const { start, read, load } = directory(context);
  for (const flags of [{}, { heartbeat: 'http://old' }, { heartbeat: 'http://new' }, {}]) start(flags);
  assert.deepEqual(parse(read('alertmanager.yml')).receivers.slice(1), [
    { name: 'torchring-heartbeat', webhook_configs: [{ url: 'http://new', send_resolved: false }] },
  ]);
  const { ruleGroups, alertmanager, notYetEffective } = await load();
  assert.deepEqual(notYetEffective, []);
  const rule = ruleGroups.flatMap(({ rules }) => rules).find(({ alert }) => alert === 'Watchdog');
  const routes = new RouteNode(alertmanager?.route ?? assert.fail()).match(
    Labels.fromRecord(rule?.labels ?? {}),
  );
  assert.deepEqual(
    routes.map(({ options }) => options.receiver),
    ['torchring-heartbeat'],
  );
});
