/**
 * Runs the discovery mechanisms of all jobs on this node and reports each job's groups. Equal sections run once,
 * whichever jobs have them, so a reload that renames or adds a job makes no new requests.
 */

import { createDiscovery, type DiscoveryDeps, type TargetGroup } from '../../collect/discovery/index.ts';
import type { ScrapeConfig } from '../../collect/scrape/index.ts';
import { errorText, type Timer } from '../../lib/base/index.ts';
import type { ActorRef, ActorSystem } from '../../lib/runtime/index.ts';
import type { GroupMessage } from '../worker/messages.ts';
import { type DiscoveryMessage, discoveryProps } from './discovery_actor.ts';
import { sameGroups, updatedMessages } from './group_messages.ts';

type JobConfig = Pick<ScrapeConfig<{ readonly mechanism: string }>, 'jobName' | 'serviceDiscoveryConfigs'>;

/** How long the targets of a replaced section stay if its replacement publishes nothing. */
const leftoverMsMax = 10_000;

export interface DiscoveryListener {
  /** The `name` label of Prometheus' discovery metrics. */
  readonly name: 'scrape' | 'notify';
  /** `isComplete`: every section of the job has had a full result. */
  readonly onGroups: (job: string, groups: readonly GroupMessage[], isComplete: boolean) => void;
}

/** Returns undefined if the section's mechanism is not supported. */
export type CreateDiscovery = typeof createDiscovery;

/** A running discovery section. */
interface Provider {
  readonly actor: ActorRef<DiscoveryMessage>;
  /** Undefined until the first result. */
  groups: readonly GroupMessage[] | undefined;
  /** The groups as the mechanism published them. */
  found: readonly TargetGroup[] | undefined;
}

interface RunningJob {
  /** Keyed by the JSON of their discovery sections. */
  readonly providers: ReadonlyMap<string, Provider>;
  /** The targets of sections that a reload replaced. They stay until the replacements have published. */
  leftover: readonly GroupMessage[];
  timer: Timer | undefined;
}

export class DiscoveryManager {
  readonly #system: ActorSystem;
  readonly #deps: DiscoveryDeps;
  readonly #listener: DiscoveryListener;
  readonly #create: CreateDiscovery;
  readonly #providers = new Map<string, Provider>();
  readonly #jobs = new Map<string, RunningJob>();
  #started = 0;

  constructor(
    system: ActorSystem,
    deps: DiscoveryDeps,
    listener: DiscoveryListener,
    create: CreateDiscovery = createDiscovery,
  ) {
    this.#create = create;
    this.#listener = listener;
    const { name } = listener;
    this.#system = system;
    this.#deps = deps;
    const { receivedUpdates, sentUpdates, delayedUpdates } = deps.metrics.manager;
    for (const counter of [receivedUpdates, sentUpdates, delayedUpdates]) counter.inc({ name }, 0);
  }

