/** Consul discovery against a real agent, compared with Prometheus 2, because Debian's build lacks the mechanism. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runProvider } from '../../../e2e/discovery/provider.ts';
import { servicesUp, skipWithoutServices, startService } from '../services.ts';
import { compareDiscovery } from './comparison.ts';

test('Consul labels through create, change, delete and a restart', {
  skip: skipWithoutServices,
}, async (context) => {
  const consul = await startService(context, 'consul');
  const token = readFileSync(join(consul.directory, 'token'), 'utf8');
  const put = async (path: string, body: object = {}): Promise<void> => {
    const response = await fetch(`${consul.url}/v1/agent/service/${path}`, {
      method: 'PUT',
      headers: { 'x-consul-token': token },
      body: JSON.stringify(body),
    });
    assert.ok(response.ok, await response.text());
  };
  await put('register', {
    Name: 'web',
    Port: 80,
    Tags: ['a', 'b'],
    Meta: { 'x-y': 'z' },
    Check: { TTL: '1h', Status: 'warning' },
  });
  await put('register', { Name: 'web', ID: 'second', Address: '::1', Port: 81, Tags: ['a'] });
  await put('register', { Name: 'db' });
  const server = new URL(consul.url).host;
  const job = (settings: object): object => ({
    consul_sd_configs: [{ server, token, refresh_interval: '200ms', ...settings }],
  });
  const jobs = {
    all: job({}),
    named: job({ services: ['web', 'absent'], tag_separator: ';' }),
    tagged: job({ tags: ['a', 'b'], allow_stale: false }),
    none: job({ node_meta: { rack: '1' } }),
  };
  const binaries = execFileSync(servicesUp, ['install', 'consul'], { encoding: 'utf8' }).trim();
  const comparison = await compareDiscovery(context, jobs, join(binaries, 'prometheus-2'));
  await comparison.agree('job=all', 'job=named', 'job=tagged', 'service=db');

  await put('deregister/db');
  await put('maintenance/second?enable=true');
  await comparison.agree('health=maintenance');

  await comparison.restart(consul);
  // Prometheus waits for its index from before the restart, so drive the new agent's index past it.
  for (let port = 1; port <= 60; port++) await put('register', { Name: 'web', Port: port, Tags: ['a', 'b'] });
  await comparison.agree('service_port=60');

  const denied = runProvider(context, 'consul', { server, token: 'wrong' });
  await denied.until(() => denied.problems().includes('403 Forbidden'));
});
