/** `azure_sd_configs`: lists virtual machines and scale sets through Azure Resource Manager. */
import { type ApiClient, allPages } from '../api_client.ts';
import type { AzureSdConfig } from '../config/clouds_enterprise.ts';
import { ApiError, hasStatus } from '../errors.ts';
import { hostPort, type Meta, type Tags, tagMeta } from '../meta_labels.ts';
import { type ListedObject, type Lister, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { type GetJson, tokenClient } from '../token_client.ts';
import { azureCloud } from './clouds.ts';
import { resourceManagerTokens } from './credentials.ts';

const apiVersions = { compute: '2024-03-01', network: '2023-05-01', scaleSetNetwork: '2018-10-01' };
const parallelRequests = 16;
/** Each interface costs a request, so it is cached for this many refreshes and up to three more, as in Prometheus. */
const cachedRefreshes = 10;

interface Machine {
  readonly id: string;
  readonly name: string;
  readonly location?: string;
  readonly tags?: Tags;
  readonly scaleSet?: string;
  readonly properties?: {
    instanceView?: { statuses?: { code?: string }[] };
    hardwareProfile?: { vmSize?: string };
    osProfile?: { computerName?: string };
    storageProfile?: { osDisk?: { osType?: string } };
    networkProfile?: { networkInterfaces?: { id: string }[] };
  };
}

interface ScaleSet {
  readonly id: string;
  readonly name: string;
  readonly properties?: { orchestrationMode?: string };
}

interface IpConfiguration {
  readonly privateIPAddress?: string;
  readonly publicIPAddress?: { properties?: { ipAddress?: string } };
}

interface NetworkInterface {
  /** Absent while the machine is deallocated. */
  readonly primary?: boolean;
  readonly ipConfigurations?: { properties?: IpConfiguration }[];
}

export function createAzureDiscovery(config: AzureSdConfig, deps: DiscoveryDeps): Discovery {
  return pollingDiscovery(config, deps, (api) => new AzureLister(config, api, deps));
}

class AzureLister implements Lister {
  readonly #config: AzureSdConfig;
  readonly #deps: DiscoveryDeps;
  readonly #getJson: GetJson;
  readonly #interfaces = new Map<string, { readonly value: NetworkInterface; refreshesLeft: number }>();
  /** By the machine's ID in lower case. */
  #powerStates = new Map<string, string | undefined>();

  constructor(config: AzureSdConfig, api: ApiClient, deps: DiscoveryDeps) {
    this.#config = config;
    this.#deps = deps;
    this.#getJson = tokenClient(api, () => resourceManagerTokens(config));
  }

  async list(signal: AbortSignal): Promise<ListedObject[]> {
    for (const [id, cached] of this.#interfaces)
      if (--cached.refreshesLeft === 0) this.#interfaces.delete(id);
    try {
      const machines = await this.#machines(signal);
      await this.#listPowerStates(signal);
      const objects: ListedObject[] = [];
      while (machines.length > 0) {
        const batch = machines.splice(0, parallelRequests).map(async (machine) => ({
          id: machine.id,
          targets: await this.#targets(machine, AbortSignal.any([signal])),
        }));
        objects.push(...(await Promise.all(batch)));
      }
      return objects;
    } catch (error) {
      if (!signal.aborted) this.#deps.metrics.providers.azureFailures.inc();
      throw error;
    }
  }

  async #machines(signal: AbortSignal): Promise<Machine[]> {
    const { subscriptionId, resourceGroup } = this.#config;
    const group = resourceGroup && `/resourceGroups/${encodeURIComponent(resourceGroup)}`;
    const compute = `/subscriptions/${encodeURIComponent(subscriptionId)}${group}/providers/Microsoft.Compute`;
    const machines = await this.#all<Machine>(`${compute}/virtualMachines`, signal);
    for (const { id, name, properties } of await this.#all<ScaleSet>(
      `${compute}/virtualMachineScaleSets`,
      signal,
    )) {
      // A flexible scale set refuses this parameter. Its machines are also listed by themselves.
      const expand = properties?.orchestrationMode === 'Flexible' ? '' : '&$expand=instanceView';
      for (const machine of await this.#all<Machine>(`${id}/virtualMachines`, signal, expand))
        machines.push({ ...machine, scaleSet: name });
    }
    return machines;
  }

  /** Only the list of a whole subscription has them. If it fails, the previous states stay, and so do the targets. */
  async #listPowerStates(signal: AbortSignal): Promise<void> {
    const path = `/subscriptions/${encodeURIComponent(this.#config.subscriptionId)}/providers/Microsoft.Compute/virtualMachines`;
    try {
      const machines = await this.#all<Machine>(path, signal, '&statusOnly=true');
      this.#powerStates = new Map(machines.map((one) => [one.id.toLowerCase(), powerStateOf(one)]));
    } catch (error) {
      signal.throwIfAborted();
      this.#deps.metrics.providers.azureFailures.inc();
      this.#deps.log.warn(
        { err: error },
        'Failed to list the power states of Azure machines; keeping the previous ones',
      );
    }
  }

  async #targets(machine: Machine, signal: AbortSignal): Promise<Meta[]> {
    for (const { id } of machine.properties?.networkProfile?.networkInterfaces ?? []) {
      const { primary, ipConfigurations } = await this.#networkInterface(id, signal);
      const ip = ipConfigurations?.[0]?.properties;
      if (!primary || !ip?.privateIPAddress) continue;
      return [
        {
          ...machineMeta(machine),
          __address__: hostPort(ip.privateIPAddress, this.#config.port),
          subscription_id: this.#config.subscriptionId,
          tenant_id: this.#config.tenantId,
          machine_state: powerStateOf(machine) ?? this.#powerStates.get(machine.id.toLowerCase()),
          machine_private_ip: ip.privateIPAddress,
          machine_public_ip: ip.publicIPAddress?.properties?.ipAddress,
        },
      ];
    }
    return [];
  }

  async #networkInterface(id: string, signal: AbortSignal): Promise<NetworkInterface> {
    const cached = this.#interfaces.get(id);
    if (cached) {
      this.#deps.metrics.providers.azureCacheHits.inc();
      return cached.value;
    }
    const version = /\/virtualMachineScaleSets\//i.test(id)
      ? apiVersions.scaleSetNetwork
      : apiVersions.network;
    try {
      const { properties: value = {} } = await this.#get<{ properties?: NetworkInterface }>(
        `${id}?api-version=${version}&$expand=IPConfigurations/PublicIPAddress`,
        signal,
      );
      if (value.primary !== undefined)
        this.#interfaces.set(id, { value, refreshesLeft: cachedRefreshes + this.#deps.random.below(4) });
      return value;
    } catch (error) {
      // The machine was deleted after it was listed.
      if (hasStatus(error, 404)) return {};
      throw error;
    }
  }

  #all<T>(path: string, signal: AbortSignal, parameters = ''): Promise<T[]> {
    return allPages(async (link) => {
      const { value, nextLink } = await this.#get<{ value?: T[]; nextLink?: string }>(
        link || `${path}?api-version=${apiVersions.compute}${parameters}`,
        signal,
      );
      if (!Array.isArray(value)) throw new ApiError(0, `the response for ${path} is not a list`);
      return { items: value, next: nextLink };
    });
  }

  #get<T>(link: string, signal: AbortSignal): Promise<T> {
    const root = new URL(azureCloud(this.#config.environment).resourceManager);
    const url = new URL(link, root);
    if (url.origin !== root.origin)
      throw new ApiError(0, `refusing to send the access token to ${url.origin}`);
    return this.#getJson<T>(url.href, signal);
  }
}

const powerStateOf = ({ properties }: Machine): string | undefined =>
  properties?.instanceView?.statuses
    ?.find(({ code }) => code?.startsWith('PowerState/'))
    ?.code?.split('/')[1];

const machineMeta = ({ id, name, location, scaleSet, tags, properties }: Machine): Meta => ({
  machine_id: id,
  machine_name: name,
  machine_location: location,
  machine_resource_group: /\/resourceGroups\/([^/]+)/i.exec(id)?.[1],
  machine_scale_set: scaleSet,
  machine_computer_name: properties?.osProfile?.computerName,
  machine_os_type: properties?.storageProfile?.osDisk?.osType,
  machine_size: properties?.hardwareProfile?.vmSize,
  ...tagMeta('machine_tag_', tags),
});
