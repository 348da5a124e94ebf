/** `linode_sd_configs`: lists instances, and joins them with the account's IP addresses and IPv6 ranges. */
import { type ApiClient, allPages, listIn } from './api_client.ts';
import type { LinodeSdConfig } from './config/clouds_hosting.ts';
import { enclosedIfAny, hostPort, type Meta } from './meta_labels.ts';
import { type ListedObject, pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

interface Instance {
  readonly id: number;
  readonly label: string;
  readonly image: string | null;
  readonly region: string;
  readonly type: string | null;
  readonly status: string;
  readonly group?: string;
  readonly hypervisor: string;
  readonly ipv4: string[] | null;
  /** The SLAAC address, with a prefix length. */
  readonly ipv6: string | null;
  readonly tags?: string[] | null;
  readonly backups?: { enabled: boolean };
  /** Sizes are in MiB. */
  readonly specs?: Partial<Record<'disk' | 'memory' | 'transfer' | 'vcpus' | 'gpus', number>>;
}

interface Address {
  readonly address: string;
  readonly public: boolean;
  readonly rdns: string | null;
}

interface Range {
  readonly range: string;
  readonly prefix: number;
  readonly route_target: string | null;
}

interface Network {
  readonly addresses: ReadonlyMap<string, Address>;
  readonly rangesByTarget: ReadonlyMap<string | null, readonly Range[]>;
}

export function createLinodeDiscovery(config: LinodeSdConfig, deps: DiscoveryDeps): Discovery {
  return pollingDiscovery(config, deps, (api) => ({
    list: (signal) =>
      listInstances(config, api, signal).catch((error: unknown) => {
        if (!signal.aborted) deps.metrics.providers.linodeFailures.inc();
        throw error;
      }),
  }));
}

/** Prometheus reads `LINODE_URL` too, in which the scheme is optional. */
function apiRoot(): string {
  const root = (process.env['LINODE_URL'] || 'api.linode.com').replace(/\/$/, '');
  return root.includes('://') ? root : `https://${root}`;
}

async function listInstances(
  config: LinodeSdConfig,
  api: ApiClient,
  signal: AbortSignal,
): Promise<ListedObject[]> {
  const headers = config.region ? { 'x-filter': JSON.stringify({ region: config.region }) } : {};
  const list = <T>(path: string): Promise<T[]> =>
    allPages(async (token) => {
      const page = Number(token || 1);
      const url = `${apiRoot()}/v4/${path}?page=${page}&page_size=500`;
      const body = await api.json<{ pages: number }>({ url, headers }, signal);
      return { items: listIn<T>(body, 'data'), next: page < body.pages ? String(page + 1) : undefined };
    });
  const instances = await list<Instance>('linode/instances');
  const network: Network = {
    addresses: new Map((await list<Address>('networking/ips')).map((ip) => [ip.address, ip])),
    rangesByTarget: Map.groupBy(await list<Range>('networking/ipv6/ranges'), (range) => range.route_target),
  };
  return instances.map((instance) => ({
    id: String(instance.id),
    targets: instance.ipv4?.length
      ? [{ ...instanceMeta(instance, config), ...addressMeta(instance, network, config) }]
      : [],
  }));
}

function instanceMeta(instance: Instance, { tagSeparator }: LinodeSdConfig): Meta {
  const { disk = 0, memory = 0, transfer = 0, vcpus = 0, gpus = 0 } = instance.specs ?? {};
  return {
    instance_id: instance.id,
    instance_label: instance.label,
    image: instance.image,
    region: instance.region,
    type: instance.type,
    status: instance.status,
    group: instance.group,
    hypervisor: instance.hypervisor,
    backups: instance.backups?.enabled ? 'enabled' : 'disabled',
    gpus,
    specs_disk_bytes: disk * 2 ** 20,
    specs_memory_bytes: memory * 2 ** 20,
    specs_transfer_bytes: transfer * 2 ** 30,
    specs_vcpus: vcpus,
    tags: enclosedIfAny(instance.tags, tagSeparator),
  };
}

function addressMeta(
  instance: Instance,
  { addresses, rangesByTarget }: Network,
  { port, tagSeparator }: LinodeSdConfig,
): Meta {
  const ipv4 = (instance.ipv4 ?? []).flatMap((address) => addresses.get(address) ?? []);
  const publicIp = ipv4.find((ip) => ip.public);
  const privateIp = ipv4.find((ip) => !ip.public);
  const extra = ipv4.filter((ip) => ip !== publicIp && ip !== privateIp).map(({ address }) => address);
  const slaac = instance.ipv6?.split('/')[0];
  const ipv6 = slaac ? addresses.get(slaac) : undefined;
  const ranges = slaac ? rangesByTarget.get(slaac) : undefined;
  const rdns = (ip: Address | undefined) => (ip?.rdns === 'null' ? undefined : ip?.rdns);
  return {
    __address__: hostPort(publicIp?.address ?? '', port),
    public_ipv4: publicIp?.address,
    public_ipv4_rdns: rdns(publicIp),
    private_ipv4: privateIp?.address,
    private_ipv4_rdns: rdns(privateIp),
    public_ipv6: ipv6?.address,
    public_ipv6_rdns: rdns(ipv6),
    extra_ips: enclosedIfAny(extra, tagSeparator),
    ipv6_ranges: enclosedIfAny(
      ranges?.map(({ range, prefix }) => `${range}/${prefix}`),
      tagSeparator,
    ),
  };
}
