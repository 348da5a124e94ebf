/**
 * Queries over all shards at any node, using the product's own choice of replicas and warnings. Nothing is counted
 * twice, and a result without a warning has every write that was acknowledged a while ago.
 */

import type { GroupNode } from '../../../src/cluster/control/group_node.ts';
import type { ShardTable } from '../../../src/cluster/ring/shard_table.ts';
import type { Clock } from '../../../src/lib/base/index.ts';
import { type Assignment, StaleTableError } from '../../../src/lib/model/index.ts';
import { ClusterView } from '../../../src/storage/shards/cluster_view.ts';
import { Violation } from '../checkers/checker.ts';
import type { SimCluster } from '../sim_cluster.ts';
import type { SimNode } from '../sim_node.ts';
import type { Ledger } from './ledger.ts';

interface Asked {
  readonly view: ClusterView;
  table: ShardTable | undefined;
  membersVersion: number;
  lacksQuorum: boolean;
}

/** What was found of each shard. */
interface Reply {
  /** Added up: each has counted for itself. */
  readonly counts: readonly bigint[][];
  readonly isMissing: readonly boolean[];
  /** The nodes whose data is missing. */
  readonly away: ReadonlySet<string>;
}

export class Responses {
  readonly #cluster: SimCluster;
  readonly #ledger: Ledger;
  readonly #tableOf: (node: SimNode) => ShardTable | undefined;
  readonly #clock: Clock;
  readonly #asked = new WeakMap<GroupNode, Asked>();
  /** Queries take turns in being small ones, which are read elsewhere. */
  #isNear = false;

  /** `tableOf` says what table a node goes by. */
  constructor(cluster: SimCluster, ledger: Ledger, tableOf: (node: SimNode) => ShardTable | undefined) {
    this.#cluster = cluster;
    this.#ledger = ledger;
    this.#tableOf = tableOf;
    const nowMs = (): number => cluster.queue.nowMs;
    this.#clock = { nowMs, monotonicMs: nowMs, after: () => ({ cancel: () => undefined }) };
  }

  /**
   * Queries everything at the node. Throws Violation. `isRepaired`: the network has been whole for a while, so a node
   * that sees all others must also find writes acknowledged without a quorum.
   */
  ask(node: SimNode, isRepaired: boolean): void {
    const response = this.#response(node);
    if (response === undefined || this.#ledger.isBehind(node)) return;
    const knowsAll = isRepaired && this.#seesAll(node);
    for (const [shard, counts] of response.counts.entries()) {
      const all = counts.reduce((sum, one) => {
        if ((sum & one) !== 0n) throw new Violation(`${node.id} counts samples of shard ${shard} twice`);
        return sum | one;
      }, 0n);
      const missing = this.#ledger.wanted(shard, knowsAll) & ~all;
      if (missing === 0n || response.isMissing[shard] === true) continue;
      // What was on a lost disk alone is nowhere.
      const ids = this.#cluster.nodes.map(({ id }) => id);
      const holders = this.#ledger.holdersOf(shard, missing & ~this.#ledger.lostAlone(shard, ids));
      const there = ids.filter((id) => holders.includes(id));
      if (there.length === 0) continue;
      throw new Violation(
        `an answer of ${node.id} lacks what ${there} have of shard ${shard}, and has no warning`,
      );
    }
  }

  #seesAll({ gossip }: SimNode): boolean {
    return this.#cluster.nodes.every(({ id }) => gossip?.member(id)?.state === 'alive');
  }

  /** Whether the node answers, and misses nothing but what is lost with its disk. */
  isComplete(node: SimNode): boolean {
    const { away } = this.#response(node) ?? {};
    return away !== undefined && !this.#cluster.nodes.some(({ id }) => away.has(id));
  }

  #viewOf(node: SimNode): ClusterView | undefined {
    const { group, gossip, id, membersVersion } = node;
    const lacksQuorum = group?.lacksQuorum === true;
    const table = this.#tableOf(node);
    if (group === undefined || gossip === undefined || table === undefined) return undefined;
    let asked = this.#asked.get(group);
    if (asked === undefined) {
      asked = {
        view: new ClusterView(id, table.shards.length, this.#clock),
        table: undefined,
        membersVersion,
        lacksQuorum: false,
      };
      this.#asked.set(group, asked);
    }
    if (
      asked.table !== table ||
      asked.membersVersion !== membersVersion ||
      asked.lacksQuorum !== lacksQuorum
    ) {
      const members = gossip.members();
      const living = members.filter(({ state }) => state === 'alive' || state === 'suspect');
      const live = living.map(({ meta }) => meta.id);
      const unlisted = members.filter(({ meta }) => meta.hasUnlistedData).map(({ meta }) => meta.id);
      asked.view.update({ self: id, table, live, unlisted, lacksQuorum: lacksQuorum });
      Object.assign(asked, { table, membersVersion, lacksQuorum });
    }
    return asked.view;
  }

  /** Undefined where the product would ask again by a newer table. */
  #response(node: SimNode): Reply | undefined {
    const view = this.#viewOf(node);
    if (view === undefined) return undefined;
    /** Nodes that did not answer: others are asked for what they have copies of. */
    const silent = new Set<string>();
    this.#isNear = !this.#isNear;
    while (true) {
      const assignment = view.assignmentWithout(silent, this.#isNear);
      const response = this.#tryBy(node, view, assignment, silent);
      if (response !== 'anew') return response;
    }
  }

  #tryBy(
    node: SimNode,
    view: ClusterView,
    { tableVersion, whole, scattered, missing, lacksQuorum = false }: Assignment,
    silent: Set<string>,
  ): Reply | 'anew' | undefined {
    const counts = view.table.shards.map((): bigint[] => []);
    const joined = view.table.shards.map(() => 0n);
    const isMissing = view.table.shards.map(() => lacksQuorum);
    const away = new Set<string>(silent);
    for (const { nodeId, shards } of missing) {
      away.add(nodeId);
      for (const shard of shards) isMissing[shard] = true;
    }
    for (const at of [...whole, ...scattered]) {
      const has = silent.has(at.nodeId) ? undefined : this.#ask(node, at.nodeId, at.shards, tableVersion);
      if (has === 'stale') return undefined;
      if (has === undefined && !silent.has(at.nodeId)) {
        const hasOthers = view.hasReplicas(at.nodeId, at.shards, silent);
        silent.add(at.nodeId);
        away.add(at.nodeId);
        if (hasOthers) return 'anew';
      }
      for (const shard of at.shards) {
        if (has === undefined) isMissing[shard] = true;
        else if (whole.includes(at)) counts[shard]?.push(has[shard] ?? 0n);
        else joined[shard] = (joined[shard] ?? 0n) | (has[shard] ?? 0n);
      }
    }
    for (const [shard, sum] of joined.entries()) counts[shard]?.push(sum);
    return { counts, isMissing, away };
  }

  /** What a node has; undefined when it does not answer. */
  #ask(
    node: SimNode,
    to: string,
    shards: readonly number[],
    tableVersion: number,
  ): readonly bigint[] | 'stale' | undefined {
    const receiver = this.#cluster.nodes.find(({ id }) => id === to);
    if (receiver === undefined || !this.#cluster.canCall(node, receiver)) return undefined;
    const view = this.#viewOf(receiver);
    if (view === undefined) return undefined;
    try {
      view.checkFresh(tableVersion, shards);
    } catch (error) {
      if (error instanceof StaleTableError) return 'stale';
      throw error;
    }
    return this.#ledger.storeOf(to).has;
  }
}
