import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedNodeFlags } from '../node/index.ts';
import { FlagError, type GivenFlags, resolveNodeFlags } from '../node/index.ts';
import { routePrefix } from '../server/web/index.ts';
import { type Commands, runCli } from './cli.ts';
import { register as registerCheck } from './commands/check/command.ts';
import { register as registerLocal } from './commands/local/command.ts';
import type { LocalOptions } from './commands/local/layout.ts';
import { register as registerNode } from './commands/node/command.ts';

interface Run {
  readonly exitCode: number;
  readonly out: string;
  readonly error: string;
  readonly given: GivenFlags | undefined;
  readonly local: LocalOptions | undefined;
  readonly checked: string;
  readonly versions: number;
}

async function run(...words: readonly string[]): Promise<Run> {
  let out = '';
  let error = '';
  let given: GivenFlags | undefined;
  let local: LocalOptions | undefined;
  let checked = '';
  const commands: Commands = {
    node: async () => ({
      register: (program, cli) =>
        registerNode(program, cli, async (flags) => {
          given = flags;
          return 0;
        }),
    }),
    local: async () => ({
      register: (program, cli) =>
        registerLocal(program, cli, async (options) => {
          local = options;
          return 0;
        }),
    }),
    check: async () => ({
      register: (program, cli) =>
        registerCheck(program, cli, async (kind, files, options) => {
          checked = JSON.stringify([kind, files, options]);
          return 1;
        }),
    }),
  };
  const output = {
    out: (text: string) => {
      out += text;
    },
    error: (text: string) => {
      error += text;
    },
  };
  const exitCode = await runCli(words, { ...output, commands });
  const versions = out.match(/^torchring \d/gm)?.length ?? 0;
  return { exitCode, out, error, given, local, checked, versions };
}

async function flags(
  words: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  isReadable: (path: string) => boolean = () => true,
): Promise<ParsedNodeFlags> {
  const { given, error } = await run('node', ...words);
  assert.ok(given !== undefined, error);
  return resolveNodeFlags(given, environment, isReadable);
}

test("defaults are Prometheus' own", async () => {
  const parsed = await flags([]);
  assert.equal(parsed.configFile, 'prometheus.yml');
  assert.deepEqual(parsed.webListenAddresses, ['0.0.0.0:9090']);
  assert.equal(parsed.retentionTimeMs, 0);
  assert.equal(parsed.queryLookbackDeltaMs, 300_000);
  assert.equal(parsed.clusterShards, 32);
  assert.equal(parsed.flagTexts['storage.tsdb.retention.time'], '0s');
});

test('flags are parsed with the syntax that Go programs accept', async () => {
  const parsed = await flags([
    '-config.file=a.yml',
    '--storage.tsdb.path',
    '/d',
    '--web.listen-address=:1',
    '--web.listen-address=[::1]:2',
    '--web.enable-lifecycle',
    '--web.enable-admin-api=false',
    '--enable-feature=a,b',
    '--enable-feature=c',
  ]);
  assert.equal(parsed.configFile, 'a.yml');
  assert.equal(parsed.storagePath, '/d');
  assert.deepEqual(parsed.webListenAddresses, [':1', '[::1]:2']);
  assert.equal(parsed.webEnableLifecycle, true);
  assert.equal(parsed.webEnableAdminApi, false);
  assert.deepEqual(parsed.enableFeatures, ['a', 'b', 'c']);
  assert.equal((await flags(['--no-web.enable-lifecycle'])).webEnableLifecycle, false);
});

test('the environment stands in for flags, the command line wins', async () => {
  const environment = {
    TORCHRING_CLUSTER_JOIN: 'a:1, b',
    TORCHRING_WEB_ENABLE_LIFECYCLE: 'true',
    TORCHRING_CLUSTER_EXPECT: '3',
  };
  const parsed = await flags(['--cluster.expect=5'], environment);
  assert.deepEqual(parsed.clusterJoin, ['a:1', 'b']);
  assert.equal(parsed.webEnableLifecycle, true);
  assert.equal(parsed.clusterExpect, 5);
});

test('a bad value names its flag or variable', async () => {
  await assert.rejects(flags(['--query.timeout=abc']), (error: unknown) => {
    assert.ok(error instanceof FlagError);
    return /^--query\.timeout: bad value "abc": /.test(error.message);
  });
  await assert.rejects(flags(['--web.listen-address=nope']), /host:port/);
  await assert.rejects(flags(['--log.level=loud']), /must be one of/);
  await assert.rejects(flags([], { TORCHRING_WORKERS: 'x' }), /TORCHRING_WORKERS: bad value/);
});

test('--version works with or without the node command, and the external URL may be a path', async () => {
  for (const words of [['--version'], ['node', '--config.file=x', '--version']]) {
    const { exitCode, given, versions } = await run(...words);
    assert.deepEqual([exitCode, given, versions], [0, undefined, 1]);
  }
  const { webExternalUrl } = await flags(['--web.external-url=/prometheus/']);
  assert.equal(routePrefix('', webExternalUrl), '/prometheus');
  await assert.rejects(flags(['--web.external-url=prometheus']), /must be an http or https URL, or a path/);
});

test('a missing file is named', async () => {
  await assert.rejects(
    flags(['--config.file=/none'], {}, () => false),
    /--config\.file: cannot read \/none/,
  );
});

