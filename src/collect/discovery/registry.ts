/** The registry of discovery mechanisms. To add one, write its file and list it in `mechanisms`. */

import { createAzureDiscovery } from './azure/discovery.ts';
import type { DiscoveryConfig, MechanismName } from './config/sections.ts';
import { createConsulDiscovery } from './consul/discovery.ts';
import { createDigitalOceanDiscovery } from './digitalocean.ts';
import { createDnsDiscovery } from './dns/discovery.ts';
import { createDockerDiscovery, dockerScope } from './docker/containers.ts';
import { createSwarmDiscovery } from './docker/swarm.ts';
import { createEc2Discovery } from './ec2/discovery.ts';
import { createEcsDiscovery } from './ecs/discovery.ts';
import { createEurekaDiscovery } from './eureka/discovery.ts';
import { createFileDiscovery } from './file.ts';
import { createGceDiscovery } from './gce/discovery.ts';
import { createHetznerDiscovery } from './hetzner.ts';
import { createHttpDiscovery } from './http.ts';
import { createIonosDiscovery } from './ionos.ts';
import { createKubernetesDiscovery, kubernetesScope } from './kubernetes/discovery.ts';
import { createLinodeDiscovery } from './linode.ts';
import { createNomadDiscovery } from './nomad.ts';
import { createOciDiscovery } from './oci/discovery.ts';
import { createOpenstackDiscovery } from './openstack/discovery.ts';
import { createOvhcloudDiscovery } from './ovhcloud.ts';
import { createPuppetDbDiscovery } from './puppetdb.ts';
import type { DiscoveryDeps } from './refresh.ts';
import { createScalewayDiscovery } from './scaleway/discovery.ts';
import { createStaticDiscovery } from './static.ts';
import type { Discovery, DiscoveryScope } from './target_group.ts';
import { createVultrDiscovery } from './vultr.ts';

interface Section {
  readonly mechanism: string;
}

interface Mechanism<Config> {
  create(config: Config, deps: DiscoveryDeps): Discovery;
  /** By default, one node discovers for the whole cluster. */
  scope?(config: Config): DiscoveryScope;
}

const everyNode = (): DiscoveryScope => ({ kind: 'everyNode' });

const mechanisms: { readonly [Config in DiscoveryConfig as Config['mechanism']]?: Mechanism<Config> } = {
  azure: { create: createAzureDiscovery },
  consul: { create: createConsulDiscovery },
  digitalocean: { create: createDigitalOceanDiscovery },
  dns: { create: createDnsDiscovery },
  docker: { create: createDockerDiscovery, scope: dockerScope },
  dockerswarm: { create: createSwarmDiscovery },
  ec2: { create: createEc2Discovery },
  ecs: { create: createEcsDiscovery },
  eureka: { create: createEurekaDiscovery },
  file: { create: createFileDiscovery, scope: everyNode },
  gce: { create: createGceDiscovery },
  hetzner: { create: createHetznerDiscovery },
  http: { create: createHttpDiscovery },
  ionos: { create: createIonosDiscovery },
  kubernetes: { create: createKubernetesDiscovery, scope: kubernetesScope },
  linode: { create: createLinodeDiscovery },
  nomad: { create: createNomadDiscovery },
  oci: { create: createOciDiscovery },
  openstack: { create: createOpenstackDiscovery },
  ovhcloud: { create: createOvhcloudDiscovery },
  puppetdb: { create: createPuppetDbDiscovery },
  scaleway: { create: createScalewayDiscovery },
  static: { create: createStaticDiscovery, scope: everyNode },
  vultr: { create: createVultrDiscovery },
};

const byName = new Map<string, Mechanism<Section>>(Object.entries(mechanisms));

/** `aws` sections are read as the mechanism of their role. */
export const supportedMechanisms: readonly string[] = ['aws', ...byName.keys()];

/** Returns undefined for a mechanism that is not supported. */
export function createDiscovery(config: Section, deps: DiscoveryDeps): Discovery | undefined {
  return byName.get(config.mechanism)?.create(config, deps);
}

export function discoveryScope(config: Section): DiscoveryScope {
  return byName.get(config.mechanism)?.scope?.(config) ?? { kind: 'cluster' };
}

/** The unsupported mechanisms among `configs`, sorted and without duplicates. */
export function unsupportedMechanisms(configs: readonly DiscoveryConfig[]): readonly MechanismName[] {
  const names = new Set(configs.map(({ mechanism }) => mechanism).filter((name) => !byName.has(name)));
  return [...names].toSorted();
}
