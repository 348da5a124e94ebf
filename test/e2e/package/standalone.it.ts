/** Builds the archive and the .deb, and uses them in Debian containers that have no Node.js. Every server is on this machine's loopback. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { hashSync } from 'bcryptjs';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import manifest from '../../../package.json' with { type: 'json' };
import { freePortRange, freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { serve, XmlBucket } from '../bucket/clouds.ts';
import { PodApi } from '../discovery/pod_api.ts';
import { serveProvider } from '../discovery/provider.ts';

const root = join(import.meta.dirname, '../../..');
const packages = join(root, 'dist/packages');
const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
const name = `torchring-${manifest.version}-linux-${architecture}`;
const deb = `/packages/torchring_${manifest.version}_${architecture}.deb`;

async function run(command: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(command, words, { cwd: root, timeout: 400_000 })).stdout;
}

interface Machine {
  /** Runs a script as root, and rejects if a command fails. */
  sh(script: string): Promise<string>;
  /** Writes a file that the container has in /files, and returns its path there. */
  file(name: string, content: string | object): string;
  /** Runs `check` while the command runs, and then expects a clean stop. */
  whileRunning(user: string, command: string, check: () => Promise<void>): Promise<void>;
}

async function bareDebian(context: TestContext): Promise<Machine> {
  const directory = testDirectory(context);
  chmodSync(directory, 0o755);
  const options = ['--rm', '--detach', '--init', '--network=host', '--env=AWS_EC2_METADATA_DISABLED=true'];
  const mounts = [`--volume=${packages}:/packages:ro`, `--volume=${directory}:/files:ro`];
  const id = (
    await run('docker', 'run', ...options, ...mounts, 'debian:bookworm-slim', 'sleep', '900')
  ).trim();
  context.after(() => run('docker', 'rm', '--force', id));
  const as = (user: string, script: string): Promise<string> =>
    run('docker', 'exec', `--user=${user}`, id, 'sh', '-ec', script);
  const sh = (script: string): Promise<string> => as('root', script);
  assert.equal(await sh('command -v node npm || true; cd /packages; sha256sum --quiet -c SHA256SUMS'), '');
  return {
    sh,
    file(file, content) {
      writeFileSync(join(directory, file), typeof content === 'string' ? content : JSON.stringify(content));
      chmodSync(join(directory, file), 0o644);
      return `/files/${file}`;
    },
    async whileRunning(user, command, check) {
      await sh('rm -f /tmp/pid /tmp/log');
      const running = as(user, `exec >/tmp/log 2>&1; echo $$ >/tmp/pid; ${command}`);
      try {
        await Promise.race([check(), running.then(() => assert.fail('the program has exited'))]);
        await sh('kill $(cat /tmp/pid)');
        await running;
      } catch (cause) {
        throw new Error(`${command} failed; its log:\n${await sh('tail -n 40 /tmp/log')}`, { cause });
      }
    },
  };
}

async function identityProvider(context: TestContext): Promise<{ issuer: string; token: string }> {
  const { privateKey, publicKey } = await generateKeyPair('ES256');
  const keys = [await exportJWK(publicKey)];
  const issuer: string = await serveProvider(context, ({ path }) =>
    path === '/keys'
      ? { keys }
      : {
          issuer,
          jwks_uri: `${issuer}/keys`,
          authorization_endpoint: `${issuer}/auth`,
          token_endpoint: `${issuer}/token`,
        },
  );
  const token = await new SignJWT({ groups: ['sre'], iss: issuer, sub: 'kim', aud: 'torchring' })
    .setProtectedHeader({ alg: 'ES256' })
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(privateKey);
  return { issuer, token };
}

/**
 * Starts the servers and writes the files that make a node load its libraries for S3, Kubernetes, passwords,
 * single sign-on, remote write and tracing.
 */
