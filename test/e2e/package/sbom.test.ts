/** The CycloneDX list that `npm ci` has built, and its audit by the real npm against a local registry. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { testDirectory } from '../../harness/nodes.ts';

const root = join(import.meta.dirname, '../../..');
const read = (path: string) => JSON.parse(readFileSync(join(root, path), 'utf8'));
const components: { name: string; version: string; purl: string }[] =
  read('dist/torchring.cdx.json').components;

test('the list has the libraries of the server and the UI in their installed versions, and no tools', () => {
  const purls = components.map(({ purl }) => purl);
  for (const name of [
    'fastify',
    'find-my-way',
    '@grpc/grpc-js',
    'classic-level',
    'snappy',
    'react',
    '@fontsource-variable/inter',
  ]) {
    const { version } = read(`node_modules/${name}/package.json`);
    assert.ok(purls.includes(`pkg:npm/${name.replace('@', '%40')}@${version}`), name);
  }
  assert.deepEqual(
    purls.filter((purl) => /npm\/(typescript|testcontainers|esbuild)@/.test(purl)),
    [],
  );
});

test('the audit covers exactly the list, and fails on an advisory or without an answer', async (context) => {
  let advisories: object | undefined = {};
  let audited: Record<string, string[]> = {};
  const registry = createServer(async (request, response) => {
    const body = await buffer(request);
    if (advisories === undefined || !request.url?.endsWith('/advisories/bulk'))
      return void response.writeHead(404).end('{}');
    audited = JSON.parse(gunzipSync(body).toString());
    response.end(JSON.stringify(advisories));
  }).listen(0, '127.0.0.1');
  context.after(() => registry.close());
  await once(registry, 'listening');
  const options = [
    `--registry=http://127.0.0.1:${(registry.address() as AddressInfo).port}`,
    `--cache=${testDirectory(context)}`,
    '--noproxy=127.0.0.1',
    '--no-update-notifier',
  ];
  const audit = () =>
    promisify(execFile)('npm', ['run', 'audit', '--no-update-notifier', '--', ...options], { cwd: root });

  await audit();
  assert.deepEqual(
    Object.entries(audited)
      .flatMap(([name, versions]) => versions.map((version) => `${name}@${version}`))
      .sort(),
    components.map(({ name, version }) => `${name}@${version}`).sort(),
  );
  advisories = { fastify: [{ id: 1, title: 'A test advisory', severity: 'high', vulnerable_versions: '*' }] };
  await assert.rejects(audit(), { code: 1, stdout: /A test advisory/ });
  advisories = undefined;
  await assert.rejects(audit(), { code: 1 });
});
