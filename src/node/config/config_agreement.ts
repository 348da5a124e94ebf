import type { ClusterParts, Member } from '../../cluster/index.ts';
import {
  type Clock,
  errorText,
  Gauge,
  type Logger,
  problemKinds,
  type Registry,
  repeat,
  type Timer,
} from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import { digestOf } from '../../lib/config/index.ts';
import type { ReloadResult } from '../../server/api/index.ts';
import { KeyPlacement } from '../../storage/shards/index.ts';
import { type ConfigSummary, differences } from './config_summary.ts';
import type { LoadedConfig } from './load_config.ts';

/** Nodes that reload together disagree for a moment. */
const checkDelayMs = 2_000;
/** Secrets and target files are compared this often. They reach the nodes at different times, so a difference must show twice. */
const privateCheckMs = 15_000;

/** The policy is no part of the configuration's hash, because nodes agree on it through Raft. */
type Hashes = Pick<ReloadResult, 'configHash' | 'policyHash'>;

const hashesOf = ({ hash, policy }: LoadedConfig): Hashes => ({
  configHash: hash,
  ...(Object.keys(policy).length > 0 && { policyHash: digestOf(policy) }),
});

const summaryCall: ControlCall<void, Pick<LoadedConfig, 'hash' | 'summary'>> = controlCall('configSummary');
const privateSummaryCall: ControlCall<void, ConfigSummary> = controlCall('privateConfig');
const reloadCall: ControlCall<void, Hashes> = controlCall('reload', { deadlineMs: 60_000, isCommand: true });

interface Deps {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'problems' | 'shards'>;
  readonly config: () => LoadedConfig;
  readonly reload: () => Promise<void>;
  readonly calls: Calls;
  readonly privateSummary: () => Promise<ConfigSummary>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

const isUp = ({ state }: Member): boolean => state === 'alive' || state === 'suspect';

export class ConfigAgreement {
  readonly #deps: Deps;
  readonly #gauge: Gauge;
  /** By configuration hash. */
  readonly #summaries = new Map<string, ConfigSummary>();
  readonly #unsubscribe: () => void;
  readonly #privateChecks: Timer;
  /**
   * The differences in secrets and target files. `seen`: at the last check. `confirmed`: at both of the last
   * two.
   */
  #private: { readonly seen: readonly string[]; readonly confirmed: readonly string[] } = {
    seen: [],
    confirmed: [],
  };
  #timer: Timer | undefined;
  #isStopped = false;
  #reported = '';

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#gauge = new Gauge({
      name: 'torchring_cluster_config_mismatch',
      help: 'Whether the running nodes have different configurations.',
      registers: [deps.registry],
    });
    const { calls, config, reload } = deps;
    calls.handle(summaryCall, () => ({ hash: config().hash, summary: config().summary }));
    calls.handle(privateSummaryCall, deps.privateSummary);
    calls.handle(reloadCall, () => reload().then(() => hashesOf(config())));
    this.#privateChecks = repeat(deps.clock, privateCheckMs, () => this.#checkPrivate());
    this.#unsubscribe = deps.cluster.events.subscribe({
      onMembers: () => this.#plan(),
      onTable: () => this.#plan(),
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
    this.#privateChecks.cancel();
    this.#timer?.cancel();
  }

  /** Every node reads its own files again. A node that fails keeps its previous configuration. */
  reloadAll(): Promise<ReloadResult[]> {
    const { cluster } = this.#deps;
    const retired = cluster.members
      .committed()
      .filter(({ status }) => status === 'drained' || status === 'forgotten');
    const members = cluster.members
      .all()
      .filter((member) => isUp(member) || !retired.some(({ id }) => id === member.meta.id));
    return Promise.all(
      members.sort((a, b) => (a.meta.id < b.meta.id ? -1 : 1)).map((member) => this.#reload(member)),
    );
  }

  async #reload(member: Member): Promise<ReloadResult> {
    const { id: node, role } = member.meta;
    if (!isUp(member)) return { node, role, status: 'down', error: 'the node is down or unreachable' };
    try {
      const hashes = await this.#deps.calls.node(node, reloadCall, undefined);
      return { node, role, status: 'reloaded', ...hashes };
    } catch (error) {
      return { node, role, status: 'failed', error: errorText(error) };
    }
  }

  #compared(): Member[] {
    return this.#deps.cluster.members
      .all()
      .filter((member) => isUp(member) && member.meta.role !== 'witness');
  }

  #plan(): void {
    const hashes = new Set(this.#compared().map(({ meta }) => meta.configHash));
    for (const hash of this.#summaries.keys()) if (!hashes.has(hash)) this.#summaries.delete(hash);
    if (hashes.size <= 1) this.#report(this.#private.confirmed);
    else if (!this.#isStopped) this.#timer ??= this.#deps.clock.after(checkDelayMs, () => void this.#check());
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
      if (summary === undefined) this.#plan();
      else summaries.set(meta.id, summary);
    }
    const placement = new KeyPlacement();
    const table = this.#deps.cluster.shards.table();
    if (table !== undefined) placement.setTable(table);
    // The groups of files are placed by their name alone.
    const keyOf = (id: string): string => id.slice(id.indexOf(';'));
    this.#report(differences(summaries, (id) => placement.options.place(keyOf(id))));
  }

  /** Only the first node by ID reports a difference, because the status merges the problems of all nodes. */
  get #isFirst(): boolean {
    return this.#compared().every(({ meta }) => meta.id >= this.#deps.cluster.nodeId);
  }

  /**
   * Compares secrets and target files, provided that the rest of the configuration is the same. A node that
   * does not respond is left out.
   */
  async #checkPrivate(): Promise<void> {
    const { cluster, calls } = this.#deps;
    const members = cluster.members.all().filter(isUp);
    const isDue =
      this.#isFirst &&
      members.length > 1 &&
      new Set(this.#compared().map(({ meta }) => meta.configHash)).size === 1;
    const summaries = new Map<string, ConfigSummary>();
    const fetch = async ({ meta }: Member): Promise<void> => {
      summaries.set(meta.id, await calls.node(meta.id, privateSummaryCall, undefined));
    };
    if (isDue) await Promise.allSettled(members.map(fetch));
    // A witness needs no jobs, but sends the notifications if it leads.
    const ofNodes = new Set(this.#compared().map(({ meta }) => meta.id));
    const isFile = ([kind]: ConfigSummary[number]): boolean => kind === 'secrets of files';
    const all = [...summaries];
    const files = all
      .filter(([, parts]) => parts.some(isFile))
      .map(([id, parts]) => [id, parts.filter(isFile)] as const);
    const others = all
      .filter(([id]) => ofNodes.has(id))
      .map(([id, parts]) => [id, parts.filter((part) => !isFile(part))] as const);
    const seen = [files, others].flatMap((some) => differences(new Map(some), () => undefined).sort());
    this.#private = { seen, confirmed: seen.filter((text) => this.#private.seen.includes(text)) };
    if (!this.#isStopped) this.#plan();
  }

  #report(found: readonly string[]): void {
    const { cluster, log } = this.#deps;
    const text = found.join('; ');
    const code = 'config_mismatch';
    if (text === '' || !this.#isFirst) cluster.problems.clear(code);
    else
      cluster.problems.report({
        code,
        severity: 'warning',
        message: `Nodes have different configurations: ${text}`,
      });
    if (text === this.#reported) return;
    this.#reported = text;
    this.#gauge.set(text === '' ? 0 : 1);
    if (text === '') log.info({}, 'All nodes have the same configuration again');
    else log.warn({ differences: text }, `Nodes have different configurations. ${problemKinds[code].remedy}`);
  }
}
