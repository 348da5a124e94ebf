/**
 * Reports nodes that run different configurations. They can differ in the access file, which is each node's own, and in
 * anything while no version is in force or a node cannot get it.
 */
import { type ClusterParts, isLiving, type Member, type Members } from '../../cluster/index.ts';
import {
  type Clock,
  Gauge,
  type Logger,
  problemKinds,
  type Registry,
  type Timer,
} from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import { digestOf } from '../../lib/config/index.ts';
import { KeyPlacement } from '../../storage/shards/index.ts';
import { type ConfigSummary, differences } from './config_summary.ts';
import type { LoadedConfig } from './load_config.ts';

/** Nodes that reload together disagree for a moment. */
const checkDelayMs = 2_000;

const summaryCall: ControlCall<void, Pick<LoadedConfig, 'hash' | 'summary'>> = controlCall('configSummary');

/** Release 0.10.0 also compares the settings that are now each node's own. */
export const comparedSummary = (
  config: Pick<LoadedConfig, 'summary' | 'fullSummary'>,
  members: Pick<Members, 'hasVersion'>,
): ConfigSummary => (members.hasVersion('0.11') ? config.summary : config.fullSummary);

interface Deps {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'problems' | 'shards'>;
  /** The running one. */
  readonly config: () => LoadedConfig;
  /** Whether this node's own files are reported as not in force. */
  readonly hasOtherFiles: () => boolean;
  readonly calls: Calls;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

const hashes = new WeakMap<ConfigSummary, string>();

export class ConfigComparison {
  readonly #deps: Deps;
  /** By configuration hash. */
  readonly #summaries = new Map<string, ConfigSummary>();
  readonly #unsubscribe: () => void;
  #timer: Timer | undefined;
  #isStopped = false;
  #announced = '';
  #reported = '';

  constructor(deps: Deps) {
    this.#deps = deps;
    const gauge: Gauge = new Gauge({
      name: 'torchring_cluster_config_mismatch',
      help: "Whether this node's files are not in force, or the running nodes have different configurations.",
      registers: [deps.registry],
      collect: () => gauge.set(Number(this.#reported !== '' || deps.hasOtherFiles())),
    });
    deps.calls.handle(summaryCall, () => this.#own());
    this.#unsubscribe = deps.cluster.events.subscribe({
      onMembers: () => this.plan(),
      onTable: () => this.plan(),
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
    this.#timer?.cancel();
  }

  /** Call when the node has applied a configuration. */
  plan(): void {
    const { hash: configHash } = this.#own();
    if (configHash !== this.#announced) {
      this.#announced = configHash;
      this.#deps.cluster.members.announce({ configHash });
    }
    const running = new Set(this.#compared().map(({ meta }) => meta.configHash));
    for (const hash of this.#summaries.keys()) if (!running.has(hash)) this.#summaries.delete(hash);
    if (running.size <= 1) this.#report([]);
    else if (!this.#isStopped) this.#timer ??= this.#deps.clock.after(checkDelayMs, () => void this.#check());
  }

  #own(): Pick<LoadedConfig, 'hash' | 'summary'> {
    const summary = comparedSummary(this.#deps.config(), this.#deps.cluster.members);
    return { hash: hashes.getOrInsertComputed(summary, digestOf), summary };
  }

  #compared(): Member[] {
    return this.#deps.cluster.members
      .all()
      .filter(({ state, meta }) => isLiving(state) && meta.role !== 'witness');
  }

  async #check(): Promise<void> {
    const unknown = this.#compared().filter(({ meta }) => !this.#summaries.has(meta.configHash));
    const { results } = await this.#deps.calls.all(summaryCall, undefined, {
      nodes: unknown.map(({ meta }) => meta.id),
    });
    for (const { hash, summary } of results) this.#summaries.set(hash, summary);
    this.#timer = undefined;
    const summaries = new Map<string, ConfigSummary>();
    for (const { meta } of this.#compared()) {
      const summary = this.#summaries.get(meta.configHash);
      if (summary === undefined) this.plan();
      else summaries.set(meta.id, summary);
    }
    const placement = new KeyPlacement();
    const table = this.#deps.cluster.shards.table();
    if (table !== undefined) placement.setTable(table);
    // The groups of files are placed by their name alone.
    const keyOf = (id: string): string => id.slice(id.indexOf(';'));
    this.#report(differences(summaries, (id) => placement.options.place(keyOf(id))));
  }

  #report(found: readonly string[]): void {
    const { cluster, log } = this.#deps;
    const text = found.join('; ');
    const code = 'config_mismatch';
    // Only the first node by ID reports a difference, because the status merges the problems of all nodes.
    const isFirst = this.#compared().every(({ meta }) => meta.id >= cluster.nodeId);
    if (text === '' || !isFirst) cluster.problems.clear(code);
    else
      cluster.problems.report({
        code,
        severity: 'warning',
        message: `Nodes have different configurations: ${text}`,
      });
    if (text === this.#reported) return;
    this.#reported = text;
    if (text === '') log.info({}, 'All nodes run the same configuration again');
    else log.warn({ differences: text }, `Nodes have different configurations. ${problemKinds[code].remedy}`);
  }
}
