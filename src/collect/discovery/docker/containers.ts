/** `docker_sd_configs`: one target per network and TCP port of each container. */
import type { DockerSdConfig } from '../config/hosts.ts';
import { hostPort, type Meta, type Tags, tagMeta } from '../meta_labels.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery, DiscoveryScope } from '../target_group.ts';
import { engineDiscovery, listNetworks, socketPathOf } from './engine.ts';

interface Attachment {
  readonly NetworkID: string;
  readonly IPAddress?: string;
  readonly GlobalIPv6Address?: string;
}

interface Container {
  readonly Id: string;
  readonly Names?: string[] | null;
  readonly Image?: string;
  readonly ImageID?: string;
  readonly Labels?: Tags;
  readonly HostConfig?: { NetworkMode?: string };
  readonly NetworkSettings?: { Networks?: Record<string, Attachment | null> | null };
  readonly Ports?: { Type: string; PrivatePort: number; PublicPort?: number; IP?: string }[] | null;
}

/** A Unix socket leads to a different daemon on each machine. */
export const dockerScope = ({ host }: DockerSdConfig): DiscoveryScope => ({
  kind: socketPathOf(host) ? 'machine' : 'cluster',
});

export function createDockerDiscovery(config: DockerSdConfig, deps: DiscoveryDeps): Discovery {
  return engineDiscovery(config, deps, async (list) => {
    const containers = await list<Container>('containers/json', config.filters);
    const networks = await listNetworks(list);
    const byMode = new Map(containers.map((container) => [`container:${container.Id}`, container]));
    return containers
      .filter(({ Names }) => Names?.length)
      .map((container) => ({
        id: container.Id,
        targets: attachmentsOf(container, byMode)
          .slice(0, config.matchFirstNetwork ? 1 : undefined)
          .flatMap((attachment) =>
            targetsOf(container, attachment, networks.get(attachment.NetworkID), config),
          ),
      }));
  });
}

/** Sorted by network name. A container may use the networks of another one. */
function attachmentsOf(container: Container, byMode: ReadonlyMap<string, Container>): Attachment[] {
  const chain = new Set([container]);
  for (const { NetworkSettings, HostConfig } of chain) {
    const networks = NetworkSettings?.Networks ?? {};
    const names = Object.keys(networks).sort();
    if (names.length > 0) return names.flatMap((name) => networks[name] ?? []);
    const next = byMode.get(HostConfig?.NetworkMode ?? '');
    if (next) chain.add(next);
  }
  return [];
}

function targetsOf(
  container: Container,
  attachment: Attachment,
  network: Meta | undefined,
  config: DockerSdConfig,
): Meta[] {
  const ip = attachment.IPAddress || attachment.GlobalIPv6Address || '';
  const mode = container.HostConfig?.NetworkMode;
  const common = {
    container_id: container.Id,
    container_name: container.Names?.[0],
    container_image: container.Image,
    container_image_id: container.ImageID,
    container_network_mode: mode,
    network_ip: ip,
    ...tagMeta('container_label_', container.Labels),
    ...network,
  };
  const ports = (container.Ports ?? []).filter(({ Type }) => Type === 'tcp');
  if (ports.length === 0)
    return [
      { ...common, __address__: mode === 'host' ? config.hostNetworkingHost : hostPort(ip, config.port) },
    ];
  return ports.map(({ PrivatePort, PublicPort, IP }) => ({
    ...common,
    __address__: hostPort(ip, PrivatePort),
    port_private: PrivatePort,
    ...(PublicPort ? { port_public: PublicPort, port_public_ip: IP } : {}),
  }));
}
