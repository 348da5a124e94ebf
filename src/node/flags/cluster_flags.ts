import type { NodeRole } from '../../cluster/index.ts';
import { parseByteSize } from '../../lib/config/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import {
  identifier,
  identity,
  oneOf,
  optionalAddress,
  parseAddress,
  parseSwitch,
  peers,
  wholeNumber,
} from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

const defaultPort = 7946;
const workersMax = 64;
const shardsMax = 4096;
const nodesMax = 1000;

export interface ClusterFlags {
  /** Empty: chosen at the first start and kept in the data directory. */
  readonly nodeId: string;
  readonly nodeZone: string;
  /** 0: as many as the machine has cores to spare. */
  readonly workers: number;
  readonly clusterName: string;
  readonly clusterListenAddress: string;
  /** Empty: derived from the listen address. */
  readonly clusterAdvertiseAddress: string;
  /** `host:port` or a DNS name that may stand for several addresses. */
  readonly clusterJoin: readonly string[];
  /** Nodes that the first election waits for. */
  readonly clusterExpect: number;
  readonly clusterHoldVersion: boolean;
  readonly clusterDemotion: boolean;
  readonly clusterRole: NodeRole;
  readonly clusterShards: number;
  readonly clusterReplicationFactor: number;
  readonly clusterMinInSync: number;
  readonly clusterReplaceAfterMs: number;
  readonly clusterMaxMoveRate: number;
  readonly clusterMinorityWrites: 'refuse' | 'accept';
  readonly clusterOnQuorumLoss: 'notify' | 'hold';
  readonly clusterSecretFile: string;
  readonly clusterPreviousSecretFile: string;
  readonly clusterInsecure: boolean;
  readonly clusterTlsCertFile: string;
  readonly clusterTlsKeyFile: string;
  readonly clusterTlsCaFile: string;
  readonly clusterTlsServerName: string;
  /** `first-last`; empty for any free ports. */
  readonly clusterWorkerPorts: string;
}

