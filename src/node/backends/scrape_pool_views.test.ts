import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../lib/model/index.ts';
import { loadPrometheusConfig } from '../config/config.ts';
import { relabelSteps, scrapePoolYaml } from './scrape_pool_views.ts';

const jobs = `scrape_configs:
  - &base
    job_name: first
    basic_auth: {username: 1.10, password: hunter2}
    relabel_configs:
      - {source_labels: [a], target_label: b}
      - {source_labels: [b], regex: x, action: drop}
      - {target_label: c, replacement: ''}
  - <<: *base
    job_name: second
`;
const config = await loadPrometheusConfig('main.yml', {
  readText: async (path) => (path === 'main.yml' ? 'scrape_config_files: [jobs.yml]' : jobs),
  glob: async () => ['jobs.yml'],
});

test('each step has the labels after its rule, until the target is dropped', () => {
  const steps = relabelSteps(config, 'first', Labels.fromRecord({ a: 'x' }));
  assert.deepEqual(
    steps.map(({ output, keep }) => `${keep} ${JSON.stringify(output)}`),
    ['true {"a":"x","b":"x"}', 'false {}', 'false {}'],
  );
  assert.deepEqual(steps[1]?.rule, {
    source_labels: ['b'],
    separator: ';',
    regex: 'x',
    replacement: '$1',
    action: 'drop',
  });
});

test('a job from scrape_config_files is shown with merged fields and without secrets', () => {
  const yaml = scrapePoolYaml(config, 'second');
  assert.match(yaml, /^job_name: second$/m);
  assert.match(yaml, /^scrape_interval: 1m$/m);
  assert.match(yaml, /^basic_auth:\n {2}username: "1\.10"\n {2}password: <secret>$/m);
  assert.match(yaml, /replacement: ""/);
});

test('an unknown pool is named in the error', () => {
  assert.throws(() => scrapePoolYaml(config, 'third'), { code: 'bad_data', message: /"third" not found/ });
});
