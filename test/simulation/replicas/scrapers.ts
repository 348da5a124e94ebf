/** Checks that each shard's targets have one scraper in a connected cluster: the owner by each node's own table. */
import type { ShardTable } from '../../../src/cluster/ring/shard_table.ts';
import { Violation } from '../checkers/checker.ts';
import type { SimCluster } from '../sim_cluster.ts';
import type { SimNode } from '../sim_node.ts';
import type { Ledger } from './ledger.ts';

/** Less than the interval of who configures none. */
const overlapMaxMs = 20_000;

export class Scrapers {
  readonly #cluster: SimCluster;
  readonly #ledger: Ledger;
  readonly #tableOf: (node: SimNode) => ShardTable | undefined;
  /** Since when each shard has had several, in a connected cluster. */
  readonly #severalSinceMs: (number | undefined)[] = [];

  constructor(cluster: SimCluster, ledger: Ledger, tableOf: (node: SimNode) => ShardTable | undefined) {
    this.#cluster = cluster;
    this.#ledger = ledger;
    this.#tableOf = tableOf;
  }

  /** To be asked once a second. Throws Violation. */
  look(): void {
    const { nodes, network, queue, options } = this.#cluster;
    const scrapers = Array.from({ length: options.shards }, (): string[] => []);
    // Without a quorum, two nodes may disagree about which members are up.
    const isConnected = network.isWhole && !nodes.some(({ group }) => group?.lacksQuorum === true);
    for (const node of isConnected ? nodes : []) {
      if (this.#ledger.isBehind(node)) continue;
      for (const [shard, { owner }] of this.#tableOf(node)?.shards.entries() ?? [])
        if (owner === node.id) scrapers[shard]?.push(owner);
    }
    for (const [shard, ids] of scrapers.entries()) {
      const sinceMs = ids.length > 1 ? (this.#severalSinceMs[shard] ?? queue.nowMs) : undefined;
      this.#severalSinceMs[shard] = sinceMs;
      if (sinceMs === undefined || queue.nowMs - sinceMs <= overlapMaxMs) continue;
      throw new Violation(`${ids.join(' and ')} scrape the targets of shard ${shard}, and all are connected`);
    }
  }
}
