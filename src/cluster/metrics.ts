/** The cluster module's metrics. */
import { Counter, Gauge, type Registry } from '../lib/base/index.ts';

/** Where the gauges read from at scrape time. */
export interface ClusterReadings {
  memberCounts(): Readonly<Partial<Record<string, number>>>;
  dataNodes(): number;
  term(): number;
  isLeader(): boolean;
  hasLeader(): boolean;
  lacksQuorum(): boolean;
  tableVersion(): number;
  ownedShards(): number;
  commitIndex(): number;
}

export interface ClusterMetrics {
  readonly probeFailures: Counter;
  readonly gossipCalls: Counter<'outcome'>;
  readonly raftCalls: Counter<'outcome'>;
  readonly proposals: Counter<'outcome'>;
}

export function clusterMetrics(registry: Registry, read: ClusterReadings): ClusterMetrics {
  const registers = [registry];
  const gauge = (name: string, help: string, value: () => number): void => {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(value());
      },
    });
  };
  new Gauge({
    name: 'torchring_cluster_members',
    help: 'Members that this node knows, by state.',
    labelNames: ['state'],
    registers,
    collect() {
      for (const [state, count] of Object.entries(read.memberCounts())) this.set({ state }, count ?? 0);
    },
  });
  gauge('torchring_cluster_data_nodes', 'Members that are alive and are no witnesses.', read.dataNodes);
  gauge('torchring_raft_term', 'Current Raft term.', read.term);
  gauge('torchring_raft_is_leader', 'Whether this node is the Raft leader.', () => Number(read.isLeader()));
  gauge('torchring_raft_has_leader', 'Whether this node is in contact with a Raft leader.', () =>
    Number(read.hasLeader()),
  );
  gauge(
    'torchring_cluster_frozen',
    '1 while this node has no Raft quorum and shard placement is frozen.',
    () => Number(read.lacksQuorum()),
  );
  gauge('torchring_raft_commit_index', 'Index of the last committed Raft entry.', read.commitIndex);
  gauge(
    'torchring_shard_table_version',
    'Version of the shard table that this node uses.',
    read.tableVersion,
  );
  gauge('torchring_shards_owned', 'Shards that this node owns.', read.ownedShards);
  return {
    probeFailures: new Counter({
      name: 'torchring_gossip_probe_failures_total',
      help: 'Probes that neither the target nor a relay answered.',
      registers,
    }),
    gossipCalls: new Counter({
      name: 'torchring_gossip_calls_total',
      help: 'Gossip packets sent, by outcome.',
      labelNames: ['outcome'],
      registers,
    }),
    raftCalls: new Counter({
      name: 'torchring_raft_calls_total',
      help: 'Batches of Raft messages sent, by outcome.',
      labelNames: ['outcome'],
      registers,
    }),
    proposals: new Counter({
      name: 'torchring_raft_proposals_total',
      help: 'Raft commands proposed by this node, by outcome.',
      labelNames: ['outcome'],
      registers,
    }),
  };
}
