import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FlagError, resolveNodeFlags } from './flag_values.ts';
import { unknownVariables } from './variables.ts';

test('an unknown variable stops the start, and the error names the nearest but not the value', () => {
  for (const [name, remedy] of [
    ['TORCHRING_WEB_ACCESSFILE', 'did you mean TORCHRING_WEB_ACCESS_FILE?'],
    ['TORCHRING_ACCESS_FILE', 'did you mean TORCHRING_WEB_ACCESS_FILE?'],
    ['TORCHRING_web_access_file', 'did you mean TORCHRING_WEB_ACCESS_FILE?'],
    ['TORCHRING_SECRET', 'did you mean TORCHRING_CLUSTER_SECRET?'],
    ['TORCHRING_PORT', 'unset it, or see "torchring node --help"'],
  ] as const)
    assert.throws(
      () => resolveNodeFlags(new Map(), { [name]: '9091' }, () => true),
      new FlagError(`unknown environment variable ${name}; ${remedy}`),
    );
});

test('the variables of Kubernetes Services, empty ones and those of ignored flags are accepted', () => {
  const links = ['TORCHRING', 'TORCHRING_WEB_2'].flatMap((service) =>
    Object.entries({
      SERVICE_HOST: '10.0.0.1',
      SERVICE_PORT: '9090',
      SERVICE_PORT_HTTP_WEB: '9090',
      PORT: 'tcp://10.0.0.1:9090',
      PORT_9090_TCP: 'tcp://10.0.0.1:9090',
      PORT_9090_TCP_PROTO: 'tcp',
      PORT_9090_TCP_PORT: '9090',
      PORT_7946_UDP_ADDR: '10.0.0.1',
    }).map(([name, value]) => [`${service}_${name}`, value]),
  );
  const others = { TORCHRING_NOTHING: '', TORCHRING_WEB_PAGE_TITLE: 'x', TORCHRINGS: 'x' };
  assert.deepEqual(unknownVariables({ ...Object.fromEntries(links), ...others }), []);
});

test('every variable that the project reads or passes to a node is accepted', () => {
  const root = join(import.meta.dirname, '../../..');
  const namesIn = (patterns: string[], name: RegExp): string[] =>
    globSync(patterns, { cwd: root })
      .map((path) => join(root, path))
      .filter((path) => statSync(path).isFile())
      .flatMap((path) => readFileSync(path, 'utf8').match(name) ?? []);
  const names = [
    ...namesIn(['{src,test,bench}/**/*.ts', 'bin/*'], /(?<=env(ironment)?(\[['"]|\.))TORCHRING_\w+/g),
    ...namesIn(
      ['.ci/*', '.github/workflows/*', 'deploy/helm/**', 'src/cli/commands/stack/*'],
      /TORCHRING_\w+/g,
    ),
    ...namesIn(['deploy/compose/node.env', 'docker-compose.*.yml'], /(?<=^ *)TORCHRING_\w+(?=[=:])/gm),
  ];
  assert.ok(names.length > 50);
  assert.deepEqual(unknownVariables(Object.fromEntries(names.map((name) => [name, 'x']))), []);
});
