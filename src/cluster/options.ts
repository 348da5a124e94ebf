/** The cluster options and their validation. */
import type { Logger } from '../lib/base/index.ts';
import type { ClusterTlsFiles } from '../lib/rpc/index.ts';
import { ClusterOptionError, parseHostPort } from '../lib/rpc/index.ts';
import type { GossipOptions } from './gossip/options.ts';
import type { NodeRole } from './gossip/types.ts';
import { isNodeId } from './members/node_id.ts';
import type { RaftOptions } from './raft/options.ts';

/** The current seeds as host:port. Undefined for a node without seeds. */
export type Seeds = (() => readonly string[]) | undefined;

export interface ClusterOptions {
  readonly nodeId: string;
  readonly clusterName: string;
  /** The shared secret; empty when there is none. */
  readonly secret: string;
  /** See `ClusterIdentity`. */
  readonly previousSecret?: string | undefined;
  /** host:port; port 0 takes a free one. */
  readonly listenAddress: string;
  /** Nothing authenticates peers, so the node may listen only on loopback. */
  readonly isLoopbackOnly?: boolean;
  /** How others reach the listener; guessed when undefined. */
  readonly advertiseAddress?: string | undefined;
  readonly httpAddress: string;
  readonly alertmanagerAddress: string;
  readonly zone: string;
  readonly role: NodeRole;
  readonly version: string;
  readonly configHash: string;
  /** host:port of seeds; a name may stand for several addresses. */
  readonly join: readonly string[];
  /** Replaces `join` where the seeds change. It counts as having seeds even while it finds none. */
  readonly findSeeds?: Seeds;
  /** How many nodes bootstrap the Raft group. With seeds, 0 or 1 means to wait for an existing group. */
  readonly expect: number;
  /** Shards of a new cluster; an existing one keeps its number. */
  readonly shards: number;
  /** The data directory had stores at the start, so its `shards` take precedence over those of empty nodes. */
  readonly hasStores?: boolean;
  /**
   * Replicas of each shard, given enough nodes; 1 by default. The leader's value applies until the nodes have
   * committed their settings, and then the largest.
   */
  readonly copies?: number | undefined;
  /** How long a node may be down before its replicas are rebuilt on others. The leader's value applies. */
  readonly replaceAfterMs?: number;
  /** Whether sick nodes are demoted; true by default. The leader's value applies. */
  readonly isDemotionOn?: boolean;
  /** The replicas that an acknowledged write needs; 1 by default. */
  readonly minInSync?: number;
  /** Directory of the Raft store. */
  readonly dataPath: string;
  /** Set if the stores may lack what this node has acknowledged between then and this start. */
  readonly lostPowerSinceMs?: number | undefined;
  /** Keeps the cluster version from rising to that of this release. */
  readonly holdsVersion?: boolean;
  readonly tls?: ClusterTlsFiles | undefined;
  readonly gossip?: Partial<GossipOptions> | undefined;
  readonly raft?: Partial<RaftOptions> | undefined;
}

export const seedsOf = ({ join, findSeeds }: ClusterOptions): Seeds =>
  findSeeds ?? (join.length > 0 ? () => join : undefined);

const shardsMax = 65_536;
const expectMax = 1_000;
const replicasMax = 1_000;

/** Throws ClusterOptionError. */
export function checkClusterOptions(options: ClusterOptions, log: Logger): void {
  const { nodeId, clusterName, listenAddress, advertiseAddress, join, expect, shards, copies = 1 } = options;
  if (!isNodeId(nodeId)) {
    throw new ClusterOptionError(
      `node id ${JSON.stringify(nodeId)}: up to 128 letters, digits, '.', '_', ':' or '-'`,
    );
  }
  if (clusterName === '') throw new ClusterOptionError('the cluster name is empty');
  parseHostPort(listenAddress, 'cluster listen address');
  if (advertiseAddress !== undefined) parseHostPort(advertiseAddress, 'cluster advertise address');
  for (const seed of join) parseHostPort(seed, 'cluster join address');
  if (!Number.isInteger(expect) || expect < 0 || expect > expectMax) {
    throw new ClusterOptionError(`cluster expect ${expect}: an integer from 0 to ${expectMax}`);
  }
  if (!Number.isInteger(shards) || shards < 1 || shards > shardsMax) {
    throw new ClusterOptionError(`cluster shards ${shards}: an integer from 1 to ${shardsMax}`);
  }
  if (!Number.isInteger(copies) || copies < 1 || copies > replicasMax) {
    throw new ClusterOptionError(`cluster copies ${copies}: an integer from 1 to ${replicasMax}`);
  }
  if (expect > 1 && seedsOf(options) === undefined) {
    log.warn({ expect }, 'No --cluster.join address is set; waiting for other nodes to join this one');
  }
}