test('TLS between nodes needs all of its files', async () => {
  const files = ['cert', 'key', 'ca'].map((what) => `--cluster.tls-${what}-file=x`);
  for (const file of files) {
    await assert.rejects(flags(files.filter((other) => other !== file)), /must be set together/);
    await assert.rejects(flags([file]), /must be set together/);
  }
  assert.equal((await flags(files)).clusterTlsKeyFile, 'x');
});

test("--kubernetes.pod names the node and the cluster, and Prometheus' flags are then no problem", async () => {
  const environment = { TORCHRING_KUBERNETES_POD: 'prometheus-main-2' };
  const parsed = await flags(['--storage.tsdb.wal-compression'], environment);
  assert.deepEqual(
    [parsed.nodeId, parsed.clusterName, parsed.kubernetesStatefulSet, parsed.flagTexts['cluster.name']],
    ['prometheus-main-2', 'prometheus-main', 'prometheus-main', 'prometheus-main'],
  );
  assert.deepEqual([parsed.notYetEffective.length, parsed.ignoredInPod.length], [0, 1]);
  await assert.rejects(
    flags(['--cluster.expect=2'], environment),
    /--cluster.expect cannot be used with --kubernetes.pod/,
  );
  await assert.rejects(flags(['--kubernetes.pod=web']), /a StatefulSet's pod/);
});

test('flags that do nothing yet are listed', async () => {
  const quiet = await flags([]);
  assert.deepEqual(quiet.notYetEffective, []);
  const loud = await flags(['--storage.tsdb.retention.size=1GB', '--web.console.libraries=/x']);
  assert.equal(loud.retentionSizeBytes, 1 << 30);
  assert.match(loud.notYetEffective.join('\n'), /--web\.console\.libraries: /);
});

test('a command line that makes no sense is one line on stderr and exit code 2', async () => {
  for (const words of [
    ['node', '--foo'],
    ['nod'],
    ['node', 'extra'],
    ['check', 'config'],
    ['local', '--nodes=0'],
  ]) {
    const { exitCode, error } = await run(...words);
    assert.equal(exitCode, 2, words.join(' '));
    assert.match(error, /^torchring: [^\n]+\n$/, words.join(' '));
  }
  assert.match((await run('node', '--config.fil=x')).error, /Did you mean --config\.file\?/);
  assert.match(
    (await run('node', '--web.listen-adress=:9090')).error,
    /Did you mean --web\.listen-address\?/,
  );
  assert.match((await run('local', '--base-prot=19090')).error, /Did you mean --base-port\?/);
});

test('help is grouped and exits with 0', async () => {
  const { exitCode, out } = await run('node', '--help');
  assert.equal(exitCode, 0);
  assert.match(out, /\nStorage:\n {2}--storage\.tsdb\.path <path> /);
  assert.match(out, /^One machine:.*Three machines.*--cluster.join.*Usage:/s);
  assert.doesNotMatch(out, /console/);
});

test('local and check get their arguments', async () => {
  const { local } = await run(
    'local',
    '--nodes',
    '5',
    '--base-port=7000',
    '--data',
    '/d',
    '--',
    '--workers=1',
  );
  assert.deepEqual(local, {
    nodes: 5,
    basePort: 7000,
    dataPath: '/d',
    configFile: undefined,
    alertmanagerConfigFile: undefined,
    extraArguments: ['--workers=1'],
  });
  const { checked, exitCode } = await run('check', 'rules', 'a.yml', 'b.yml', '--syntax-only');
  assert.equal(
    checked,
    '["rules",["a.yml","b.yml"],{"syntaxOnly":true,"compatibility":"latest","enabledFeatures":[]}]',
  );
  assert.equal(exitCode, 1);
});

test('the newer flags of Prometheus work, or are listed as having no effect', async () => {
  const names = [
    'auto-gomemlimit.refresh-interval',
    'query.convert-classic-histograms-from',
    'storage.tsdb.block-reload-interval',
    'storage.tsdb.delay-compact-file.path',
    'web.metadata.default-time-range',
    'web.search.max-limit',
  ];
  const parsed = await flags(['--config.auto-reload', ...names.map((name) => `--${name}=1`)]);
  assert.equal(parsed.configAutoReload, true);
  assert.deepEqual(
    parsed.notYetEffective.map((text) => /^--(.*):/.exec(text)?.[1]),
    names,
  );
});

test('local passes the flags of a node on, with or without --', async () => {
  const words =
    '--web.enable-admin-api --nodes=2 --workers 1 --web.enable-lifecycle=false -- --log.level=debug';
  const { local } = await run('local', ...words.split(' '));
  assert.equal(local?.nodes, 2);
  assert.equal(
    local?.extraArguments.join(' '),
    '--web.enable-admin-api --workers=1 --no-web.enable-lifecycle --log.level=debug',
  );
});

test('local refuses a directory, address or ID that its nodes would share', async () => {
  for (const [words, advice] of [
    ['--storage.tsdb.path=dir', /cannot share --storage.tsdb.path=dir; use --data/],
    ['-- --storage.agent.path dir', /use --data/],
    ['--web.listen-address=:9090', /use --base-port/],
    ['--node.id=a', /named node-1/],
  ] as const) {
    const { exitCode, error, local } = await run('local', ...words.split(' '));
    assert.deepEqual([exitCode, local], [2, undefined]);
    assert.match(error, advice);
  }
  assert.ok((await run('local', '--nodes=1', '--storage.tsdb.path=dir')).local);
  assert.ok((await run('local', '--alertmanager.listen-address=')).local);
});