export const clusterFlags: FlagsOf<ClusterFlags> = {
  nodeId: {
    name: 'node.id',
    group: 'Cluster',
    help: 'Unique name of this node, stored in the data directory. By default, the host name with a random suffix.',
    value: 'name',
    initial: '',
    parse: identifier,
  },
  nodeZone: {
    name: 'node.zone',
    group: 'Cluster',
    help: 'Availability zone of this node. Replicas of a shard are spread over zones.',
    value: 'name',
    initial: '',
    parse: identifier,
  },
  workers: {
    name: 'workers',
    group: 'Cluster',
    help: 'Number of shard worker threads. 0 means the number of cores minus one, from 1 to 8.',
    value: 'n',
    initial: 0,
    parse: wholeNumber(0, workersMax),
  },
  clusterName: {
    name: 'cluster.name',
    group: 'Cluster',
    help: 'Name of the cluster; fixed when the data directory is created.',
    value: 'name',
    initial: 'torchring',
    parse: (text) => {
      if (text === '') throw new Error('must not be empty');
      return identifier(text);
    },
  },
  clusterListenAddress: {
    name: 'cluster.listen-address',
    group: 'Cluster',
    help: 'Address for gRPC between nodes. A single node without a secret or TLS uses loopback instead.',
    value: 'host:port',
    initial: `0.0.0.0:${defaultPort}`,
    parse: parseAddress,
  },
  clusterAdvertiseAddress: {
    name: 'cluster.advertise-address',
    group: 'Cluster',
    help: 'Address at which other nodes reach this one. Detected if not set.',
    value: 'host:port',
    initial: '',
    parse: optionalAddress,
  },
  clusterWorkerPorts: {
    name: 'cluster.worker-ports',
    group: 'Cluster',
    help: 'Port range for worker streams, at least one port per worker, such as 7947-7954; default: any free ports.',
    value: 'first-last',
    initial: '',
    parse: (text) => (portsInRange(text).length > 0 ? text : ''),
  },
  clusterJoin: {
    name: 'cluster.join',
    group: 'Cluster',
    help: 'Address of a node to join; a DNS name may resolve to several. Repeatable.',
    value: 'host:port',
    initial: [],
    parse: peers,
    repeatable: true,
  },
  clusterExpect: {
    name: 'cluster.expect',
    group: 'Cluster',
    help: 'Number of nodes that a new cluster waits for before it bootstraps.',
    value: 'n',
    initial: 1,
    parse: wholeNumber(1, nodesMax),
  },
  clusterHoldVersion: {
    name: 'cluster.hold-version',
    group: 'Cluster',
    help: 'Keep the cluster and its data compatible with the previous release, so that an upgrade can be undone.',
    initial: false,
    parse: parseSwitch,
  },
  clusterDemotion: {
    name: 'cluster.demotion',
    group: 'Cluster',
    help: 'Move the work of a node with a slow disk, worker or network to the others. Without it, the status only names the node.',
    initial: true,
    parse: parseSwitch,
  },
  clusterRole: {
    name: 'cluster.role',
    group: 'Cluster',
    help: 'Role of this node. A witness votes in the Raft group, but stores and scrapes nothing.',
    value: 'node|witness',
    initial: 'node',
    parse: oneOf(['node', 'witness']),
  },
  clusterShards: {
    name: 'cluster.shards',
    group: 'Cluster',
    help: 'Number of shards of a new cluster. Ignored after bootstrap; "torchring cluster split" doubles them.',
    value: 'n',
    initial: 32,
    parse: wholeNumber(1, shardsMax),
  },
  clusterReplicationFactor: {
    name: 'cluster.replication-factor',
    group: 'Cluster',
    help: 'Number of replicas of each shard. Use the same value on all nodes.',
    value: 'n',
    initial: 2,
    parse: wholeNumber(1, nodesMax),
  },
  clusterMinInSync: {
    name: 'cluster.min-insync',
    group: 'Cluster',
    help: 'Minimum number of replicas that must store a remote write or OTLP request.',
    value: 'n',
    initial: 1,
    parse: wholeNumber(1, nodesMax),
  },
  clusterReplaceAfterMs: {
    name: 'cluster.replace-after',
    group: 'Cluster',
    help: 'How long a node may be down before its replicas are rebuilt on other nodes. Use the same value on all nodes.',
    value: 'duration',
    initial: 300_000,
    parse: (text) => {
      const ms = parseDuration(text);
      if (ms < 1_000) throw new Error('must be at least 1s');
      return ms;
    },
  },
  clusterMaxMoveRate: {
    name: 'cluster.max-move-rate',
    group: 'Cluster',
    help: 'Maximum outbound shard transfer rate per second, such as 32MB. 0 means no limit.',
    value: 'size',
    initial: 512 * 1024 ** 2,
    parse: parseByteSize,
  },
  clusterMinorityWrites: {
    name: 'cluster.minority-writes',
    group: 'Cluster',
    help: 'Whether a node takes remote write and OTLP while other nodes may have a quorum without it.',
    value: 'refuse|accept',
    initial: 'refuse',
    parse: oneOf(['refuse', 'accept']),
  },
  clusterOnQuorumLoss: {
    name: 'cluster.on-quorum-loss',
    group: 'Cluster',
    help: 'Whether to send notifications without a quorum, risking duplicates, or to hold them.',
    value: 'notify|hold',
    initial: 'notify',
    parse: oneOf(['notify', 'hold']),
  },
  clusterSecretFile: {
    name: 'cluster.secret-file',
    group: 'Cluster',
    help: 'File with the secret that nodes use to authenticate each other.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterPreviousSecretFile: {
    name: 'cluster.previous-secret-file',
    group: 'Cluster',
    help: 'File with the former secret, which is also accepted while the nodes restart with a new one.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterInsecure: {
    name: 'cluster.insecure',
    group: 'Cluster',
    help: 'Listen on a network without a secret or TLS. Anyone who reaches the cluster port can read, write and delete all data, and read and replace the configuration.',
    initial: false,
    parse: parseSwitch,
  },
  clusterTlsCertFile: {
    name: 'cluster.tls-cert-file',
    group: 'Cluster',
    help: 'Certificate for mutual TLS between nodes.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterTlsKeyFile: {
    name: 'cluster.tls-key-file',
    group: 'Cluster',
    help: 'Private key for mutual TLS between nodes.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterTlsCaFile: {
    name: 'cluster.tls-ca-file',
    group: 'Cluster',
    help: 'CA certificate for mutual TLS between nodes.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterTlsServerName: {
    name: 'cluster.tls-server-name',
    group: 'Cluster',
    help: "Name to verify in every peer's certificate; default: the peer's host or the name of a seed.",
    value: 'name',
    initial: '',
    parse: identity,
  },
};

/** Expands `first-last` or a single port; none for an empty text. Throws when the text is not a range. */
export function portsInRange(text: string): number[] {
  if (text === '') return [];
  const [first = 0, last = first] = /^\d+(-\d+)?$/.test(text) ? text.split('-').map(Number) : [];
  if (first < 1 || last < first || last > 65_535) throw new Error('must be a port range such as 7947-7954');
  return Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
}

/** The seeds as `host:port`. */
export function seedAddresses({ clusterJoin }: ClusterFlags): string[] {
  return clusterJoin.map((seed) => (seed.includes(':') ? seed : `${seed}:${defaultPort}`));
}
