/** `oci_sd_configs`: lists the compute instances of Oracle Cloud compartments. */
import { errorText } from '../../../lib/base/index.ts';
import type { Renewable } from '../../../lib/http/index.ts';
import { type ApiClient, allPages, listIn, queryString } from '../api_client.ts';
import type { OciSdConfig } from '../config/clouds_enterprise.ts';
import { failureOf, hasStatus } from '../errors.ts';
import type { Meta } from '../meta_labels.ts';
import { isUnavailable, ObjectReader, type ObjectToRead } from '../object_reader.ts';
import { type ListedObject, type Lister, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { ociPrincipal, type Principal } from './credentials.ts';
import { type Instance, instanceTargets, type Vnic } from './labels.ts';
import { serviceUrl } from './regions.ts';
import { signedGet } from './signature.ts';

interface Attachment {
  readonly instanceId: string;
  readonly vnicId?: string | null;
  readonly lifecycleState: string;
}

export function createOciDiscovery(config: OciSdConfig, deps: DiscoveryDeps): Discovery {
  return pollingDiscovery(config, deps, (api) => new OciLister(config, api, deps));
}

class OciLister implements Lister {
  readonly #config: OciSdConfig;
  readonly #api: ApiClient;
  readonly #deps: DiscoveryDeps;
  readonly #principal: Renewable<Principal>;
  readonly #reader: ObjectReader;

  constructor(config: OciSdConfig, api: ApiClient, deps: DiscoveryDeps) {
    this.#config = config;
    this.#api = api;
    this.#deps = deps;
    this.#principal = ociPrincipal(config, api, deps);
    this.#reader = new ObjectReader(config.mechanism, deps);
  }

  async list(signal: AbortSignal, onFailure: (error: Error) => void): Promise<ListedObject[]> {
    const { tenancy } = await this.#principal.get(signal);
    const named = this.#config.compartments;
    const instances: ObjectToRead[][] = [];
    for (const id of named.length > 0 ? new Set(named) : await this.#compartments(tenancy, signal))
      instances.push(await this.#instances(id, tenancy, signal));
    return this.#reader.read(instances.flat(), signal, onFailure);
  }

  /** The tenancy and all active compartments below it. */
  async #compartments(tenancy: string, signal: AbortSignal): Promise<Set<string>> {
    // The iteration also visits what is added during it.
    const found = new Set([tenancy]);
    for (const compartmentId of found) {
      try {
        const query = { compartmentId, accessLevel: 'ACCESSIBLE', compartmentIdInSubtree: 'false' };
        const children = await this.#all<{ id: string; lifecycleState: string }>(
          'compartments',
          query,
          signal,
        );
        for (const { id, lifecycleState } of children) if (lifecycleState === 'ACTIVE') found.add(id);
      } catch (error) {
        if (!isUnavailable(error)) throw error;
        this.#deps.log.warn(
          { mechanism: 'oci', compartment: compartmentId, err: errorText(error) },
          'Service discovery skips the children of a compartment that it cannot list',
        );
      }
    }
    return found;
  }

  async #instances(compartmentId: string, tenancy: string, signal: AbortSignal): Promise<ObjectToRead[]> {
    const instances = await this.#all<Instance>('instances', { compartmentId }, signal).catch(
      (error: unknown) => {
        throw failureOf(`list the compartment ${compartmentId}`, error);
      },
    );
    // One list for the compartment saves a request for each instance.
    let attachments: Promise<Map<string, Attachment[]>> | undefined;
    const readTargets = async (instance: Instance): Promise<Meta[]> => {
      attachments ??= this.#all<Attachment>('vnicAttachments', { compartmentId }, signal).then((all) =>
        Map.groupBy(all, ({ instanceId }) => instanceId),
      );
      for (const { vnicId, lifecycleState } of (await attachments).get(instance.id) ?? []) {
        if (!vnicId || lifecycleState !== 'ATTACHED') continue;
        const { body: vnic } = await this.#get<Vnic>(`vnics/${encodeURIComponent(vnicId)}`, signal);
        if (vnic.isPrimary) return instanceTargets(instance, vnic, tenancy, this.#config.port);
      }
      return [];
    };
    return instances.map((instance) => ({ id: instance.id, readTargets: () => readTargets(instance) }));
  }

  #all<T>(resource: string, query: Record<string, string>, signal: AbortSignal): Promise<T[]> {
    return allPages(async (page) => {
      const path = `${resource}?${queryString({ ...query, limit: '100', page })}`;
      const { body, headers } = await this.#get(path, signal);
      return { items: listIn<T>(body), next: headers['opc-next-page']?.toString() };
    });
  }

  /** When the server rejects a token, the request is repeated once with a new one. */
  async #get<T>(path: string, signal: AbortSignal) {
    const send = async () => {
      const principal = await this.#principal.get(signal);
      const root = serviceUrl(path.startsWith('compartments') ? 'identity' : 'iaas', principal.region);
      const request = signedGet(`${root}/20160918/${path}`, principal, this.#deps.clock.nowMs());
      return this.#api.jsonResponse<T>(request, signal);
    };
    try {
      return await send();
    } catch (error) {
      if (hasStatus(error, 401) && this.#principal.refused()) return send();
      throw error;
    }
  }
}
