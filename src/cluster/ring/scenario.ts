/** A cluster at rest, and what placement would make of it if nodes were added or removed. */
import type { Steps } from '../../lib/base/index.ts';
import type { Relief } from './replica_sets.ts';
import { newReplicas, type ShardTable } from './shard_table.ts';
import { idleBytes, type SizeReport, type SizeReports, sizesOf, storedBytes, sumOf } from './size_reports.ts';
import { fillMax, type NodeUse, type Resource, resources, type Sizes, usesOf } from './sizes.ts';
import { tableSteps } from './table.ts';

/** One replica of a shard stays in each table, so a large change takes several. */
const tablesMax = 5;
const unused: NodeUse = { replicas: 0, series: 0, memory: 0, disk: 0 };

export interface ScenarioFacts {
  readonly table: ShardTable;
  /** The nodes that may take replicas. Each has a report. */
  readonly nodes: readonly { readonly id: string; readonly zone: string }[];
  readonly reports: SizeReports;
  readonly copies: number;
}

export class Scenario {
  readonly facts: ScenarioFacts;
  readonly ids: readonly string[];
  readonly sizes: Sizes;
  readonly #uses: ReadonlyMap<string, NodeUse>;

  constructor(facts: ScenarioFacts, sizes?: Sizes) {
    this.facts = facts;
    this.ids = facts.nodes.map(({ id }) => id);
    this.sizes = sizes ?? sizesOf(facts.reports, facts.table, this.ids);
    this.#uses = usesOf(facts.table, this.sizes);
  }

  use(id: string): NodeUse {
    return this.#uses.get(id) ?? unused;
  }

  report(id: string): SizeReport {
    return this.facts.reports.get(id) as SizeReport;
  }

  /** The nodes' reports, oldest first. */
  get reports(): SizeReport[] {
    return [...this.facts.reports].flatMap(([id, report]) => (this.ids.includes(id) ? report : []));
  }

  /** A shard for each replica that the nodes lack, although they are enough in number. */
  get missingReplicas(): number[] {
    const { table, copies } = this.facts;
    const ids = new Set(this.ids);
    return table.shards.flatMap(({ replicas }, shard) => {
      const missing = Math.min(copies, ids.size) - replicas.filter((id) => ids.has(id)).length;
      return Array<number>(Math.max(0, missing)).fill(shard);
    });
  }

  /** The shards that would not fit even on an empty node. */
  get oversizedShards(): number[] {
    const capacities = this.ids.map((id) => this.sizes.node(id).capacity);
    return [...this.facts.table.shards.keys()].filter((shard) =>
      capacities.every((capacity) =>
        resources.some((one) => this.sizes.shard(shard)[one] > fillMax * capacity[one]),
      ),
    );
  }

  /** The resource of which the nodes have less left for new replicas, relative to the data's size. */
  get tighterResource(): Resource {
    const left = (resource: Resource): number =>
      sumOf(this.ids, (id) => this.sizes.node(id).spare[resource]) /
      Math.max(
        1,
        sumOf(this.ids, (id) => this.use(id)[resource]),
      );
    return left('disk') < left('memory') ? 'disk' : 'memory';
  }

  /** The added nodes are like the one with the median memory. They share its host if other nodes do, and go to the smallest zones. */
  withNodes(added: readonly string[], removed: readonly string[]): Scenario {
    const all = this.reports;
    const model = all.toSorted((a, b) => a.memory.limit - b.memory.limit)[all.length >> 1] as SizeReport;
    const onDisk = all.filter(({ disk }) => disk.id === model.disk.id);
    const sharesHost = all.length > 1 && all.every(({ host }) => host.id === model.host.id);
    const sharedDisk = sharesHost && onDisk.length > 1 ? onDisk.at(-1)?.disk : undefined;
    const free = (model.disk.free + sumOf(onDisk, storedBytes)) / onDisk.length;
    const nodes = this.facts.nodes.filter(({ id }) => !removed.includes(id));
    const reports = new Map(this.facts.reports);
    for (const id of added) {
      const size = (zone: string): number => nodes.filter((node) => node.zone === zone).length;
      const zones = [...new Set(this.facts.nodes.map(({ zone }) => zone))];
      nodes.push({ id, zone: zones.reduce((a, b) => (size(b) < size(a) ? b : a)) });
      reports.set(id, {
        ...model,
        shards: [],
        host: sharesHost ? model.host : { ...model.host, id },
        memory: { ...model.memory, used: idleBytes },
        disk: sharedDisk ?? { ...model.disk, id, free },
      });
    }
    return new Scenario({ ...this.facts, nodes, reports });
  }

  /** After the next table's transfers. Nodes that are not in the scenario drain, so they keep what fits nowhere. */
  *placed(relief?: Relief): Steps<Scenario> {
    const { table, nodes, copies } = this.facts;
    const others = [...this.#uses.keys()].filter((id) => !this.ids.includes(id));
    const members = [
      ...nodes.map((node) => ({ ...node, availability: 'present' as const })),
      ...others.map((id) => ({ id, zone: '', availability: 'leaving' as const })),
    ];
    const shards = table.shards.map((entry) => ({ ...entry, inSync: entry.replicas, holders: [] }));
    const next = yield* tableSteps({ ...table, shards }, members, copies, { sizes: this.sizes, ...relief });
    return new Scenario({ ...this.facts, table: next }, this.sizes);
  }

  /** After all tables that the leader would commit for these members. `moves` has a shard for each replica that is copied. */
  *settled(): Steps<{ after: Scenario; moves: number[] }> {
    const isJoin = [...this.#uses.keys()].every((id) => this.ids.includes(id));
    const receivers = isJoin ? this.ids.filter((id) => !this.#uses.has(id)) : undefined;
    const moves: number[] = [];
    let after: Scenario = this;
    for (let count = 0; count < tablesMax; count++) {
      const before = after.facts.table;
      after = yield* after.placed(count === 0 ? undefined : { donors: this.ids, receivers });
      if (count > 0 && after.facts.table.version === before.version) break;
      moves.push(...newReplicas(before, after.facts.table).map(({ shard }) => shard));
    }
    return { after, moves };
  }
}