  /** Applies a new set of jobs. Sections that are already in use keep running. */
  configure(configs: readonly JobConfig[]): void {
    const before = new Map(this.#jobs);
    this.#jobs.clear();
    let unserved = 0;
    for (const { jobName, serviceDiscoveryConfigs } of configs) {
      const providers = new Map<string, Provider>();
      for (const section of serviceDiscoveryConfigs) {
        const text = JSON.stringify(section);
        const provider = this.#providers.get(text) ?? this.#start(section, text);
        if (provider === undefined) unserved++;
        else providers.set(text, provider);
      }
      this.#setJob(jobName, providers, before.get(jobName));
      before.delete(jobName);
    }
    this.#deps.metrics.manager.failedConfigs.set({ name: this.#listener.name }, unserved);
    for (const [jobName, job] of before) this.#forget(jobName, job);
    this.#stopUnused();
  }

  #setJob(jobName: string, providers: ReadonlyMap<string, Provider>, known: RunningJob | undefined): void {
    if (known !== undefined && sameKeys(known.providers, providers)) {
      this.#jobs.set(jobName, known);
      return;
    }
    known?.timer?.cancel();
    const replaced = [...(known?.providers ?? [])].filter(([text]) => !providers.has(text));
    const leftover = isKnown(providers)
      ? []
      : [...(known?.leftover ?? []), ...replaced.flatMap(([, { groups }]) => groups ?? [])];
    const job: RunningJob = { providers, leftover, timer: undefined };
    this.#jobs.set(jobName, job);
    if (leftover.length > 0) {
      job.timer = this.#deps.clock.after(leftoverMsMax, () => {
        if (job.leftover.length === 0) return;
        job.leftover = [];
        this.#publish(jobName, job);
      });
    }
    const isSame =
      known !== undefined &&
      isKnown(known.providers) === isKnown(providers) &&
      sameGroups(groupsOf(known), groupsOf(job));
    if (!isSame) this.#publish(jobName, job);
  }

  /** Returns undefined if the mechanism is not supported. */
  #start(section: { readonly mechanism: string }, text: string): Provider | undefined {
    const discovery = this.#create(section, this.#deps);
    if (discovery === undefined) return undefined;
    const onGroups = (found: readonly TargetGroup[]): Promise<void> => this.#found(text, found);
    const props = discoveryProps({ discovery, onGroups });
    const provider: Provider = {
      actor: this.#system.spawn(props, `discovery-${this.#listener.name}-${++this.#started}`),
      groups: undefined,
      found: undefined,
    };
    this.#providers.set(text, provider);
    return provider;
  }

  async #found(text: string, found: readonly TargetGroup[]): Promise<void> {
    const provider = this.#providers.get(text);
    if (provider === undefined) return;
    this.#deps.metrics.manager.receivedUpdates.inc({ name: this.#listener.name });
    // Most refreshes return the previous result, which needs no update.
    if (provider.found === found) return;
    provider.found = found;
    const groups = await updatedMessages(found, provider.groups, this.#deps.clock);
    if (provider.groups !== undefined && sameGroups(provider.groups, groups)) return;
    provider.groups = groups;
    for (const [jobName, job] of this.#jobs)
      if (job.providers.get(text) === provider) this.#publish(jobName, job);
  }

  #stopUnused(): void {
    const used = new Set([...this.#jobs.values()].flatMap(({ providers }) => [...providers.keys()]));
    for (const [text, { actor }] of [...this.#providers]) {
      if (used.has(text)) continue;
      this.#providers.delete(text);
      this.#system
        .kill(actor)
        .catch((error: unknown) =>
          this.#deps.log.error({ err: errorText(error) }, 'Failed to stop service discovery'),
        );
    }
  }

  #forget(jobName: string, { timer }: RunningJob): void {
    timer?.cancel();
    const { name } = this.#listener;
    this.#deps.metrics.manager.discoveredTargets.remove({ name, config: jobName });
    this.#deps.metrics.manager.lastUpdate.remove({ name, config: jobName });
  }

  #publish(jobName: string, job: RunningJob): void {
    if (isKnown(job.providers)) job.leftover = [];
    const groups = groupsOf(job);
    const { metrics, clock } = this.#deps;
    const { name, onGroups } = this.#listener;
    const targets = targetCounts.get(groups) ?? groups.reduce((sum, group) => sum + group.targets.length, 0);
    targetCounts.set(groups, targets);
    metrics.manager.discoveredTargets.set({ name, config: jobName }, targets);
    metrics.manager.lastUpdate.set({ name, config: jobName }, clock.nowMs() / 1000);
    metrics.manager.sentUpdates.inc({ name });
    onGroups(jobName, groups, isKnown(job.providers));
  }
}

/** Whether every section has had a full result. */
const isKnown = (providers: RunningJob['providers']): boolean =>
  [...providers.values()].every(({ groups }) => groups?.some(({ isUnread }) => isUnread) === false);

/** Jobs with the same section get the same array, so that its changes are computed once for all of them. */
function groupsOf({ providers, leftover }: RunningJob): readonly GroupMessage[] {
  const lists = [leftover, ...[...providers.values()].map(({ groups }) => groups ?? [])];
  const [first = [], ...more] = lists.filter(({ length }) => length > 0);
  return more.length === 0 ? first : first.concat(...more);
}

const targetCounts = new WeakMap<readonly GroupMessage[], number>();

const sameKeys = (a: ReadonlyMap<string, unknown>, b: ReadonlyMap<string, unknown>): boolean =>
  a.size === b.size && [...a.keys()].every((key) => b.has(key));
