/** Stand-ins for the APIs of Hetzner, DigitalOcean and OpenStack. Each returns its main list in two pages. */
import type { ProviderHandler } from './provider.ts';

const location = { name: 'fsn1', network_zone: 'eu-central' };
const cloudServer = {
  id: 1,
  name: 'web',
  status: 'running',
  location,
  datacenter: { location },
  public_net: { ipv4: { ip: '127.0.1.1' }, ipv6: { ip: '2001:db8::/64' } },
  private_net: [
    { network: 7, ip: '127.0.2.1' },
    { network: 8, ip: '127.0.3.1' },
  ],
  server_type: { name: 'cx22', cores: 2, cpu_type: 'shared', memory: 4.5, disk: 40 },
  image: { name: 'debian-13', description: 'Debian', os_version: '13', os_flavor: 'debian' },
  labels: { 'a.b/team': 'shop', bare: '' },
};
const robotServer = {
  server_number: 3,
  server_name: 'big',
  server_ip: '127.0.1.3',
  dc: 'NBG1-DC1',
  status: 'ready',
  product: 'AX42',
  cancelled: false,
  subnet: [
    { ip: '127.0.4.0', mask: '29' },
    { ip: '2001:db8:1::', mask: '64' },
  ],
};
const droplet = {
  id: 4,
  name: 'app',
  status: 'active',
  size_slug: 's-1',
  vpc_uuid: 'vpc',
  region: { slug: 'ams3' },
  image: { slug: 'debian', name: 'Debian' },
  features: ['ipv6', 'backups'],
  tags: ['a'],
  networks: {
    v4: [
      { type: 'private', ip_address: '127.0.2.4' },
      { type: 'public', ip_address: '127.0.1.4' },
    ],
    v6: [{ type: 'public', ip_address: '2001:db8::4' }],
  },
};
const database = {
  id: 'd',
  name: 'orders',
  engine: 'pg',
  version: '17',
  status: 'online',
  region: 'ams3',
  size: 'db-s',
  num_nodes: 2,
  tags: ['env:prod'],
  connection: { host: 'public.test' },
  private_connection: { host: 'private.test' },
};

export const hostingToken = { authorization: { credentials: 'token' } };

/** Hetzner and DigitalOcean, whose paths do not overlap. */
export const hostingApi: ProviderHandler = ({ path, query, headers }, response) => {
  if (headers.authorization !== 'Bearer token') return void response.writeHead(401).end();
  const isFirst = query.get('page') !== '2';
  switch (path) {
    case '/v1/servers':
      if (query.get('label_selector') !== 'a=b') return { servers: [] };
      return isFirst
        ? { servers: [cloudServer], meta: { pagination: { page: 1, next_page: 2 } } }
        : { servers: [{ ...cloudServer, id: 2, image: null, public_net: { ipv4: null, ipv6: null } }] };
    case '/v1/networks':
      return { networks: [{ id: 7, name: 'my-net' }] };
    case '/server':
      return [{ server: robotServer }];
    case '/v2/droplets':
      return isFirst
        ? { droplets: [{ id: 5, networks: { v4: [] } }], links: { pages: { next: '/v2/droplets?page=2' } } }
        : { droplets: [droplet], links: {} };
    default:
      return { databases: [database] };
  }
};

const server = {
  id: 's',
  name: 'vm',
  status: 'ACTIVE',
  tenant_id: 'p',
  user_id: 'u',
  flavor: { id: 'small' },
  image: { id: 'i' },
  metadata: { 'a-b': 'c' },
  addresses: { lan: [{ addr: '127.0.2.1' }, { addr: '127.0.1.1' }] },
};
const balancer = {
  id: 'l',
  name: 'front',
  project_id: 'p',
  provider: 'amphora',
  vip_address: '127.0.2.2',
  vip_port_id: 'vip',
  operating_status: 'ONLINE',
  provisioning_status: 'ACTIVE',
  availability_zone: 'az',
  tags: ['a', 'b'],
};
const openstackLists: Record<string, object> = {
  '/compute/v2.1/more': {
    servers: [{ ...server, id: 't', image: '', addresses: { v6: [{ addr: '::1' }] } }],
  },
  '/compute/v2.1/os-hypervisors/detail': {
    hypervisors: [
      {
        id: 1,
        host_ip: '127.0.3.1',
        hypervisor_hostname: 'h',
        hypervisor_type: 'QEMU',
        state: 'up',
        status: 'enabled',
        cpu_info: {},
        hypervisor_version: 1,
        free_disk_gb: 1,
        local_gb: 1,
      },
    ],
  },
  // Read only by Prometheus 2.
  '/compute/v2.1/os-floating-ips': {
    floating_ips: [{ id: '1', instance_id: 's', fixed_ip: '127.0.2.1', ip: '127.0.1.1' }],
  },
  '/network/v2.0/ports': { ports: [{ id: 'port', device_id: 's' }] },
  '/network/v2.0/floatingips': {
    floatingips: [
      { port_id: 'port', fixed_ip_address: '127.0.2.1', floating_ip_address: '127.0.1.1' },
      { port_id: 'vip', fixed_ip_address: '127.0.2.2', floating_ip_address: '127.0.1.2' },
    ],
  },
  '/load-balancer/v2.0/lbaas/loadbalancers': { loadbalancers: [balancer, { ...balancer, id: 'other' }] },
  '/load-balancer/v2.0/lbaas/listeners': {
    listeners: ['HTTP', 'PROMETHEUS', 'PROMETHEUS'].map((protocol, at) => ({
      protocol,
      protocol_port: 9000 + at,
      loadbalancers: [{ id: 'l' }],
    })),
  },
};

/** Adds each login's `auth` object to `logins`. */
export const openstackApi =
  (logins: unknown[]): ProviderHandler =>
  ({ path, query, headers, body }, response) => {
    const root = `http://${headers.host}`;
    if (path === '/v3/auth/tokens') {
      logins.push(JSON.parse(body).auth);
      response.setHeader('x-subject-token', 'token').statusCode = 201;
      const catalog = ['compute/v2.1', 'network/', 'load-balancer'].map((prefix) => ({
        type: prefix.split('/')[0],
        endpoints: [
          { interface: 'admin', region: 'one', url: root },
          { interface: 'public', region: 'two', url: root },
          { interface: 'public', region: 'one', url: `${root}/${prefix}` },
        ],
      }));
      return { token: { catalog } };
    }
    if (headers['x-auth-token'] !== 'token') return void response.writeHead(401).end();
    if (path !== '/compute/v2.1/servers/detail') return openstackLists[path] ?? {};
    const links = query.has('all_tenants') ? [{ rel: 'next', href: `${root}/compute/v2.1/more` }] : [];
    return { servers: [server], servers_links: links };
  };
