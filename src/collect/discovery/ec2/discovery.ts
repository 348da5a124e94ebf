/** `ec2_sd_configs`: lists instances through the EC2 Query API. */
import { errorText } from '../../../lib/base/index.ts';
import { type ApiClient, allPages } from '../api_client.ts';
import { AwsApi } from '../aws_api.ts';
import type { AwsFilter, Ec2SdConfig } from '../config/clouds_aws.ts';
import { type ListedObject, type Lister, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { type Instance, instanceMeta, itemsOf, type XmlList } from './labels.ts';

/** Small enough that parsing one page does not delay gossip. */
const pageSize = 100;

export interface InstancesPage {
  readonly reservationSet?: XmlList<{ ownerId?: string; instancesSet?: XmlList<Instance> }>;
  readonly nextToken?: string;
}

interface Zones {
  readonly availabilityZoneInfo?: XmlList<{ zoneName: string; zoneId?: string }>;
}

export function createEc2Discovery(config: Ec2SdConfig, deps: DiscoveryDeps): Discovery {
  return pollingDiscovery(config, deps, (api) => new Ec2Lister(config, api, deps));
}

class Ec2Lister implements Lister {
  readonly #config: Ec2SdConfig;
  readonly #api: AwsApi;
  readonly #deps: DiscoveryDeps;
  #zoneIds: ReadonlyMap<string | undefined, string | undefined> | undefined;

  constructor(config: Ec2SdConfig, api: ApiClient, deps: DiscoveryDeps) {
    this.#config = config;
    this.#api = new AwsApi('ec2', config, api, deps);
    this.#deps = deps;
  }

  async list(signal: AbortSignal): Promise<ListedObject[]> {
    const parameters = { MaxResults: String(pageSize), ...filterParameters(this.#config.filters) };
    this.#zoneIds ??= await this.#readZoneIds(signal);
    return allPages(async (token) => {
      const page = await this.#api.query<InstancesPage>(
        'DescribeInstances',
        token ? { ...parameters, NextToken: token } : parameters,
        signal,
      );
      return { items: this.#objectsOf(page, await this.#api.region(signal)), next: page.nextToken };
    }).catch((error: unknown) => {
      this.#api.reset();
      throw error;
    });
  }

  #objectsOf(page: InstancesPage, region: string): ListedObject[] {
    return itemsOf(page.reservationSet).flatMap(({ ownerId, instancesSet }) =>
      itemsOf(instancesSet).flatMap((instance) => {
        const meta = instanceMeta(instance, this.#config.port);
        if (meta === undefined) return [];
        const zoneId = this.#zoneIds?.get(instance.placement?.availabilityZone);
        // The copy keeps label values from retaining the whole response, of which they are slices.
        return structuredClone({
          id: instance.instanceId,
          targets: [{ ...meta, region, owner_id: ownerId, availability_zone_id: zoneId }],
        });
      }),
    );
  }

  /** The permission for this call is optional. */
  async #readZoneIds(signal: AbortSignal) {
    try {
      const zones = await this.#api.query<Zones>('DescribeAvailabilityZones', {}, signal);
      return new Map(itemsOf(zones.availabilityZoneInfo).map(({ zoneName, zoneId }) => [zoneName, zoneId]));
    } catch (error) {
      this.#deps.log.debug({ err: errorText(error) }, 'Failed to list EC2 availability zones');
      return undefined;
    }
  }
}

export function filterParameters(filters: readonly AwsFilter[]): Record<string, string> {
  const parameters: Record<string, string> = {};
  for (const [i, { name, values }] of filters.entries()) {
    parameters[`Filter.${i + 1}.Name`] = name;
    for (const [j, value] of values.entries()) parameters[`Filter.${i + 1}.Value.${j + 1}`] = value;
  }
  return parameters;
}
