/** `ec2_sd_configs`: lists instances through the EC2 Query API. */
import { errorText } from '../../../lib/base/index.ts';
import { httpClient } from '../../../lib/config/index.ts';
import { type AwsSigner, createAwsSigner } from '../../../lib/http/index.ts';
import { ApiClient, allPages } from '../api_client.ts';
import type { Ec2SdConfig } from '../config/clouds_aws.ts';
import { type ListedObject, type Lister, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { withDeadline } from '../waiting.ts';
import { type Instance, instanceMeta, itemsOf, type XmlList } from './labels.ts';

/** Small enough that parsing one page does not delay gossip. */
const pageSize = 100;
const metadataTimeoutMs = 5_000;

interface InstancesPage {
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
  readonly #api: ApiClient;
  readonly #deps: DiscoveryDeps;
  #signer: AwsSigner | undefined;
  #zoneIds: ReadonlyMap<string | undefined, string | undefined> | undefined;

  constructor(config: Ec2SdConfig, api: ApiClient, deps: DiscoveryDeps) {
    this.#config = config;
    this.#api = api;
    this.#deps = deps;
  }

  async list(signal: AbortSignal): Promise<ListedObject[]> {
    const signer = this.#signer ?? (await this.#openSigner(signal));
    // After a failure, the next refresh looks for credentials again.
    this.#signer = undefined;
    const parameters: Record<string, string> = { MaxResults: String(pageSize) };
    for (const [i, { name, values }] of this.#config.filters.entries()) {
      parameters[`Filter.${i + 1}.Name`] = name;
      for (const [j, value] of values.entries()) parameters[`Filter.${i + 1}.Value.${j + 1}`] = value;
    }
    this.#zoneIds ??= await this.#readZoneIds(signer, signal);
    const objects = await allPages(async (token) => {
      const page = await this.#call<InstancesPage>(
        signer,
        'DescribeInstances',
        token ? { ...parameters, NextToken: token } : parameters,
        signal,
      );
      return { items: this.#objectsOf(page, signer.region), next: page.nextToken };
    });
    this.#signer = signer;
    return objects;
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
  async #readZoneIds(signer: AwsSigner, signal: AbortSignal) {
    try {
      const zones = await this.#call<Zones>(signer, 'DescribeAvailabilityZones', {}, signal);
      return new Map(itemsOf(zones.availabilityZoneInfo).map(({ zoneName, zoneId }) => [zoneName, zoneId]));
    } catch (error) {
      this.#deps.log.debug({ err: errorText(error) }, 'Failed to list EC2 availability zones');
      return undefined;
    }
  }

  async #call<T>(
    signer: AwsSigner,
    action: string,
    parameters: Record<string, string>,
    signal: AbortSignal,
  ): Promise<T> {
    const endpoint = this.#config.endpoint || signer.endpoint;
    const url = endpoint.includes('://') ? endpoint : `https://${endpoint}`;
    const body = new URLSearchParams({ Action: action, Version: '2016-11-15', ...parameters }).toString();
    const request = {
      method: 'POST',
      url,
      body,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
    } as const;
    const headers = await withDeadline(this.#deps.clock, signal, (limited) => signer.sign(request, limited));
    const { text } = await this.#api.request({ ...request, headers }, signal);
    const { parseResponse } = await import('./xml.ts');
    return parseResponse<T>(action, text);
  }

  async #openSigner(signal: AbortSignal): Promise<AwsSigner> {
    const open = (region: string): Promise<AwsSigner> =>
      createAwsSigner(
        { ...this.#config, region, useFipsStsEndpoint: false, serviceName: '' },
        'ec2',
        this.#deps.clock,
      );
    try {
      return await open(this.#config.region);
    } catch (error) {
      if (this.#config.region !== '' || process.env['AWS_EC2_METADATA_DISABLED'] === 'true') throw error;
      return open(await ownRegion(this.#deps, signal));
    }
  }
}

/** The region of the instance that this node runs on, from IMDSv2. */
async function ownRegion(deps: DiscoveryDeps, signal: AbortSignal): Promise<string> {
  const root = process.env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] || 'http://169.254.169.254';
  const api = new ApiClient(httpClient().initial(), deps);
  const read = async (
    method: 'GET' | 'PUT',
    path: string,
    headers: Record<string, string>,
  ): Promise<string> =>
    (
      await api.request(
        { method, url: new URL(path, root).href, headers, timeoutMs: metadataTimeoutMs },
        signal,
      )
    ).text;
  try {
    const token = await read('PUT', '/latest/api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' });
    return await read('GET', '/latest/meta-data/placement/region', { 'x-aws-ec2-metadata-token': token });
  } catch (cause) {
    throw new Error(
      `no region is configured, and the instance metadata is unavailable: ${errorText(cause)}`,
      { cause },
    );
  } finally {
    await api.close();
  }
}
