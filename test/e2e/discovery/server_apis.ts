/** Stand-ins for the APIs of Linode, Vultr, IONOS, Scaleway and OVHcloud. Each checks the credentials. */
import { hash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import type { ProviderHandler } from './provider.ts';

export const refuse = (response: ServerResponse, status: number): undefined =>
  void response.writeHead(status, { 'retry-after': '0' }).end('{"message":"refused"}');

/** Every page has two items. */
const pageOf = <T>(items: readonly T[], page: string | null): T[] =>
  items.slice(2 * Number(page ?? 1) - 2, 2 * Number(page ?? 1));

const linode = {
  id: 1,
  label: 'web',
  image: 'linode/debian13',
  region: 'eu-west',
  type: 'g6-standard-2',
  status: 'running',
  group: 'shop',
  hypervisor: 'kvm',
  ipv4: ['127.0.2.1', '127.0.1.1', '127.0.1.2', '127.0.2.2', '127.0.9.9'],
  ipv6: '2001:db8::1/128',
  tags: ['a', 'b'],
  backups: { enabled: true },
  specs: { disk: 81920, memory: 4096, transfer: 4000, vcpus: 2, gpus: 1 },
};
const bareLinode = { ...linode, image: null, type: null, ipv6: null, tags: [], backups: {}, specs: {} };
const linodeLists: Record<string, Record<string, unknown>[]> = {
  '/v4/linode/instances': [
    linode,
    { ...bareLinode, id: 2, ipv4: [] },
    { ...bareLinode, id: 3, ipv4: ['127.0.2.3'] },
    { ...bareLinode, id: 4, ipv4: ['127.0.1.4'], region: 'us-east' },
  ],
  '/v4/networking/ips': [
    { address: '127.0.1.2', public: true, rdns: 'second.test' },
    { address: '127.0.1.1', public: true, rdns: 'web.test' },
    { address: '127.0.2.1', public: false, rdns: 'null' },
    { address: '127.0.2.2', public: false, rdns: null },
    { address: '127.0.2.3', public: false, rdns: 'private.test' },
    { address: '2001:db8::1', public: true, rdns: 'six.test' },
  ].map((ip) => ({ ...ip, region: 'eu-west' })),
  '/v4/networking/ipv6/ranges': ['2001:db8::1', null, '2001:db8::1'].map((route_target, index) => ({
    range: `2001:db8:${index + 1}::`,
    prefix: 64,
    route_target,
    region: 'eu-west',
  })),
};

const linodeApi: ProviderHandler = ({ path, query, headers }) => {
  const { region } = JSON.parse(String(headers['x-filter'] ?? '{}'));
  const all = (linodeLists[path] ?? []).filter((one) => !region || one['region'] === region);
  const page = query.get('page');
  return { data: pageOf(all, page), page: Number(page ?? 1), pages: Math.ceil(all.length / 2) };
};

const vultr = {
  id: 'v1',
  label: 'web',
  hostname: 'web.test',
  os: 'Debian',
  os_id: 2136,
  region: 'ams',
  plan: 'vc2-1c-1gb',
  server_status: 'ok',
  main_ip: '127.0.1.5',
  v6_main_ip: '2001:0db8:0000::0005',
  internal_ip: '127.0.2.5',
  vcpu_count: 1,
  ram: 1024,
  disk: 25,
  allowed_bandwidth: 1000,
  features: ['ipv6', 'auto_backups'],
  tags: ['a'],
};

const vultrApi: ProviderHandler = ({ query }) =>
  query.get('cursor') === 'b+/='
    ? { instances: [{ id: 'v2', main_ip: '127.0.1.6', tags: [] }], meta: { links: { next: '' } } }
    : { instances: [vultr], meta: { links: { next: 'b+/=' } } };

const nic = (name: string | null, ...ips: string[]) => ({ properties: { name, ips } });
const ionosServers = [
  {
    id: 'i1',
    metadata: { state: 'AVAILABLE' },
    properties: {
      name: 'web',
      type: 'ENTERPRISE',
      vmState: 'RUNNING',
      cpuFamily: 'INTEL_SKYLAKE',
      availabilityZone: 'ZONE_1',
      bootCdrom: { id: 'cdrom' },
      bootVolume: { id: 'volume' },
    },
    entities: {
      nics: {
        items: [
          nic('my-lan', '127.0.2.7'),
          nic(null, '127.0.2.8'),
          nic('my-lan', '127.0.1.7', '127.0.1.8'),
          nic('off'),
        ],
      },
      volumes: { items: [{ properties: { image: 'image' } }, { properties: { image: 'other' } }] },
    },
  },
  { id: 'i2', entities: { nics: { items: [nic('off')] } } },
];

/** Prometheus reads only the first page, so only the data center `large` has a second. */
const ionosApi: ProviderHandler = ({ path, query }, response) => {
  const name = /^\/cloudapi\/v6\/datacenters\/(\w+)\/servers$/.exec(path)?.[1];
  const id = `${name}/servers`;
  if (query.get('depth') !== '3') return refuse(response, 400);
  if (name === 'empty') return { id };
  if (query.get('offset') === '2')
    return { id, items: [{ id: 'i3', entities: { nics: { items: [nic('lan', '127.0.1.9')] } } }] };
  return { id, items: ionosServers, _links: name === 'large' ? { next: 'a URL' } : {} };
};

/** Linode, Vultr and IONOS, whose paths do not overlap. */
export const bearerApis: ProviderHandler = (request, response) => {
  if (request.headers.authorization !== 'Bearer token') return refuse(response, 401);
  const api = request.path.startsWith('/v4/')
    ? linodeApi
    : request.path === '/v2/instances'
      ? vultrApi
      : ionosApi;
  return api(request, response);
};

export const scalewayKey = '11111111-2222-3333-4444-555555555555';
const publicIp = (address: string) => ({ address, family: address.includes(':') ? 'inet6' : 'inet' });
const instance = {
  name: 'web',
  hostname: 'host',
  organization: 'o',
  project: 'p',
  state: 'running',
  boot_type: 'local',
  commercial_type: 'DEV1-S',
  zone: 'nl-ams-1',
  tags: ['a', 'b'],
};
const metal = { name: 'web', zone: 'nl-ams-1', status: 'ready', project_id: 'p', tags: ['b', 'a'] };
const metalIp = (address: string) => ({ address, version: address.includes(':') ? 'IPv6' : 'IPv4' });
const scalewayLists: Record<string, object[]> = {
  '/instance/v1/zones/nl-ams-1/servers': [
    {
      ...instance,
      id: 's1',
      image: { id: 'i', name: 'Debian', arch: 'x86_64' },
      location: { cluster_id: '1', hypervisor_id: '2', node_id: '3' },
      security_group: { id: 'g', name: 'default' },
      private_ip: '127.0.2.10',
      public_ip: publicIp('127.0.1.10'),
      public_ips: ['127.0.1.10', '2001:db8:0:0::10', '127.0.1.11'].map(publicIp),
      ipv6: { address: '2001:db8:0:0::10' },
    },
    { ...instance, id: 's2', private_ip: null, public_ip: publicIp('2001:DB8::11') },
    { ...instance, id: 's3', ipv6: { address: '2001:db8::12' } },
    { ...instance, id: 'stopped', private_nics: [] },
    { ...instance, id: 'private', tags: ['c'], private_nics: [{ id: 'n1' }, { id: 'n2' }] },
  ],
  '/ipam/v1/regions/nl-ams/ips': [
    { address: 'fd00::1/64', is_ipv6: true, resource: { id: 'n1' } },
    { address: '127.0.3.1/22', is_ipv6: false, resource: { id: 'other' } },
    { address: 'fd00::2/64', is_ipv6: true, resource: { id: 'n2' } },
    { address: '127.0.3.2/22', is_ipv6: false, resource: { id: 'n2' } },
  ],
  '/baremetal/v1/zones/nl-ams-1/servers': [
    {
      ...metal,
      id: 'm1',
      offer_id: 'o3',
      install: { os_id: 'debian' },
      ips: ['2001:db8:0::13', '127.0.1.13', '127.0.1.14'].map(metalIp),
    },
    { ...metal, id: 'other', name: 'other', ips: [metalIp('127.0.1.15')] },
    { ...metal, id: 'untagged', tags: ['a'], ips: [metalIp('127.0.1.16')] },
    { ...metal, id: 'm2', offer_id: 'retired', ips: [metalIp('2001:db8::14')] },
  ],
  '/baremetal/v1/zones/nl-ams-1/offers': ['o1', 'o2', 'o3'].map((id) => ({ id, name: `EM-${id}` })),
  '/baremetal/v1/zones/nl-ams-1/os': [{ id: 'debian', name: 'Debian', version: '13' }],
};

export const scalewayApi: ProviderHandler = ({ path, query, headers }, response) => {
  if (headers['x-auth-token'] !== scalewayKey) return refuse(response, 401);
  const isInstance = path.startsWith('/instance/');
  const wanted = (isInstance ? query.get('tags')?.split(',') : query.getAll('tags')) ?? [];
  const all = (scalewayLists[path] ?? []).filter(
    ({ name, tags, resource }: { name?: string; tags?: string[]; resource?: { id: string } }) =>
      name === (query.get('name') ?? name) &&
      wanted.every((tag) => tags?.includes(tag)) &&
      (!resource || query.getAll('resource_ids').includes(resource.id)),
  );
  if (isInstance) response.setHeader('x-total-count', all.length);
  const items = { [String(path.split('/').at(-1))]: pageOf(all, query.get('page')) };
  return isInstance ? items : { ...items, total_count: all.length };
};

export const ovhKeys = { application_key: 'app', application_secret: 'hush1', consumer_key: 'hush2' };
const ovhObjects: Record<string, unknown> = {
  '/vps': ['a.vps.test', 'b.vps.test'],
  '/vps/a.vps.test': {
    name: 'a.vps.test',
    displayName: 'web',
    zone: 'Region OpenStack: os-gra1',
    cluster: 'c',
    state: 'running',
    netbootMode: 'local',
    offerType: 'ssd',
    memoryLimit: 2048,
    vcore: 1,
    model: {
      name: 'vps-value',
      offer: 'VPS',
      version: '2019v1',
      vcore: 2,
      disk: 40,
      memory: 4096,
      maximumAdditionnalIp: 16,
      datacenter: ['gra', 'sbg'],
    },
  },
  '/vps/a.vps.test/ips': ['127.0.1.20', '127.0.1.21', '0.0.0.0', '2001:0db8:0000:0000:0000:0000:0000:0020'],
  '/vps/b.vps.test': { name: 'b.vps.test', displayName: null, model: { datacenter: [] } },
  '/vps/b.vps.test/ips': ['2001:db8::21'],
  '/dedicated/server': ['ns1.test', 'ns2.test'],
  '/dedicated/server/ns1.test': {
    name: 'ns1.test',
    serverId: 7,
    state: 'ok',
    commercialRange: 'advance',
    linkSpeed: 1000,
    rack: 'R1',
    noIntervention: true,
    os: 'debian13_64',
    supportLevel: 'pro',
    reverse: 'big.test',
    datacenter: 'gra3',
  },
  '/dedicated/server/ns1.test/ips': ['127.0.1.22/32', '127.0.4.0/29', '2001:db8:2::/64'],
  '/dedicated/server/ns2.test': { name: 'ns2.test', linkSpeed: null, reverse: null },
  '/dedicated/server/ns2.test/ips': ['127.0.1.23/32'],
};

/** Its clock is an hour ahead. */
export const ovhApi: ProviderHandler = ({ path, target, headers }, response) => {
  const seconds = Math.floor(Date.now() / 1000) + 3600;
  if (path === '/1.0/auth/time') return seconds;
  const timestamp = Number(headers['x-ovh-timestamp']);
  const signed = `hush1+hush2+GET+http://${headers.host}${target}++${timestamp}`;
  const isValid =
    headers['x-ovh-application'] === 'app' &&
    headers['x-ovh-consumer'] === 'hush2' &&
    headers['x-ovh-signature'] === `$1$${hash('sha1', signed)}` &&
    Math.abs(timestamp - seconds) < 180;
  return isValid ? ovhObjects[path.replace('/1.0', '')] : refuse(response, 400);
};
