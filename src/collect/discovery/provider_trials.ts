/** Discovery against a server, as work on which peers give a second opinion. */
import { hash } from 'node:crypto';
import {
  type Destination,
  errorText,
  type OutsideWork,
  Registry,
  silentLogger,
} from '../../lib/base/index.ts';
import { isRefusal } from './errors.ts';
import { createDiscoveryMetrics } from './metrics.ts';
import type { DiscoveryDeps } from './refresh.ts';
import { type createDiscovery, discoveryScope } from './registry.ts';

type Create = typeof createDiscovery;
type Section = Parameters<Create>[0];

/** Sections may contain secrets. */
const nameOf = (section: Section): string => hash('sha256', JSON.stringify(section));

export class ProviderTrials implements OutsideWork {
  readonly #create: Create;
  readonly #deps: DiscoveryDeps;
  readonly #configured = new Set<{ readonly name: string; readonly section: Section }>();
  readonly #failing = new Map<object, Destination>();

  constructor(create: Create, deps: DiscoveryDeps) {
    this.#create = create;
    this.#deps = deps;
  }

  /** Creates a mechanism whose failures are noted. */
  readonly create: Create = (section, deps) => {
    if (discoveryScope(section).kind !== 'cluster') return this.#create(section, deps);
    const destination = { name: nameOf(section), title: `a provider of ${section.mechanism}_sd_configs` };
    const onHealth = (part: object, failure: unknown): void => {
      if (failure === undefined || isRefusal(failure)) this.#failing.delete(part);
      else this.#failing.set(part, destination);
    };
    return this.#create(section, { ...deps, onHealth });
  };

  /** A section can be tried for as long as this node follows it, whichever node runs it. */
  offering(create: Create): Create {
    return (section, deps) => {
      const discovery = create(section, deps);
      if (discovery === undefined || discoveryScope(section).kind !== 'cluster') return discovery;
      return {
        start: (publish, signal) => {
          const entry = { name: nameOf(section), section };
          this.#configured.add(entry);
          return discovery.start(publish, signal).finally(() => this.#configured.delete(entry));
        },
      };
    };
  }

  failing(): Destination[] {
    return [...new Set(this.#failing.values())];
  }

  /** Runs the mechanism until its first result or failure, apart from the node's log, metrics and problems. */
  async reaches(name: string, signal: AbortSignal): Promise<boolean> {
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    const onHealth = (_: object, failure: unknown): void => {
      if (isRefusal(failure)) resolve(false);
      else if (failure !== undefined) reject(new Error(errorText(failure)));
    };
    const section = [...this.#configured].find((one) => one.name === name)?.section;
    const metrics = createDiscoveryMetrics(new Registry());
    const discovery =
      section && this.#create(section, { ...this.#deps, log: silentLogger, metrics, onHealth });
    if (discovery === undefined) return false;
    const ended = new AbortController();
    discovery
      .start(() => resolve(true), AbortSignal.any([signal, ended.signal]))
      .then(() => reject(signal.reason), reject);
    return promise.finally(() => ended.abort());
  }
}