async function surroundings(context: TestContext, machine: Machine) {
  const [port = 0, alertmanagerPort, clusterPort] = await freePorts(3);
  const bucket = new XmlBucket();
  const pods = new PodApi();
  pods.put('self', port);
  const received = new Set<string>();
  const receiver = await serve(context, ({ url = '' }) => (received.add(url) ? [200] : [500]));
  const { issuer, token } = await identityProvider(context);
  const kubeconfig = machine.file('kubeconfig', {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
    clusters: [{ name: 'c', cluster: { server: await serveProvider(context, pods.handle) } }],
    users: [{ name: 'u', user: { token: 't' } }],
  });
  const config = machine.file('prometheus.yml', {
    global: { scrape_interval: '1s' },
    scrape_configs: [
      {
        job_name: 'pods',
        authorization: { credentials: token },
        kubernetes_sd_configs: [{ role: 'pod', kubeconfig_file: kubeconfig }],
      },
    ],
    remote_write: [{ url: `${receiver}/write` }],
    tracing: { client_type: 'http', endpoint: new URL(receiver).host, insecure: true, sampling_fraction: 1 },
  });
  const oidc = { issuer, client_id: 'torchring', groups: [{ name: 'sre', role: 'admin' }] };
  const access = {
    users: [{ name: 'pat', role: 'admin' }],
    oidc: { ...oidc, client_secret_file: machine.file('secret', 's') },
  };
  const variables = {
    TORCHRING_WEB_LISTEN_ADDRESS: `127.0.0.1:${port}`,
    TORCHRING_ALERTMANAGER_LISTEN_ADDRESS: `127.0.0.1:${alertmanagerPort}`,
    TORCHRING_CLUSTER_LISTEN_ADDRESS: `127.0.0.1:${clusterPort}`,
    TORCHRING_WEB_ENABLE_ADMIN_API: true,
    TORCHRING_WEB_ACCESS_FILE: machine.file('access.yml', access),
    TORCHRING_WEB_CONFIG_FILE: machine.file('web.yml', { basic_auth_users: { pat: hashSync('sesame', 4) } }),
    TORCHRING_STORAGE_BUCKET_URL: 's3://torchring/old',
    AWS_ENDPOINT_URL: await serve(context, bucket.handle),
    AWS_REGION: 'eu-west-1',
    // The SDK loads the reader of this file lazily too.
    AWS_SHARED_CREDENTIALS_FILE: machine.file(
      'aws',
      '[default]\naws_access_key_id=a\naws_secret_access_key=b\n',
    ),
  };
  const lines = Object.entries(variables).map((entry) => `${entry.join('=')}\n`);
  const environment = machine.file('environment', lines.join(''));
  const url = `http://127.0.0.1:${port}`;

  async function query(expr: string): Promise<string> {
    const body = new URLSearchParams({ user: 'pat', secret: 'sesame' });
    const login = await fetch(`${url}/api/v1/access/login`, { method: 'POST', body });
    const headers = { cookie: login.headers.get('set-cookie')?.split(';')[0] ?? '' };
    return (await fetch(`${url}/api/v1/query?query=${encodeURIComponent(expr)}`, { headers })).text();
  }

  async function check(program: string): Promise<void> {
    await until('the pod is scraped', async () => /,"1"\]/.test(await query('up{job=~"p[a-o]+(d|x)s"}')));
    assert.equal((await fetch(`${url}/api/v1/labels`)).status, 401);
    const redirect = await fetch(`${url}/api/v1/access/oidc/login`, { redirect: 'manual' });
    assert.ok(redirect.headers.get('location')?.startsWith(`${issuer}/auth?`));
    await until('the claim of the bucket', () => bucket.objects.has('old/cluster.json'));
    await until('samples and traces', () => received.has('/write') && received.has('/v1/traces'));
    const backup = `${program} backup s3://torchring/backups --url=pat:sesame@127.0.0.1:${port}`;
    assert.match(
      await machine.sh(`set -a; . ${environment}; ${backup}`),
      /^Created backup .*: [1-9][\d,]* samples/,
    );
  }
  return { config, environment, query, check };
}

before(() => run('npm', 'run', 'dist'));

