/** `consul_sd_configs`: follows the catalog, and the instances of each matching service. */
import { pause } from '../../../lib/base/index.ts';
import type { ConsulSdConfig } from '../config/registries.ts';
import { metaLabels } from '../meta_labels.ts';
import { Alarm, type DiscoveryDeps } from '../refresh.ts';
import { type Discovery, type Publish, type TargetGroup, unreadGroup } from '../target_group.ts';
import { ConsulClient } from './client.ts';
import { instanceMeta, type ServiceEntry } from './labels.ts';

const batchMs = 250;
/** How long the first result waits for services that cannot be read. */
const partialAfterMs = 60_000;

type Catalog = Readonly<Record<string, readonly string[] | null>>;

interface FollowedService {
  readonly stop: AbortController;
  group?: TargetGroup;
}

export function createConsulDiscovery(config: ConsulSdConfig, deps: DiscoveryDeps): Discovery {
  return { start: (publish, signal) => new ConsulDiscovery(config, deps, signal).run(publish) };
}

class ConsulDiscovery {
  readonly #config: ConsulSdConfig;
  readonly #deps: DiscoveryDeps;
  readonly #signal: AbortSignal;
  readonly #client: ConsulClient;
  readonly #changed: Alarm;
  readonly #services = new Map<string, FollowedService>();

  constructor(config: ConsulSdConfig, deps: DiscoveryDeps, signal: AbortSignal) {
    this.#config = config;
    this.#deps = deps;
    this.#signal = signal;
    this.#client = new ConsulClient(config, deps);
    this.#changed = new Alarm(deps.clock, signal);
  }

  async run(publish: Publish): Promise<void> {
    const { services, tags, filter } = this.#config;
    if (services.length > 0 && tags.length === 0 && filter === '') this.#select(new Set(services));
    else
      void this.#client.follow<Catalog>(
        { call: 'services', path: 'catalog/services', filter },
        (catalog) => this.#select(this.#matching(catalog)),
        this.#signal,
      );
    await this.#firstResults();
    while (!this.#signal.aborted) {
      this.#changed.reset();
      publish(this.#groups());
      await pause(this.#deps.clock, batchMs, this.#signal);
      await this.#changed.wait();
    }
    this.#select(new Set());
    await this.#client.close();
  }

  async #firstResults(): Promise<void> {
    const { clock } = this.#deps;
    await this.#changed.wait();
    let deadlineMs = Number.POSITIVE_INFINITY;
    while (!this.#signal.aborted && clock.monotonicMs() < deadlineMs) {
      const read = this.#groups().filter(({ isUnread }) => !isUnread).length;
      if (read === this.#services.size) return;
      if (read > 0) deadlineMs = Math.min(deadlineMs, clock.monotonicMs() + partialAfterMs);
      this.#changed.reset();
      await this.#changed.wait(partialAfterMs);
    }
  }

  #groups(): TargetGroup[] {
    return [...this.#services].map(([name, { group }]) => group ?? unreadGroup(name));
  }

  #matching(catalog: Catalog): Set<string> {
    const { services, tags } = this.#config;
    const named = Object.keys(catalog).filter((name) => services.length === 0 || services.includes(name));
    return new Set(named.filter((name) => tags.every((tag) => catalog[name]?.includes(tag))));
  }

  #select(names: ReadonlySet<string>): void {
    for (const [name, { stop }] of this.#services) {
      if (names.has(name)) continue;
      stop.abort();
      this.#services.delete(name);
    }
    for (const name of names) if (!this.#services.has(name)) this.#follow(name);
    this.#changed.wake();
  }

  #follow(name: string): void {
    const { tags, healthFilter, tagSeparator } = this.#config;
    const service: FollowedService = { stop: new AbortController() };
    this.#services.set(name, service);
    const onResult = (entries: readonly ServiceEntry[]): void => {
      service.group = {
        source: name,
        labels: metaLabels('consul', { service: name, dc: this.#client.datacenter }),
        targets: entries.map((entry) => metaLabels('consul', instanceMeta(entry, tagSeparator))),
      };
      this.#changed.wake();
    };
    const path = `health/service/${encodeURIComponent(name)}`;
    void this.#client.follow(
      { call: 'service', path, filter: healthFilter, tags },
      onResult,
      service.stop.signal,
    );
  }
}
