import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { type PrometheusConfig, parsePrometheusConfig } from './config.ts';
import { statusYaml } from './status_yaml.ts';

const file = '/etc/p/p.yml';
const load = (text: string): PrometheusConfig =>
  parsePrometheusConfig(text, { file, directory: '/etc/p', environment: { REGION: 'north', ID: '007' } });
const printed = (config: PrometheusConfig): string => statusYaml(config, file, config.storage.retention);

test('jobs show the intervals that they inherit, which OpenCost and Kiali read', () => {
  const text =
    'global: {scrape_interval: 90s}\nscrape_configs: [{job_name: a}, {job_name: b, scrape_interval: 5s}]';
  const { global, scrape_configs: jobs } = parse(printed(load(text)));
  assert.deepEqual(
    [global, ...jobs].map((one) => `${one.scrape_interval} ${one.scrape_timeout}`),
    ['1m30s 10s', '1m30s 10s', '5s 5s'],
  );
  assert.equal(parse(printed(load(''))).global.evaluation_interval, '1m');
});

test('external labels have their variables expanded', () => {
  const text = printed(load(`global: {external_labels: {region: "\${REGION}", id: $ID}}\nrule_files: [$ID]`));
  assert.deepEqual(parse(text).global.external_labels, { region: 'north', id: '007' });
  assert.deepEqual(parse(text).rule_files, ['/etc/p/$ID']);
});

test('the retention in force is shown', () => {
  const text = statusYaml(load(''), file, { timeMs: 86_400_000, sizeBytes: 1536, percentage: 0 });
  assert.deepEqual(parse(text).storage.tsdb.retention, { time: '1d', size: '1KiB512B' });
});

test('secrets stay hidden', () => {
  const text = printed(
    load(`scrape_configs: [{job_name: a, bearer_token: hunter2, proxy_url: 'http://me:hunter2@b'}]
remote_write: [{url: 'http://me:hunter2@a', oauth2: {client_id: a, token_url: b, client_secret: hunter2}}]`),
  );
  assert.doesNotMatch(text, /hunter2/);
  assert.deepEqual(parse(text).scrape_configs[0].authorization, { type: 'Bearer', credentials: '<secret>' });
});

test("each of Prometheus' test files means the same after it is printed", (context) => {
  const folder = (process.env['TORCHRING_CONFIG_CASES_DIR']?.split(delimiter) ?? [])
    .flatMap((one) => [join(one, 'prometheus'), join(one, 'config/testdata')])
    .find((one) => existsSync(join(one, 'external_labels.good.yml')));
  if (folder === undefined)
    return context.skip('third-party cases: set TORCHRING_CONFIG_CASES_DIR to a checkout of Prometheus');
  const meaning = ({ shownYaml: _, jobPlaces: __, global, ...rest }: PrometheusConfig): object => ({
    ...rest,
    global: { ...global, externalLabels: Object.keys(global.externalLabels) },
  });
  // Scaleway's key has to be a UUID.
  const reload = (text: string): PrometheusConfig =>
    load(text.replaceAll('<secret>', '11111111-1111-1111-1111-111111111111'));
  const names = readdirSync(folder).filter((name) => name.endsWith('.good.yml'));
  assert.ok(names.length > 10);
  for (const name of names) {
    const config = reload(load(readFileSync(join(folder, name), 'utf8')).shownYaml);
    assert.deepEqual(meaning(reload(printed(config))), meaning(config), name);
  }
});
