/** OpenStack discovery against a stand-in, compared with Prometheus 2, because Debian's build lacks the mechanism. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { openstackApi } from '../../../e2e/discovery/hosting_apis.ts';
import { serveProvider } from '../../../e2e/discovery/provider.ts';
import { servicesUp, skipWithoutServices } from '../services.ts';
import { compareDiscovery } from './comparison.ts';

test('OpenStack labels and logins', { skip: skipWithoutServices }, async (context) => {
  const logins: unknown[] = [];
  const url = await serveProvider(context, openstackApi(logins));
  const common = { identity_endpoint: `${url}/v3`, region: 'one', username: 'u', domain_name: 'd' };
  const sections = [
    { ...common, role: 'instance', all_tenants: true, password: 'pw', project_name: 'p' },
    { ...common, role: 'hypervisor', application_credential_name: 'app', application_credential_secret: 's' },
  ];
  // Prometheus 2 is installed with Consul.
  const binaries = execFileSync(servicesUp, ['install', 'consul'], { encoding: 'utf8' }).trim();
  const comparison = await compareDiscovery(
    context,
    { all: { openstack_sd_configs: sections } },
    join(binaries, 'prometheus-2'),
  );
  await comparison.agree('public_ip=127.0.1.1', 'instance_id=t', 'hypervisor_id=1');
  const distinct = new Set(logins.map((login) => logins.findIndex((one) => isDeepStrictEqual(one, login))));
  assert.equal(distinct.size, sections.length, JSON.stringify(logins));
});
