import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';

function publishedPorts(variables: Record<string, string>): string[] {
  const text = readFileSync(new URL('../../../docker-compose.cluster.yml', import.meta.url), 'utf8');
  const expanded = text.replaceAll(/\$\{(\w+):-(.*?)\}/g, (_, name, unset) => variables[name] || unset);
  const services: Record<string, { ports?: string[] }> = parse(expanded, { merge: true }).services;
  return Object.values(services).flatMap(({ ports = [] }) => ports);
}

test('the compose cluster publishes its ports on loopback, also other ones, unless the user names an address', () => {
  const others = ['127.0.0.1:8080:8080', '127.0.0.1:3000:3000'];
  assert.deepEqual(publishedPorts({}), ['127.0.0.1:9091-9100:9090', '127.0.0.1:9090:9090', ...others]);
  assert.equal(publishedPorts({ TORCHRING_PORT: '8000' })[1], '127.0.0.1:8000:9090');
  assert.deepEqual(publishedPorts({ TORCHRING_BIND_ADDRESS: '0.0.0.0' }), [
    '0.0.0.0:9091-9100:9090',
    '0.0.0.0:9090:9090',
    ...others,
  ]);
});
