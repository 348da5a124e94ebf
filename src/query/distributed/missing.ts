/** The shards that are missing from a result, by node. */

import { graverFault, type ShardFault, type ShardsAt } from '../../lib/model/index.ts';

/** `0-3, 7` for [0, 1, 2, 3, 7]. */
export function formatShards(shards: Iterable<number>): string {
  const sorted = [...shards].sort((a, b) => a - b);
  const parts: string[] = [];
  for (let i = 0; i < sorted.length;) {
    let j = i;
    while (j + 1 < sorted.length && sorted[j + 1] === (sorted[j] ?? 0) + 1) j++;
    parts.push(i === j ? `${sorted[i]}` : `${sorted[i]}-${sorted[j]}`);
    i = j + 1;
  }
  return parts.join(', ');
}

const noQuorumWarning =
  'incomplete answer: this node has no quorum; samples stored by other nodes may be missing, and their deletions not applied';

/** Collects gaps while a query runs; a node that fails several fragments is named once. */
export class Gaps {
  readonly #byNode = new Map<string, { fault: ShardFault; shards: Set<number> }>();
  #isUnsettled = false;
  #lacksQuorum = false;

  get isEmpty(): boolean {
    return this.#byNode.size === 0 && !this.#lacksQuorum;
  }

  /** True when recent data may be missing, not only older data. */
  get isUnsettled(): boolean {
    return this.#isUnsettled;
  }

  /** The nodes whose data was read, but is in doubt. */
  get doubted(): string[] {
    return [...this.#byNode].flatMap(([nodeId, { fault }]) => (fault.kind === 'doubt' ? nodeId : []));
  }

  add({ nodeId, shards }: ShardsAt, fault: ShardFault, isSettled: boolean): void {
    if (!isSettled) this.#isUnsettled = true;
    const known = this.#byNode.get(nodeId) ?? { fault, shards: new Set() };
    known.fault = graverFault(known.fault, fault);
    for (const shard of shards) known.shards.add(shard);
    this.#byNode.set(nodeId, known);
  }

  /** Notes that this node has no quorum, so it cannot know what others stored recently. */
  addNoQuorum(): void {
    this.#lacksQuorum = true;
  }

  /** Adds the gaps of another collection. */
  join(other: Gaps): void {
    this.#lacksQuorum ||= other.#lacksQuorum;
    for (const [nodeId, { fault, shards }] of other.#byNode) {
      this.add({ nodeId, shards: [...shards] }, fault, !other.#isUnsettled);
    }
  }

  /** One warning per node, in the order of node ids. */
  warnings(): string[] {
    const ofNodes = [...this.#byNode]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([nodeId, { fault, shards }]) => {
        const { kind, reason } = fault;
        const noun = shards.size === 1 ? 'shard' : 'shards';
        if (kind === 'lost') return `incomplete answer: node ${nodeId} ${reason}`;
        if (kind === 'doubt')
          return `incomplete answer: node ${nodeId} ${reason}; its data for ${noun} ${formatShards(shards)} may be out of date`;
        const data = kind === 'bucket' ? 'older data' : 'its data';
        return `incomplete answer: node ${nodeId} ${reason}; ${data} for ${noun} ${formatShards(shards)} is missing`;
      });
    return this.#lacksQuorum ? [noQuorumWarning, ...ofNodes] : ofNodes;
  }
}
