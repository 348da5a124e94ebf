/**
 * The Alertmanagers that /api/v1/alertmanagers lists: the cluster's own, and those of `alerting.alertmanagers` as discovery
 * finds and relabeling leaves them.
 */
import { posix } from 'node:path';
import { type CreateDiscovery, DiscoveryManager } from '../../actors/index.ts';
import { createPostClient, type PostClient } from '../../alerts/alertmanager/index.ts';
import type { DiscoveryDeps } from '../../collect/discovery/index.ts';
import { Relabeler } from '../../collect/scrape/settings.ts';
import { Gauge, predecessors, type Registry } from '../../lib/base/index.ts';
import { fromFlat, LabelsBuilder } from '../../lib/model/index.ts';
import type { ActorSystem } from '../../lib/runtime/index.ts';
import { AlertmanagerTrials } from './alertmanager_trials.ts';
import type { AlertmanagerEndpointConfig } from './endpoint_config.ts';
import { withSigV4 } from './signed_client.ts';

/** Targets and their common labels, each as names and values in turn. */
interface FoundGroup {
  readonly targets: readonly (readonly string[])[];
  readonly labels: readonly string[];
}

interface Section {
  readonly endpoint: AlertmanagerEndpointConfig;
  readonly relabeler: Relabeler;
  readonly alertRelabeler: Relabeler;
  readonly client: PostClient;
}

/** Where alerts are to be posted, and how. */
export interface AlertReceiver extends Pick<Section, 'alertRelabeler' | 'client'> {
  /** The section and the URL. It stays the same through a reload. */
  readonly id: string;
  readonly url: string;
  readonly timeoutMs: number;
}

interface Endpoints {
  readonly active: readonly string[];
  readonly dropped: readonly string[];
}

/**
 * Names the sections as Prometheus does in its metrics. A section keeps its name when others are added or removed:
 * discovery keeps a name's targets until its new settings have found theirs, and those must not get another section's
 * credentials.
 */
function sectionNames(
  before: ReadonlyMap<string, Section>,
  endpoints: readonly AlertmanagerEndpointConfig[],
): string[] {
  const names = new Map([...before].map(([name, { endpoint }]) => [endpoint, name]));
  const kept = predecessors(
    [...names.keys()],
    endpoints,
    (endpoint) => JSON.stringify(endpoint),
    (endpoint) => JSON.stringify(endpoint.serviceDiscoveryConfigs),
    () => '',
  ).map((endpoint) => endpoint && names.get(endpoint));
  const unused = endpoints.map((_, index) => `config-${index}`).filter((name) => !kept.includes(name));
  return kept.map((name) => name ?? (unused.shift() as string));
}

export class AlertmanagerEndpoints {
  readonly outside: AlertmanagerTrials = new AlertmanagerTrials(() => this.receivers());
  readonly #own: () => string | undefined;
  readonly #deps: DiscoveryDeps;
  readonly #discovery: DiscoveryManager;
  #sections: ReadonlyMap<string, Section> = new Map();
  readonly #found = new Map<string, readonly FoundGroup[]>();

  /** `own` returns the URL of the built-in Alertmanager on the leader, if there is one. */
  constructor(
    own: () => string | undefined,
    {
      system,
      registry,
      discovery,
      create,
    }: { system: ActorSystem; registry: Registry; discovery: DiscoveryDeps; create?: CreateDiscovery },
  ) {
    this.#own = own;
    this.#deps = discovery;
    this.#discovery = new DiscoveryManager(
      system,
      discovery,
      {
        name: 'notify',
        onGroups: (name, groups) => this.#found.set(name, groups),
      },
      create,
    );
    const count = (): number => this.list().active.length;
    new Gauge({
      name: 'prometheus_notifications_alertmanagers_discovered',
      help: 'The number of alertmanagers discovered and active.',
      registers: [registry],
      collect() {
        this.set(count());
      },
    });
  }

  /** The replaced clients are not closed, since they may still have alerts to send. Their idle connections time out. */
  configure(endpoints: readonly AlertmanagerEndpointConfig[]): void {
    const names = sectionNames(this.#sections, endpoints);
    this.#sections = new Map(
      endpoints.map((endpoint, index) => [
        names[index] as string,
        {
          endpoint,
          relabeler: new Relabeler(endpoint.relabelConfigs),
          alertRelabeler: new Relabeler(endpoint.alertRelabelConfigs),
          client: this.outside.watch(
            withSigV4(createPostClient(endpoint.httpClientConfig), endpoint.sigv4, this.#deps.clock),
          ),
        },
      ]),
    );
    for (const name of this.#found.keys()) if (!this.#sections.has(name)) this.#found.delete(name);
    this.#discovery.configure(
      endpoints.map(({ serviceDiscoveryConfigs }, index) => ({
        jobName: names[index] as string,
        serviceDiscoveryConfigs,
      })),
    );
  }

  /** The active ones of the configuration, without the cluster's own. */
  receivers(): AlertReceiver[] {
    return [...this.#sections].flatMap(([name, section]) => {
      const { alertRelabeler, client, endpoint } = section;
      const { timeoutMs } = endpoint;
      return this.#activeOf(name, section).map((url) => ({
        id: `${name} ${url}`,
        url,
        timeoutMs,
        alertRelabeler,
        client,
      }));
    });
  }

  #activeOf(name: string, section: Section): string[] {
    const groups = this.#found.get(name) ?? [];
    return [...new Set(groups.flatMap((group) => this.#endpointsOf(group, section).active))];
  }

  /** URLs; as with Prometheus, each active one once for each section that has it. */
  list(): Endpoints {
    const own = this.#own();
    const active = own === undefined ? [] : [own];
    const dropped: string[] = [];
    for (const [name, section] of this.#sections) {
      active.push(...this.#activeOf(name, section));
      for (const group of this.#found.get(name) ?? [])
        dropped.push(...this.#endpointsOf(group, section).dropped);
    }
    return { active, dropped };
  }

  /** As in Prometheus, a group with an invalid address is ignored as a whole. */
  #endpointsOf({ targets, labels }: FoundGroup, { endpoint, relabeler }: Section): Endpoints {
    const [active, dropped]: [string[], string[]] = [[], []];
    for (const target of targets) {
      const builder = new LabelsBuilder(fromFlat(labels));
      for (const [name, value] of fromFlat(target)) builder.set(name, value);
      builder.set('__scheme__', endpoint.scheme);
      builder.set('__alerts_path__', posix.join('/', endpoint.pathPrefix, '/api/v2/alerts'));
      const found = urlOf(builder);
      if (!relabeler.apply(builder)) {
        dropped.push(found);
        continue;
      }
      if (builder.get('__address__').includes('/')) {
        this.#deps.log.warn({ address: builder.get('__address__') }, 'an Alertmanager has no valid hostname');
        return { active: [], dropped: [] };
      }
      active.push(urlOf(builder));
    }
    return { active, dropped };
  }
}

const urlOf = (labels: LabelsBuilder): string =>
  `${labels.get('__scheme__')}://${labels.get('__address__')}${labels.get('__alerts_path__')}`;
