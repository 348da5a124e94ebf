/** What the chart and the systemd unit make of an operator's settings. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { parse } from 'yaml';
import { resolveNodeFlags } from '../../../src/node/index.ts';
import { workersWanted } from '../../../src/node/worker/worker_settings.ts';
import { servicesUp, skipWithoutServices } from '../../compatibility/peers/services.ts';

const root = new URL('../../../', import.meta.url);

function flagsOf(line: string, environment: NodeJS.ProcessEnv = {}) {
  const given = Array.from(
    line.matchAll(/--(\S+?)=(\S*)/g),
    ([, name = '', value = '']): [string, string[]] => [name, [value]],
  );
  return resolveNodeFlags(new Map(given), environment, () => true);
}

function rendered(template: string, option: string) {
  const run = (program: string, words: string) =>
    execFileSync(program, words.split(' '), { cwd: root, encoding: 'utf8', stdio: 'pipe' });
  const helm = `${run(servicesUp, 'install kubernetes').trim().split('\n').at(-1)}/helm`;
  return parse(
    run(
      helm,
      `template deploy/helm/torchring -s templates/${template}.yaml --set=image.repository=t ${option}`,
    ),
  ).spec;
}

test('the chart has ports for any number of workers', { skip: skipWithoutServices }, () => {
  for (const workers of [12, 64]) {
    const { args } = rendered('statefulset', `--set=extraArgs={--workers=${workers}}`).template.spec
      .containers[0];
    assert.equal(
      workersWanted(flagsOf(args.filter((one: string) => one.includes('worker')).join(' '))),
      workers,
    );
  }
});

test('the chart lets teams store receivers and dashboards only if its values say so', {
  skip: skipWithoutServices,
}, () => {
  const args = (values: string): string[] =>
    rendered('statefulset', `--set=${values}`).template.spec.containers[0].args.filter((one: string) =>
      /teams|dashboards-api/.test(one),
    );
  // `helm upgrade --reuse-values` from an earlier chart has no defaults for these.
  assert.deepEqual(args('alertmanager.teams=null,dashboardsApi=null'), []);
  assert.deepEqual(args('alertmanager.teams.enabled=true,alertmanager.teams.continue=null'), [
    '--alertmanager.teams.enable',
  ]);
  assert.deepEqual(args('dashboardsApi.enabled=true'), ['--web.enable-dashboards-api']);
  assert.deepEqual(
    args('alertmanager.teams.allowedHosts={*.test,[::1]:25},alertmanager.teams.continue=false'),
    [
      '--alertmanager.teams.allowed-host=*.test',
      '--alertmanager.teams.allowed-host=[::1]:25',
      '--alertmanager.teams.continue=false',
    ],
  );
});

test('a node warns when it has too few ports for its workers', () => {
  const warnings = (workers: number) =>
    flagsOf(`--workers=${workers} --cluster.worker-ports=7947-7954`).notYetEffective.join();
  assert.match(warnings(12), /--workers=12: --cluster.worker-ports=7947-7954 allows only 8/);
  assert.equal(warnings(8), '');
});

test('unready pods may be evicted, where Kubernetes can tell them apart', {
  skip: skipWithoutServices,
}, () => {
  const policy = (version: string) =>
    rendered('disruption_budget', `--kube-version=${version}`).unhealthyPodEvictionPolicy;
  assert.deepEqual([policy('1.25.0'), policy('1.27.3-gke.1')], [undefined, 'AlwaysAllow']);
});

test("the unit's paths yield to the environment file, and its limits to systemd's and the flush deadline", () => {
  const unit = readFileSync(new URL('deploy/systemd/torchring.service', root), 'utf8');
  const setting = (key: string): string => unit.match(new RegExp(`(?<=^${key}=).*`, 'gm'))?.join('\n') ?? '';
  const started = (file: NodeJS.ProcessEnv) =>
    flagsOf(setting('ExecStart'), { ...parseEnv(setting('Environment')), ...file });
  assert.partialDeepStrictEqual(started({}), {
    storagePath: '/var/lib/torchring',
    configFile: '/etc/torchring/prometheus.yml',
  });
  assert.equal(started({ TORCHRING_AGENT: 'true' }).storagePath, '/var/lib/torchring');
  assert.partialDeepStrictEqual(
    started({ TORCHRING_STORAGE_TSDB_PATH: '/mnt/disk', TORCHRING_CONFIG_FILE: '/etc/other.yml' }),
    { storagePath: '/mnt/disk', configFile: '/etc/other.yml' },
  );
  assert.equal(setting('LimitNOFILE'), '');
  assert.equal(setting('RestartForceExitStatus'), 'SIGHUP');
  assert.match(setting('ExecReload'), /^\/bin\/sh -c 'kill -HUP /);
  assert.ok(Number(setting('TimeoutStopSec')) * 1000 >= started({}).remoteFlushDeadlineMs + 60_000);
});