test('the archive runs a node and a local cluster, as any user', async (context) => {
  assert.ok(statSync(join(packages, `${name}.tar.gz`)).size <= 60e6);
  const machine = await bareDebian(context);
  await machine.sh(`tar -xzf /packages/${name}.tar.gz -C /opt; mv /opt/${name} '/opt/a b'`);
  const program = "'/opt/a b/torchring'";
  assert.match(await machine.sh("cd '/opt/a b'; ./torchring check config prometheus.yml"), /SUCCESS/);
  await assert.rejects(machine.sh(`cp ${program} /tmp/copy; /tmp/copy`), /link to it instead/);
  const licenses = await machine.sh("grep '^##' '/opt/a b/THIRD_PARTY_LICENSES.md'");
  for (const one of [
    `node-linux-${process.arch}`,
    '@aws-sdk/client-s3',
    'classic-level',
    'libatomic',
    're2js',
    'snappy',
    'react',
  ])
    assert.ok(licenses.includes(`## ${one} - `), one);
  assert.ok(architecture !== 'amd64' || licenses.includes('### folly'));

  const { config, environment, check } = await surroundings(context, machine);
  // RocksDB has no binary for Linux on arm64.
  const engine = architecture === 'amd64' ? 'rocksdb' : 'level';
  const node = `cd /tmp; set -a; . ${environment}; exec ${program} --config.file=${config} --storage.engine=${engine}`;
  await machine.whileRunning('nobody', node, () => check(program));

  const port = await freePortRange();
  const local = `exec ${program} local --nodes=1 --base-port=${port} --data=/tmp/local`;
  await machine.whileRunning('nobody', local, async () => {
    await until('the start', () => machine.sh('grep "Torchring is up.* 2 of 2 targets" /tmp/log'));
    const get = async (path: string): Promise<string> =>
      (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    assert.match(await get('/query'), /<script/);
    assert.match(await get('/api/v1/dashboards'), /"uid":"torchring-machine"/);
  });
});

test('the .deb keeps configuration and data through an upgrade and a removal', async (context) => {
  const machine = await bareDebian(context);
  // A container has no systemd. This records what the package tells it to do.
  const systemctl = machine.file('systemctl', '#!/bin/sh\necho "$@" >>/systemctl.log\n');
  await machine.sh(
    `install ${systemctl} /usr/bin; mkdir -p /run/systemd/system; rm -f /usr/sbin/policy-rc.d`,
  );
  const asked = (): Promise<string> =>
    machine.sh('grep -Ev "^show |daemon-reload" /systemctl.log || true; : >/systemctl.log');
  assert.match(await machine.sh(`dpkg -i ${deb}`), /systemctl enable --now torchring/);
  assert.equal(await asked(), '');
  assert.match(await machine.sh('torchring check config /etc/torchring/prometheus.yml'), /SUCCESS/);

  const { config, environment, query, check } = await surroundings(context, machine);
  await machine.sh(
    `cat ${config} >/etc/torchring/prometheus.yml; cat ${environment} >/etc/torchring/environment`,
  );
  const unit = await machine.sh('cat /usr/lib/systemd/system/torchring.service');
  assert.equal(unit, readFileSync(join(root, 'deploy/systemd/torchring.service'), 'utf8'));
  await machine.sh(
    'ls /usr/lib/systemd/system/torchring-backup.service /usr/lib/systemd/system/torchring-backup.timer',
  );
  const setting = (key: string): string => new RegExp(`^${key}=(.*)`, 'm').exec(unit)?.[1] ?? '';
  const defaults = unit.match(/(?<=^Environment=)TORCHRING_.*/gm)?.join(' ');
  const service = `set -a; ${defaults}; . ${environment}; exec ${setting('ExecStart')}`;
  await machine.whileRunning(setting('User'), service, () => check('torchring'));
  const earlier = `up @ ${Date.now() / 1000}`;
  const assertKept = async (): Promise<void> => {
    await machine.sh(
      `cmp ${config} /etc/torchring/prometheus.yml; cmp ${environment} /etc/torchring/environment`,
    );
    await machine.whileRunning(setting('User'), service, async () => {
      await until('the earlier samples', async () => (await query(earlier)).includes('"job":"pods"'));
    });
  };

  await machine.sh(`dpkg-deb -R ${deb} /next; sed -i 's/^Version: .*/&+1/' /next/DEBIAN/control`);
  await machine.sh('dpkg-deb -Znone -b /next /next.deb; dpkg -i /next.deb');
  assert.match(await asked(), /^.*try-restart torchring.service\n$/);
  await assertKept();

  await machine.sh('dpkg -r torchring; test ! -e /usr/lib/torchring; test ! -L /usr/bin/torchring');
  assert.match(await asked(), /^.*stop torchring-backup.timer torchring-backup.service torchring.service\n$/);
  await machine.sh('dpkg -i /next.deb');
  await assertKept();
  await machine.sh('dpkg -P torchring; test ! -e /etc/torchring; test -s /var/lib/torchring/node.json');
});
