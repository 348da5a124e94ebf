/** Nomad, Hetzner, DigitalOcean and OpenStack against loopback servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { hostingApi, hostingToken, openstackApi } from './hosting_apis.ts';
import { firstTargets, runProvider, serveProvider } from './provider.ts';
import { discover, line, promtoolLines, serveBehindProxy } from './target_lines.ts';

test('Nomad services of all namespaces; a response that is no list keeps the targets', async (context) => {
  let isBroken = false;
  const server = await serveProvider(context, ({ path, query }) => {
    const Namespace = query.get('namespace');
    if (isBroken || query.get('region') !== 'global' || !query.has('stale')) return {};
    if (path === '/v1/services' && Namespace === '*')
      return ['a', 'b'].map((name) => ({ Namespace: name, Services: [{ ServiceName: 'web' }] }));
    const common = {
      ID: 'id',
      ServiceName: path.replace('/v1/service/', ''),
      NodeID: 'n',
      Datacenter: 'dc1',
    };
    return [{ ...common, Namespace, Address: '::1', Port: 81, Tags: Namespace === 'a' ? ['x', 'y'] : null }];
  });
  const provider = runProvider(context, 'nomad', {
    server,
    namespace: '*',
    tag_separator: ';',
    refresh_interval: '50ms',
  });
  const rest = 'node_id=n service=web service_address=::1 service_id=id service_port=81';
  assert.deepEqual((await firstTargets(provider)).map(line), [
    `[::1]:81 address=::1 dc=dc1 namespace=a ${rest} tags=;x;y;`,
    `[::1]:81 address=::1 dc=dc1 namespace=b ${rest}`,
  ]);
  isBroken = true;
  await provider.until(() => provider.problems().includes('the response has no list'));
  assert.equal(provider.targets.length, 2);
  assert.match(await provider.metrics(), /^prometheus_sd_nomad_failures_total [1-9]/m);
});

const hetzner = [
  { role: 'hcloud', label_selector: 'a=b' },
  { role: 'robot', port: 9100 },
];

test('Hetzner and DigitalOcean', async (context) => {
  const url = await serveProvider(context, hostingApi);
  Object.assign(process.env, { TORCHRING_HETZNER_ENDPOINT: url, TORCHRING_DIGITALOCEAN_ENDPOINT: url });
  assert.deepEqual(await discover(context, 'digitalocean', { ...hostingToken, role: 'databases' }), [
    'private.test:80 db_engine=pg db_host=public.test db_id=d db_name=orders db_num_nodes=2 db_private_host=private.test db_region=ams3 db_size=db-s db_status=online db_tag_env:prod=true db_version=17',
  ]);
  const own = await discover(context, 'digitalocean', hostingToken);
  for (const section of hetzner)
    own.push(...(await discover(context, 'hetzner', { ...hostingToken, ...section })));
  // Added to Prometheus after the release that the tests compare with.
  const newer = / (hcloud_location=fsn1 hcloud_location_network_zone=eu-central|robot_datacenter=nbg1-dc1)/;
  assert.deepEqual(
    own.map((one) => [/^\S+:\d+/.exec(one)?.[0], newer.test(one)]),
    [
      ['127.0.1.4:80', false],
      ['127.0.1.1:80', true],
      [undefined, true],
      ['127.0.1.3:9100', true],
    ],
  );

  await context.test("have promtool's labels", { skip: skipWithoutPeers }, async () => {
    const settings = { ...hostingToken, ...(await serveBehindProxy(context, hostingApi)).settings };
    const real = await promtoolLines(context, {
      digitalocean_sd_configs: [settings],
      hetzner_sd_configs: hetzner.map((section) => ({ ...settings, ...section })),
    });
    // Before 3.17, Prometheus wrote `<nil>` for a missing address.
    const corrected = real.map((one) => one.replace(/^<nil>:80 | \w+=<nil>/g, ''));
    assert.deepEqual(own.map((one) => one.replace(newer, '')).sort(), corrected.sort());
  });
});

test('OpenStack instances, hypervisors and load balancers, with each kind of credential', async (context) => {
  const logins: unknown[] = [];
  const url = await serveProvider(context, openstackApi(logins));
  const common = { identity_endpoint: `${url}/v3/`, region: 'one', username: 'u', domain_name: 'd' };
  const instances = { ...common, role: 'instance', all_tenants: true, password: 'pw', project_name: 'p' };
  assert.deepEqual(await discover(context, 'openstack', instances), [
    '127.0.2.1:80 address_pool=lan instance_flavor=small instance_id=s instance_image=i instance_name=vm instance_status=ACTIVE private_ip=127.0.2.1 project_id=p public_ip=127.0.1.1 tag_a_b=c user_id=u',
    '[::1]:80 address_pool=v6 instance_flavor=small instance_id=t instance_name=vm instance_status=ACTIVE private_ip=::1 project_id=p tag_a_b=c user_id=u',
  ]);
  const named = { application_credential_name: 'app', application_credential_secret: 's' };
  assert.deepEqual(await discover(context, 'openstack', { ...common, ...named, role: 'hypervisor' }), [
    '127.0.3.1:80 hypervisor_host_ip=127.0.3.1 hypervisor_hostname=h hypervisor_id=1 hypervisor_state=up hypervisor_status=enabled hypervisor_type=QEMU',
  ]);
  Object.assign(process.env, {
    OS_AUTH_URL: url,
    OS_PASSWORD: '',
    OS_APPLICATION_CREDENTIAL_ID: 'id',
    OS_APPLICATION_CREDENTIAL_SECRET: 's',
  });
  assert.deepEqual(await discover(context, 'openstack', { region: 'one', role: 'loadbalancer' }), [
    '127.0.2.2:9001 loadbalancer_availability_zone=az loadbalancer_floating_ip=127.0.1.2 loadbalancer_id=l loadbalancer_name=front loadbalancer_operating_status=ONLINE loadbalancer_provider=amphora loadbalancer_provisioning_status=ACTIVE loadbalancer_tags=a,b loadbalancer_vip=127.0.2.2 project_id=p',
  ]);
  const user = { name: 'u', domain: { name: 'd' } };
  const methods = ['application_credential'];
  assert.deepEqual(logins, [
    {
      identity: { methods: ['password'], password: { user: { ...user, password: 'pw' } } },
      scope: { project: { name: 'p', domain: user.domain } },
    },
    { identity: { methods, application_credential: { name: 'app', secret: 's', user } } },
    { identity: { methods, application_credential: { id: 'id', secret: 's' } } },
  ]);
  const lost = runProvider(context, 'openstack', { ...instances, region: 'three' });
  await lost.until(() => lost.problems().includes('no public network endpoint in region three'));
});
