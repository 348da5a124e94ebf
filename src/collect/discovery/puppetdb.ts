/** `puppetdb_sd_configs`: one target for each resource that a PQL query returns. */
import { Pace } from '../../lib/base/index.ts';
import { formatFloatG } from '../../lib/model/index.ts';
import { listIn } from './api_client.ts';
import type { PuppetDbSdConfig } from './config/hosts.ts';
import { enclosedIfAny, hostPort, type Meta, sanitize } from './meta_labels.ts';
import { type ListedObject, pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

/** A query may select only some of the fields. */
interface Resource
  extends Partial<
    Record<'certname' | 'resource' | 'type' | 'title' | 'file' | 'environment', string | null>
  > {
  readonly exported?: boolean | null;
  readonly tags?: readonly string[] | null;
  readonly parameters?: object | null;
}

export function createPuppetDbDiscovery(config: PuppetDbSdConfig, deps: DiscoveryDeps): Discovery {
  const request = {
    method: 'POST',
    url: config.url.replace(/\/*(\?|$)/, '/pdb/query/v4$1'),
    headers: { accept: 'application/json', 'content-type': 'application/json' },
    body: JSON.stringify({ query: config.query }),
  } as const;
  return pollingDiscovery(config, deps, (api) => ({
    async list(signal) {
      const resources = listIn<Resource>(await api.json(request, signal));
      const pace = new Pace(deps.clock, signal);
      const objects: ListedObject[] = [];
      for (const [id, ofHost] of Map.groupBy(resources, ({ certname }) => certname ?? '')) {
        objects.push({ id, targets: ofHost.map((one) => resourceMeta(one, config)) });
        if (pace.due) await pace.pause();
      }
      return objects;
    },
  }));
}

const resourceMeta = (one: Resource, { query, port, includeParameters }: PuppetDbSdConfig): Meta => ({
  __address__: hostPort(one.certname ?? '', port),
  query,
  certname: one.certname,
  resource: one.resource,
  type: one.type,
  title: one.title,
  exported: one.exported === true,
  file: one.file,
  environment: one.environment,
  tags: enclosedIfAny(one.tags),
  ...(includeParameters && Object.fromEntries(flattened('parameter', one.parameters))),
});

function flattened(name: string, value: unknown): [string, string][] {
  if (Array.isArray(value)) return [[name, value.map(scalarText).join()]];
  if (typeof value !== 'object') return [[name, scalarText(value)]];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => flattened(`${name}_${sanitize(key)}`, inner));
}

function scalarText(value: unknown): string {
  if (typeof value === 'number') return formatFloatG(value);
  return typeof value === 'string' || typeof value === 'boolean' ? String(value) : '';
}
