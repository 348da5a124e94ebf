import assert from 'node:assert/strict';
import { basename } from 'node:path';
import test from 'node:test';
import { type ConfigSummary, differences } from './config_summary.ts';
import { loadConfig } from './load_config.ts';

function load(directory: string, jobs: string, groups = '{name: a}') {
  const files: Record<string, string> = {
    'p.yml': `{rule_files: ['${directory}/r.yml'], scrape_configs: [${jobs}]}`,
    'r.yml': `groups: [${groups}]`,
    'a.yml':
      '{route: {receiver: r}, receivers: [{name: r, webhook_configs: [{url_file: url}]}], templates: [t.tmpl]}',
  };
  return loadConfig(
    { prometheus: `${directory}/p.yml`, alertmanager: `${directory}/a.yml` },
    { readText: async (path) => files[basename(path)] ?? '', glob: async (path) => [path] },
  );
}

test('the same files at another path have the same hash', async () => {
  const jobs =
    '{job_name: j, file_sd_configs: [{files: [t.json]}], authorization: {credentials_file: token}}';
  const hashes = await Promise.all(
    ['/etc/a', '/srv/b c', 'relative', '.'].map(async (path) => (await load(path, jobs)).hash),
  );
  assert.equal(new Set(hashes).size, 1);
});

test('differences name the jobs and groups, the nodes, and what is not running', async () => {
  const one = await load('/a', '{job_name: same}, {job_name: edited}');
  const two = await load(
    '/a',
    '{job_name: same}, {job_name: edited, scheme: https}, {job_name: new}',
    '{name: a}, {name: b}, {name: c}',
  );
  const summaries = new Map([
    ['n1', one.summary],
    ['n2', two.summary],
  ]);
  assert.deepEqual(differences(summaries, (id) => (id === ';b' ? 'n1' : 'n2')).sort(), [
    'rule groups [b] are missing on n1 and are not running',
    'rule groups [c] are missing on n1 and stop if they move there',
    'scrape jobs [edited] differ between n1 and n2',
    'scrape jobs [new] are missing on n1, so their targets placed there are not scraped',
  ]);
});

test('jobs from scrape_config_files are compared by their settings', async () => {
  const loadWith = (directory: string, scheme: string) => {
    const readText = async (path: string): Promise<string> =>
      basename(path) === 'p.yml'
        ? '{scrape_config_files: [jobs.yml], scrape_configs: [{job_name: main}]}'
        : `scrape_configs: [{job_name: extra, scheme: ${scheme}}]`;
    const paths = { prometheus: `${directory}/p.yml`, alertmanager: '' };
    return loadConfig(paths, { readText, glob: async (path) => [path] });
  };
  const { summary: own } = await loadWith('/a', 'http');
  const against = (other: ConfigSummary) => differences(new Map(Object.entries({ own, other })), () => 'own');
  assert.deepEqual(against((await loadWith('/b', 'http')).summary), []);
  assert.deepEqual(against((await loadWith('/a', 'https')).summary), [
    'scrape jobs [extra] differ between other and own',
  ]);
});

test('access files that differ only in a team have different hashes', async () => {
  const hashWith = async (selector: string): Promise<string> => {
    const access = `{anonymous: viewer, teams: [{name: shop, selectors: [${selector}]}]}`;
    const files = {
      readText: async (path: string) => (path === 'access.yml' ? access : ''),
      glob: async () => [],
    };
    return (await loadConfig({ prometheus: 'p.yml', alertmanager: '', access: 'access.yml' }, files)).hash;
  };
  assert.notEqual(await hashWith('orders'), await hashWith('carts'));
});
