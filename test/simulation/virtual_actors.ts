/**
 * Rule groups on a cluster whose table changes: the control plane runs first, with crashes and disks of all speeds, and what
 * each node learned when is then told to the real managers of rule groups, on virtual time again. While all nodes that live
 * reach each other, no group may be evaluated at two of them for the same moment, nor at the same time.
 */

import type { RuleManager } from '../../src/actors/index.ts';
import { RuleCluster, RuleNode, testRuleOptions } from '../../src/actors/rules/testing/rule_node.ts';
import type { QueryResponse } from '../../src/alerts/rules/index.ts';
import { groupConfig, ruleConfig } from '../../src/alerts/rules/testing/world.ts';
import type { ShardTable } from '../../src/cluster/index.ts';
import { seededRandom } from '../../src/lib/base/index.ts';
import { DeterministicScheduler, MemoryNetwork, testWorld } from '../../src/lib/runtime/testing/index.ts';
import { calmOptions } from './options.ts';
import { SimCluster } from './sim_cluster.ts';
import { Workload } from './workload.ts';

const nodes = 5;
const groups = 12;
const intervalMs = 1_000;
const runMs = 60_000;
const queryMaxMs = 600;

type News = { readonly atMs: number; readonly id: string } & (
  | { readonly kind: 'starts' | 'crashes' }
  | { readonly kind: 'table'; readonly table: ShardTable }
);

/** What happens to the nodes of one seed, in the order of time. */
function record(seed: number): News[] {
  const news: News[] = [];
  const told = new Map<string, number>();
  const random = seededRandom(seed ^ 0xac70);
  const options = { ...calmOptions(nodes), seed, proposeEveryMs: 300, persistMaxMs: 50 };
  const cluster: SimCluster = new SimCluster(options, {}, (node, effect) => {
    if (effect !== undefined) workload.observe(node, effect);
    const table = node.group?.isCurrent === true ? node.group.state.table : undefined;
    if (table === undefined || told.get(node.id) === table.version) return;
    told.set(node.id, table.version);
    news.push({ atMs: cluster.queue.nowMs, id: node.id, kind: 'table', table });
  });
  const workload = new Workload(cluster);
  const set = (kind: 'starts' | 'crashes', host: number): void => {
    const node = cluster.node(host);
    if (node.running === (kind === 'starts')) return;
    news.push({ atMs: cluster.queue.nowMs, id: node.id, kind });
    told.delete(node.id);
    if (kind === 'starts') node.start();
    else node.crash();
  };
  const next = (): void => {
    cluster.queue.after(random.next() * 8_000, () => {
      const host = random.below(nodes);
      if (random.below(2) === 0) cluster.node(host).slowDiskMs = random.below(3_000);
      else {
        set('crashes', host);
        cluster.queue.after(random.next() * 15_000, () => set('starts', host));
      }
      next();
    });
  };
  for (let host = 0; host < nodes; host++) set('starts', host);
  workload.start();
  next();
  cluster.runUntil(runMs);
  return news;
}

/** One life of one node's process. */
interface Life {
  readonly id: string;
  readonly rules: RuleManager;
  alive: boolean;
}

class RuleWorld {
  readonly #scheduler: DeterministicScheduler;
  readonly #network: MemoryNetwork;
  readonly #lives = new Map<string, Life>();
  /** Who evaluates a group now, and who did for which moment. */
  readonly #running = new Map<string, Life>();
  readonly #evaluated = new Map<string, Life>();
  violation: string | undefined;
  evaluations = 0;

  constructor(seed: number) {
    this.#scheduler = new DeterministicScheduler(seed, 0);
    this.#network = new MemoryNetwork(this.#scheduler);
  }

  async run(news: readonly News[]): Promise<void> {
    for (const one of news) {
      await this.#scheduler.runFor(one.atMs - this.#scheduler.clock.monotonicMs());
      if (this.violation !== undefined) return;
      if (one.kind === 'starts') this.#start(one.id);
      else if (one.kind === 'crashes') this.#crash(one.id);
      else if (one.kind === 'table') this.#lives.get(one.id)?.rules.setTable(one.table);
    }
  }

  #start(id: string): void {
    const { system } = testWorld({ scheduler: this.#scheduler, name: id });
    const { manager: rules } = new RuleNode({
      id,
      system,
      clock: this.#scheduler.clock,
      transport: this.#network.transport(id),
      cluster: new RuleCluster(),
      sources: { query: (expr, timeMs) => this.#evaluate(life, expr, timeMs), append: async () => undefined },
    });
    const life: Life = { id, rules, alive: true };
    this.#lives.set(id, life);
    this.#connect();
    const configs = Array.from({ length: groups }, (_, i) =>
      groupConfig([ruleConfig({ record: 'r', expr: `x${i}` })], { name: `g${i}`, intervalMs }),
    );
    rules.configure(configs, testRuleOptions);
  }

  #crash(id: string): void {
    const life = this.#lives.get(id);
    if (life !== undefined) life.alive = false;
    this.#connect();
  }

  /** Everybody reaches everybody who lives. */
  #connect(): void {
    this.#network.heal();
    for (const { id, alive } of this.#lives.values()) {
      for (const other of alive ? [] : this.#lives.keys()) {
        this.#network.cut(id, other);
        this.#network.cut(other, id);
      }
    }
  }

  /** A process that crashed gets no answer and so does nothing more. */
  async #evaluate(life: Life, expr: string, timeMs: number): Promise<QueryResponse> {
    const { clock, random } = this.#scheduler;
    const wait = (ms: number): Promise<void> => new Promise((resolve) => clock.after(ms, resolve));
    if (!life.alive) await new Promise(() => undefined);
    this.#note(this.#running, expr, life, `${expr} at the same time`);
    this.#note(this.#evaluated, `${expr} ${timeMs}`, life, `${expr} for ${timeMs}`);
    this.evaluations++;
    await wait(random.next() * queryMaxMs);
    if (!life.alive) await new Promise(() => undefined);
    this.#running.delete(expr);
    return { vector: [], warnings: [], incomplete: false };
  }

  #note(map: Map<string, Life>, key: string, life: Life, what: string): void {
    const other = map.get(key);
    map.set(key, life);
    if (other === undefined || other === life || !other.alive) return;
    this.violation ??= `a virtual actor runs twice in a connected cluster: ${other.id} and ${life.id} evaluate ${what}, at ${this.#scheduler.clock.monotonicMs()} ms`;
  }
}

export interface ActorsResult {
  readonly violation: string | undefined;
  readonly evaluations: number;
}

export async function simulateVirtualActors(seed: number): Promise<ActorsResult> {
  const world = new RuleWorld(seed);
  await world.run(record(seed));
  return world;
}
