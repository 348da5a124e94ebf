/** Who is in the cluster, according to gossip and to the Raft group. */
import { type ClusterVersion, clusterVersions } from '../control/cluster_version.ts';
import type { GroupNode } from '../control/group_node.ts';
import type { ControlMember, MemberStatus } from '../control/members.ts';
import type { Member, MemberMeta } from '../gossip/types.ts';
import type { UnlistedData } from '../shards/unlisted_data.ts';
import type { Membership } from './membership.ts';

type Announcement = Partial<
  Pick<
    MemberMeta,
    'streamPorts' | 'configHash' | 'isStopping' | 'isMemoryLow' | 'isSplitStalled' | 'frozenTableVersion'
  >
>;

export class Members {
  readonly #gossip: Membership;
  readonly #node: GroupNode;
  readonly #unlisted: UnlistedData;
  /** An index of the committed list, because the cluster view asks for the status of every member. */
  #statuses: { members: readonly ControlMember[]; byId: ReadonlyMap<string, MemberStatus> } | undefined;

  constructor(gossip: Membership, node: GroupNode, unlisted: UnlistedData) {
    this.#gossip = gossip;
    this.#node = node;
    this.#unlisted = unlisted;
  }

  /** All known members, including this one. Members that are dead or have left stay listed for a day. */
  all(): readonly Member[] {
    return this.#gossip.members();
  }

  get(id: string): Member | undefined {
    return this.#gossip.member(id);
  }

  /** The committed member list, sorted by ID; empty before the first table. */
  committed(): readonly ControlMember[] {
    return this.#node.state.members;
  }

  /** The committed cluster version, which never goes back. Changes come with `onMembers`. */
  get version(): number {
    return this.#node.version;
  }

  /** Whether every member, including those that are down, understands the formats of this release. */
  hasVersion(version: ClusterVersion): boolean {
    return this.version >= clusterVersions[version];
  }

  /** A number that changes when the node loses its disk, no later than the shard table reflects the loss. */
  diskOf(nodeId: string): number {
    return this.#node.disks.diskOf(nodeId);
  }

  /** Whether a member may have data that the table does not list. */
  hasUnlistedData({ meta, incarnation }: Member): boolean {
    return meta.hasUnlistedData || this.#unlisted.isNewsOf(meta.id, incarnation);
  }

  /**
   * The status that operators see. A member that may have unlisted data is still draining although the table no longer
   * names it: if it stopped now, queries would warn about its data until it returned.
   */
  statusOf(id: string): MemberStatus {
    const members = this.committed();
    if (this.#statuses?.members !== members)
      this.#statuses = { members, byId: new Map(members.map((one) => [one.id, one.status])) };
    const status = this.#statuses.byId.get(id) ?? 'active';
    const seen = this.get(id);
    return status === 'drained' && seen !== undefined && this.hasUnlistedData(seen) ? 'draining' : status;
  }

  /** By state, without the forgotten members. */
  counts(): Readonly<Partial<Record<string, number>>> {
    const forgotten = this.committed().filter(({ status }) => status === 'forgotten');
    return this.#gossip.counts((id) => !forgotten.some((one) => one.id === id));
  }

  /** Tells the other members. On `isStopping`, the leader gives this node's shards to other in-sync replicas. */
  announce(news: Announcement): void {
    this.#gossip.setMeta(news);
  }
}
