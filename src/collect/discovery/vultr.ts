/** `vultr_sd_configs`: lists instances. */
import { allPages, listIn, queryString } from './api_client.ts';
import type { VultrSdConfig } from './config/clouds_hosting.ts';
import { enclosedIfAny, hostPort, type Meta } from './meta_labels.ts';
import { pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

interface Instance {
  readonly id: string;
  readonly label: string;
  readonly hostname: string;
  readonly os: string;
  readonly region: string;
  readonly plan: string;
  readonly server_status: string;
  readonly main_ip?: string;
  readonly v6_main_ip: string;
  readonly internal_ip: string;
  readonly os_id?: number;
  readonly vcpu_count?: number;
  readonly ram?: number;
  readonly disk?: number;
  readonly allowed_bandwidth?: number;
  readonly features?: string[] | null;
  readonly tags?: string[] | null;
}

export function createVultrDiscovery(config: VultrSdConfig, deps: DiscoveryDeps): Discovery {
  const root = process.env['TORCHRING_VULTR_ENDPOINT'] || 'https://api.vultr.com';
  return pollingDiscovery(config, deps, (api) => ({
    async list(signal) {
      const instances = await allPages(async (cursor) => {
        const url = `${root}/v2/instances?${queryString({ per_page: '100', cursor })}`;
        const body = await api.json<{ meta?: { links?: { next?: string } } }>({ url }, signal);
        return { items: listIn<Instance>(body, 'instances'), next: body.meta?.links?.next };
      });
      return instances.map((one) => ({ id: one.id, targets: [instanceMeta(one, config.port)] }));
    },
  }));
}

const instanceMeta = (instance: Instance, port: number): Meta => ({
  __address__: hostPort(instance.main_ip ?? '', port),
  instance_id: instance.id,
  instance_label: instance.label,
  instance_hostname: instance.hostname,
  instance_os: instance.os,
  instance_os_id: instance.os_id ?? 0,
  instance_region: instance.region,
  instance_plan: instance.plan,
  instance_server_status: instance.server_status,
  instance_main_ip: instance.main_ip,
  instance_main_ipv6: instance.v6_main_ip,
  instance_internal_ip: instance.internal_ip,
  instance_vcpu_count: instance.vcpu_count ?? 0,
  instance_ram_mb: instance.ram ?? 0,
  instance_disk_gb: instance.disk ?? 0,
  instance_allowed_bandwidth_gb: instance.allowed_bandwidth ?? 0,
  instance_features: enclosedIfAny(instance.features),
  instance_tags: enclosedIfAny(instance.tags),
});
