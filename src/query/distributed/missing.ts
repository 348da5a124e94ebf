/** The shards that are missing from a result, by node. */

import {
  graverFault,
  type PartialResponse,
  type ShardFault,
  type UnreachableShards,
} from '../../lib/model/index.ts';
import { IncompleteResultError } from './errors.ts';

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

/** What a result lacks. */
export interface Missing {
  readonly warnings: readonly string[];
  /** Why data is out of reach. Empty or absent if the warnings are only about losses and doubts. */
  readonly unreachable?: readonly string[];
}

/** Throws IncompleteResultError if the client does not accept such a result. */
export function assertAcceptable({ warnings, unreachable = [] }: Missing, partial: PartialResponse): void {
  if (partial !== true && unreachable.length > 0) throw new IncompleteResultError(unreachable);
  if (partial === false && warnings.length > 0) throw new IncompleteResultError(warnings);
}

/** Collects gaps while a query runs; a node that fails several fragments is named once. */
export class Gaps {
  readonly #byNode = new Map<string, { fault: ShardFault; shards: Set<number> }>();
  #isUnsettled = false;
  #lacksQuorum = false;
  #otherQuorum: readonly string[] | undefined;
  /** The nodes with data that no other node has returned. */
  readonly #unreachable = new Set<string>();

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

  add(at: Omit<UnreachableShards, 'isSettled'>, fault: ShardFault, isSettled: boolean): void {
    const { nodeId, shards, isMereDoubt = false } = at;
    if (!isMereDoubt && (fault.kind === 'unreadable' || fault.kind === 'bucket'))
      this.#unreachable.add(nodeId);
    if (!isSettled) this.#isUnsettled = true;
    const known = this.#byNode.get(nodeId) ?? { fault, shards: new Set() };
    known.fault = graverFault(known.fault, fault);
    for (const shard of shards) known.shards.add(shard);
    this.#byNode.set(nodeId, known);
  }

  /** Notes that this node has no quorum, so it cannot know what others stored recently. */
  addNoQuorum(otherQuorum?: readonly string[]): void {
    this.#lacksQuorum = true;
    this.#otherQuorum ??= otherQuorum;
  }

  /** Adds the gaps of another collection. */
  join(other: Gaps): void {
    if (other.#lacksQuorum) this.addNoQuorum(other.#otherQuorum);
    for (const [nodeId, { fault, shards }] of other.#byNode) {
      const isMereDoubt = !other.#unreachable.has(nodeId);
      this.add({ nodeId, shards: [...shards], isMereDoubt }, fault, !other.#isUnsettled);
    }
  }

  /** One warning per node, in the order of node ids. */
  warnings(): string[] {
    const ofNodes = this.#texts(() => true).map((text) => `incomplete answer: ${text}`);
    return this.#lacksQuorum ? [noQuorumWarning, ...ofNodes] : ofNodes;
  }

  missing(): Missing {
    const unreachable = this.#texts((nodeId) => this.#unreachable.has(nodeId));
    const voters = this.#otherQuorum;
    if (voters !== undefined) {
      const nodes = voters.length > 1 ? `nodes ${voters.join(', ')}` : 'other nodes';
      unreachable.push(`${nodes} may have a quorum without this node, and samples that it lacks`);
    }
    return { warnings: this.warnings(), ...(unreachable.length > 0 && { unreachable }) };
  }

  #texts(isNamed: (nodeId: string) => boolean): string[] {
    return [...this.#byNode]
      .filter(([nodeId]) => isNamed(nodeId))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([nodeId, { fault, shards }]) => {
        const { kind, reason } = fault;
        const noun = shards.size === 1 ? 'shard' : 'shards';
        if (kind === 'lost') return `node ${nodeId} ${reason}`;
        if (kind === 'doubt')
          return `node ${nodeId} ${reason}; its data for ${noun} ${formatShards(shards)} may be out of date`;
        const data = kind === 'bucket' ? 'older data' : 'its data';
        return `node ${nodeId} ${reason}; ${data} for ${noun} ${formatShards(shards)} is missing`;
      });
  }
}
