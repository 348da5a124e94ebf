/** Oracle Cloud against a loopback server. promtool 3.5 lacks this mechanism, so the labels are expected values. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { ociApi, tenancy } from './oci_api.ts';
import { firstTargets, type ProviderHandler, runProvider, serveProvider } from './provider.ts';
import { refuse } from './server_apis.ts';
import { discover, line, serveBehindProxy } from './target_lines.ts';

const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const userKeys = () => new Map([[`${tenancy}/user/aa:bb`, publicKey]]);
const expected = [
  `127.0.1.2:80 compartment_id=shop instance_id=public public_ip=127.0.1.2 tenancy_id=${tenancy} vnic_id=public`,
  `127.0.2.1:80 availability_domain=x:PHX-AD-1 compartment_id=shop defined_tag_Oracle_Tags_created_by=me defined_tag_Oracle_Tags_on=false defined_tag_Oracle_Tags_size=1.5 fault_domain=FAULT-DOMAIN-2 hostname_label=www image_id=image instance_id=web instance_name=Web instance_shape=VM.Standard.E4.Flex instance_state=RUNNING private_ip=127.0.2.1 public_ip=127.0.1.1 region=phx tag_cost_center=7 tenancy_id=${tenancy} vnic_id=web`,
  `[2001:db8::1]:80 compartment_id=closed instance_id=six ipv6_addresses=,2001:db8::1,2001:db8::2, tenancy_id=${tenancy} vnic_id=six`,
];

/** Also replaces the address of the metadata service. */
async function serve(context: TestContext, api: ProviderHandler): Promise<void> {
  const url = await serveProvider(context, api);
  Object.assign(process.env, { TORCHRING_OCI_ENDPOINT: url, OCI_METADATA_BASE_URL: `${url}/opc/v2` });
}

function user(context: TestContext, passphrase?: string) {
  const key_file = join(testDirectory(context), 'key.pem');
  const encryption = passphrase === undefined ? {} : { cipher: 'aes-128-cbc', passphrase };
  // Oracle's console appends this line to a key.
  writeFileSync(
    key_file,
    `${privateKey.export({ type: 'pkcs1', format: 'pem', ...encryption })}OCI_API_KEY\n`,
  );
  return { tenancy, user: 'user', fingerprint: 'aa:bb', key_file, region: 'us-phoenix-1' };
}

test('an API key finds the instances of all compartments, or of the named ones', async (context) => {
  await serve(context, ociApi(userKeys()));
  assert.deepEqual(await discover(context, 'oci', user(context)), expected);
  const named = { ...user(context, 'hush'), key_passphrase: 'hush', compartments: ['shop', 'shop'] };
  assert.deepEqual(await discover(context, 'oci', named), expected.slice(0, 2));
  const mistyped = runProvider(context, 'oci', { ...named, compartments: ['shop', 'shpo'] });
  await mistyped.until(() => /compartment shpo: .*404/.test(mistyped.problems()));
});

test('a wrong passphrase is named, and a corrected file takes effect', async (context) => {
  await serve(context, ociApi(userKeys()));
  const key_passphrase_file = join(testDirectory(context), 'passphrase');
  writeFileSync(key_passphrase_file, 'hush');
  const section = { ...user(context, ' hush '), key_passphrase_file, refresh_interval: '50ms' };
  const provider = runProvider(context, 'oci', section);
  await provider.until(() => provider.problems().includes('or its passphrase is wrong'));
  assert.doesNotMatch(provider.problems(), /hush/);
  writeFileSync(key_passphrase_file, ' hush \r\n');
  await provider.until(() => provider.targets.length === 3);
});

test('an instance principal keeps its token until the server rejects it', async (context) => {
  const keys = new Map<string, KeyObject>();
  await serve(context, ociApi(keys));
  const section = { auth: 'instance_principal', region: 'phx', refresh_interval: '50ms' };
  const provider = runProvider(context, 'oci', section);
  assert.deepEqual((await firstTargets(provider)).map(line).sort(), expected);
  assert.equal(keys.size, 1);
  keys.clear();
  const before = provider.targets;
  await provider.until(() => keys.size === 1 && provider.targets !== before);
  assert.match(await provider.metrics(), /^prometheus_sd_refresh_failures_total\{mechanism="oci"\} 0$/m);
});

test('a server error removes no target, whichever request it hits', async (context) => {
  const api = ociApi(userKeys());
  let failing = 'nothing';
  await serve(context, (request, response) =>
    request.path.endsWith(failing) ? refuse(response, 500) : api(request, response),
  );
  const provider = runProvider(context, 'oci', { ...user(context), refresh_interval: '50ms' });
  await firstTargets(provider);
  for (failing of ['/compartments', '/instances', '/vnicAttachments', '/vnics/web']) {
    await provider.until(() => provider.problems().includes(`${failing}": server returned HTTP status 500`));
    assert.deepEqual(provider.targets.map(line).sort(), expected);
  }
});

test("the hosts follow the region and the tenancy's realm", async (context) => {
  delete process.env['TORCHRING_OCI_ENDPOINT'];
  for (const [region, realm, identity, compute] of [
    ['FRA', 'oc1', 'eu-frankfurt-1.oci.oraclecloud.com', 'eu-frankfurt-1.oraclecloud.com'],
    ['eu-madrid-2', 'oc19', 'eu-madrid-2.oci.oraclecloud.eu', 'eu-madrid-2.oraclecloud.eu'],
    ['ap-chiyoda-1', 'oc8', 'ap-chiyoda-1.oci.oraclecloud8.com', 'ap-chiyoda-1.oraclecloud8.com'],
    ['own.cloud.test', 'oc1', 'own.cloud.test', 'own.cloud.test'],
  ]) {
    const { settings, hosts } = await serveBehindProxy(context, () => []);
    runProvider(context, 'oci', {
      ...user(context),
      ...settings,
      region,
      tenancy: `ocid1.tenancy.${realm}..t`,
    });
    await until('two hosts', () => hosts.size === 2);
    assert.deepEqual([...hosts], [`identity.${identity}:443`, `iaas.${compute}:443`]);
  }
});
