/** What the targets of one job share in a worker: the configuration, compiled, and the HTTP client. */
import { fromFlat, type Labels, LabelsBuilder } from '../../model/index.ts';
import {
  type FailureLog,
  type HttpClient,
  populateTarget,
  Relabeler,
  type ScrapeConfig,
  type Target,
  type TargetOrDropped,
} from '../../scrape/index.ts';
import type { GroupMessage } from '../worker/messages.ts';

export interface DiscoveredTargets {
  readonly targets: readonly Target[];
  /** The targets that only this node has discovered. */
  readonly local: ReadonlySet<Target>;
  readonly others: readonly Exclude<TargetOrDropped, Target>[];
  /** Non-empty when the job has more targets than its target_limit: all of them then fail. */
  readonly refusal: string;
}

export class ScrapePool {
  readonly config: ScrapeConfig;
  readonly client: HttpClient;
  readonly metricRelabeler: Relabeler;
  /** Opened anew with every configuration. */
  failureLog: FailureLog | undefined;
  readonly #relabeler: Relabeler;
  /** An unchanged group is not relabeled again. */
  readonly #relabeled = new WeakMap<GroupMessage, readonly TargetOrDropped[]>();
  #groups: readonly GroupMessage[] = [];
  #discovered: DiscoveredTargets | undefined;

  constructor(config: ScrapeConfig, client: HttpClient) {
    this.config = config;
    this.client = client;
    const scheme = config.metricNameValidationScheme;
    this.#relabeler = new Relabeler(config.relabelConfigs, scheme);
    this.metricRelabeler = new Relabeler(config.metricRelabelConfigs, scheme);
  }

  get groups(): readonly GroupMessage[] {
    return this.#groups;
  }

  setGroups(groups: readonly GroupMessage[]): void {
    this.#groups = groups;
    this.#discovered = undefined;
  }

  /** Every target of the job after relabeling, wherever it is scraped; equal targets once. */
  discovered(): DiscoveredTargets {
    this.#discovered ??= this.#populate();
    return this.#discovered;
  }

  #populate(): DiscoveredTargets {
    const byKey = new Map<string, Target>();
    const others: Exclude<TargetOrDropped, Target>[] = [];
    const local = new Set<Target>();
    for (const group of this.#groups) {
      const outcomes =
        this.#relabeled.get(group) ??
        group.targets.map((own) => populateTarget(joined(group.labels, own), this.config, this.#relabeler));
      this.#relabeled.set(group, outcomes);
      for (const outcome of outcomes) {
        if (outcome.kind === 'target' && group.isLocal) local.add(outcome);
        if (outcome.kind === 'target') byKey.set(outcome.labels.key(), outcome);
        else others.push(outcome);
      }
    }
    const limit = this.config.targetLimit;
    const isOver = limit > 0 && byKey.size > limit;
    const refusal = isOver ? `target_limit exceeded (number of targets: ${byKey.size}, limit: ${limit})` : '';
    return { targets: [...byKey.values()], local, others, refusal };
  }
}

/** A target's own labels over its group's. */
function joined(group: readonly string[], own: readonly string[]): Labels {
  if (group.length === 0) return fromFlat(own);
  const builder = new LabelsBuilder(fromFlat(group));
  for (const [name, value] of fromFlat(own)) builder.set(name, value);
  return builder.labels();
}
