/** Which node a query reads each shard from. */
import { CodedError } from '../../base/index.ts';

export interface ShardsAt {
  readonly nodeId: string;
  readonly shards: readonly number[];
}

export interface UnreachableShards extends ShardsAt {
  /** Default: the node is down. */
  readonly reason?: string;
  /**
   * True once the shards' current owner has had time to collect new samples. Only older data is missing then, so rules
   * can be evaluated.
   */
  readonly isSettled: boolean;
  /** A reachable replica has all that the cluster is known to have stored in the shards. */
  readonly isMereDoubt?: boolean;
}

export interface Assignment {
  readonly tableVersion: number;
  /** Shards whose data is all on one node, so results computed there are exact. */
  readonly whole: readonly ShardsAt[];
  /**
   * Shards whose samples are on several live nodes during a move, so only raw series may be merged. For equal
   * timestamps the first node wins.
   */
  readonly scattered: readonly ShardsAt[];
  /** Shards for which a node with data is down. */
  readonly missing: readonly UnreachableShards[];
  /** There is no quorum: other nodes may use a newer table and store data that this one does not list. */
  readonly lacksQuorum?: boolean;
  /** Set with `lacksQuorum` if other nodes may have one: the voters that are known to be unreachable. */
  readonly otherQuorum?: readonly string[] | undefined;
  /** Chosen to involve few nodes in a small query. Other replicas may be able to read what these cannot. */
  readonly isNear?: boolean;
}

export interface NodeSet {
  has(nodeId: string): boolean;
}

/** The executor has a newer shard table in which the requested shards have moved. Retry with that table. */
export class StaleTableError extends CodedError {
  override readonly name = 'StaleTableError';
  readonly asked: number;
  readonly known: number;

  constructor(asked: number, known: number) {
    super('stale_table', `shards were chosen by table version ${asked}, version ${known} has moved them`);
    this.asked = asked;
    this.known = known;
  }
}
