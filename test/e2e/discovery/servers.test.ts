/** Linode, Vultr, IONOS, Scaleway and OVHcloud against loopback servers, and compared with promtool. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { hostingToken } from './hosting_apis.ts';
import {
  decodeSections,
  firstTargets,
  type ProviderHandler,
  runProvider,
  serveProvider,
} from './provider.ts';
import { bearerApis, ovhApi, ovhKeys, refuse, scalewayApi, scalewayKey } from './server_apis.ts';
import { discover, promtoolLines, serveBehindProxy } from './target_lines.ts';

const often = { refresh_interval: '50ms' };
const addressOf = (line: string) => line.split(' ')[0];
const scaleway = (api_url: string, role: string, key: object = { secret_key: scalewayKey }) => ({
  api_url,
  role,
  zone: 'nl-ams-1',
  project_id: '00000000-0000-0000-0000-000000000000',
  access_key: 'SCW00000000000000000',
  ...key,
});
const ovhcloud = (url: string, service: string) => ({ ...ovhKeys, endpoint: `${url}/1.0`, service });
const allApis: ProviderHandler = (request, response) => {
  const isScaleway = /^\/(instance|baremetal|ipam)\//.test(request.path);
  return (isScaleway ? scalewayApi : request.path.startsWith('/1.0/') ? ovhApi : bearerApis)(
    request,
    response,
  );
};

test("all five find promtool's targets, at the same hosts", { skip: skipWithoutPeers }, async (context) => {
  const url = await serveProvider(context, allApis);
  const { settings, hosts } = await serveBehindProxy(context, bearerApis);
  const proxied = { ...hostingToken, ...settings };
  const filters = { name_filter: 'web', tags_filter: ['a', 'b'] };
  const sections = {
    linode: [{ ...proxied, region: 'eu-west', tag_separator: ';', port: 9100 }, proxied],
    vultr: [{ ...proxied, port: 9100 }],
    ionos: [{ ...proxied, datacenter_id: 'small', port: 9100 }],
    scaleway: ['instance', 'baremetal'].map((role) => ({ ...scaleway(url, role), ...filters, port: 9100 })),
    ovhcloud: ['vps', 'dedicated_server'].map((service) => ovhcloud(url, service)),
  };
  const own: string[] = [];
  for (const [mechanism, list] of Object.entries(sections))
    for (const section of list) own.push(...(await discover(context, mechanism, section)));
  const ownHosts = new Set(hosts);
  hosts.clear();
  const job = Object.entries(sections).map(([mechanism, list]) => [`${mechanism}_sd_configs`, list]);
  // Before 3.17, Prometheus took Linode's gigabytes of transfer for megabytes.
  const real = (await promtoolLines(context, Object.fromEntries(job))).map((one) =>
    one.replace(/(?<=specs_transfer_bytes=)\d+/, (bytes) => String(Number(bytes) * 1024)),
  );
  assert.deepEqual(own.sort(), real);
  assert.equal(own.length, 17);
  assert.deepEqual(ownHosts, hosts);
});

test('IONOS reads all pages, and accepts an empty data center', async (context) => {
  const contracts = new Set<unknown>();
  const url = await serveProvider(context, (request, response) => {
    contracts.add(request.headers['x-contract-number']);
    return bearerApis(request, response);
  });
  Object.assign(process.env, { TORCHRING_IONOS_ENDPOINT: url, IONOS_CONTRACT_NUMBER: '7' });
  const found = await discover(context, 'ionos', { ...hostingToken, datacenter_id: 'large' });
  assert.deepEqual(found.map(addressOf), ['127.0.1.7:80', '127.0.1.9:80']);
  assert.deepEqual([...contracts], ['7']);
  const empty = runProvider(context, 'ionos', { ...hostingToken, datacenter_id: 'empty' });
  const before = empty.targets;
  await empty.until(() => empty.targets !== before);
  assert.deepEqual([empty.targets, empty.problems()], [[], '']);
});

test('Scaleway finds an instance in a private network, and rereads the key file', async (context) => {
  const url = await serveProvider(context, scalewayApi);
  const secret_key_file = join(testDirectory(context), 'key');
  writeFileSync(secret_key_file, 'outdated');
  const section = { ...scaleway(url, 'instance', { secret_key_file }), ...often, tags_filter: ['c'] };
  const provider = runProvider(context, 'scaleway', section);
  await provider.until(() => provider.problems().includes('401'));
  writeFileSync(secret_key_file, `${scalewayKey}\n`);
  await provider.until(() => provider.targets.length > 0);
  assert.partialDeepStrictEqual(provider.targets, [
    { __address__: '127.0.3.2:80', __meta_scaleway_instance_private_ipv4: '127.0.3.2' },
  ]);
});

test('a redirect to another host gets no key of Scaleway or OVHcloud', async (context) => {
  const seen: string[] = [];
  const other = await serveProvider(context, ({ headers }) => seen.push(JSON.stringify(headers)));
  const location = other.replace('127.0.0.1', 'localhost');
  const url = await serveProvider(context, (_, response) => void response.writeHead(307, { location }).end());
  for (const provider of [
    runProvider(context, 'scaleway', scaleway(url, 'instance')),
    runProvider(context, 'ovhcloud', ovhcloud(url, 'vps')),
  ])
    await provider.until(() => provider.problems().includes('the response has no list'));
  assert.doesNotMatch(seen.join(), new RegExp(`hush|${scalewayKey}`));
});

test('an error or a response without the list keeps the targets, and names no secret', async (context) => {
  let fault: ProviderHandler | undefined;
  const url = await serveProvider(context, (request, response) => (fault ?? allApis)(request, response));
  Object.assign(process.env, {
    LINODE_URL: url,
    TORCHRING_VULTR_ENDPOINT: url,
    TORCHRING_IONOS_ENDPOINT: url,
  });
  for (const [mechanism, section, count] of [
    ['linode', hostingToken, 3],
    ['vultr', hostingToken, 2],
    ['ionos', { ...hostingToken, datacenter_id: 'large' }, 2],
    ['scaleway', scaleway(url, 'baremetal'), 4],
    ['ovhcloud', ovhcloud(url, 'vps'), 2],
  ] as const) {
    await context.test(mechanism, async (one) => {
      fault = undefined;
      const provider = runProvider(one, mechanism, { ...section, ...often });
      assert.equal((await firstTargets(provider)).length, count);
      fault = (_, response) => refuse(response, 401);
      await provider.until(() => /^discovery_failed.*401 Unauthorized: refused/.test(provider.problems()));
      assert.doesNotMatch(provider.problems(), new RegExp(`token|hush|${scalewayKey}`));
      fault = () => ({});
      await provider.until(() => /has no list|not a number/.test(provider.problems()));
      assert.equal(provider.targets.length, count);
      fault = undefined;
      await provider.until(() => provider.problems() === '');
      assert.equal(
        /^prometheus_sd_linode_failures_total [1-9]/m.test(await provider.metrics()),
        mechanism === 'linode',
      );
    });
  }
});

test('an OVHcloud server keeps its target while it fails, and loses it when it has expired', async (context) => {
  const statuses = new Map<string, number>();
  const url = await serveProvider(context, (request, response) => {
    const status = statuses.get(request.path);
    return status ? refuse(response, status) : ovhApi(request, response);
  });
  const provider = runProvider(context, 'ovhcloud', { ...ovhcloud(url, 'vps'), ...often });
  const names = () => provider.targets.map(({ instance }) => instance).join();
  await provider.until(() => names() === 'a.vps.test,b.vps.test');
  statuses.set('/1.0/vps/a.vps.test/ips', 500).set('/1.0/vps/b.vps.test', 460);
  await provider.until(() => names() === 'a.vps.test' && provider.problems() !== '');
  assert.match(provider.problems(), /^discovery_failed: .*failed to read a\.vps\.test: .* 500 [^\n]*$/);
  statuses.delete('/1.0/vps/a.vps.test/ips');
  await provider.until(() => provider.problems() === '');
  assert.equal(names(), 'a.vps.test');
});

test('the shown configuration hides the secrets of all six clouds', () => {
  const token = { authorization: { credentials: 'hush' } };
  const ociUser = { tenancy: 't', user: 'u', fingerprint: 'f', key_file: 'key.pem', region: 'r' };
  const { shownYaml } = decodeSections({
    linode_sd_configs: [token],
    vultr_sd_configs: [token],
    ionos_sd_configs: [{ datacenter_id: 'd', basic_auth: { username: 'u', password: 'hush' } }],
    scaleway_sd_configs: [scaleway('http://127.0.0.1', 'instance')],
    ovhcloud_sd_configs: [ovhcloud('http://127.0.0.1', 'vps')],
    oci_sd_configs: [{ ...ociUser, key_passphrase: 'hush' }],
  });
  assert.doesNotMatch(shownYaml, new RegExp(`hush|${scalewayKey}`));
  assert.equal(shownYaml.match(/<secret>/g)?.length, 7);
});

test('a file with an unknown OVHcloud endpoint loads, and the status names it', async (context) => {
  const provider = runProvider(context, 'ovhcloud', { ...ovhKeys, service: 'vps', endpoint: 'ovh-moon' });
  await provider.until(() =>
    provider.problems().includes('unknown endpoint "ovh-moon"; use a URL or one of ovh-eu'),
  );
});
