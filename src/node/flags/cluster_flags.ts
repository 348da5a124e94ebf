import type { NodeRole } from '../../cluster/index.ts';
import { parseByteSize } from '../../config/index.ts';
import {
  identifier,
  identity,
  oneOf,
  optionalAddress,
  parseAddress,
  peers,
  wholeNumber,
} from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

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
  /** Empty: found out from the listen address. */
  readonly clusterAdvertiseAddress: string;
  /** `host:port` or a DNS name that may stand for several addresses. */
  readonly clusterJoin: readonly string[];
  /** Nodes that the first election waits for. */
  readonly clusterExpect: number;
  readonly clusterRole: NodeRole;
  readonly clusterShards: number;
  readonly clusterReplicationFactor: number;
  readonly clusterMinInSync: number;
  readonly clusterMaxMoveRate: number;
  readonly clusterOnQuorumLoss: 'notify' | 'hold';
  readonly clusterSecretFile: string;
  readonly clusterTlsCertFile: string;
  readonly clusterTlsKeyFile: string;
  readonly clusterTlsCaFile: string;
}

export const clusterFlags: FlagsOf<ClusterFlags> = {
  nodeId: {
    name: 'node.id',
    group: 'Cluster',
    help: "This node's name; default: chosen at the first start and kept with the data.",
    value: 'name',
    initial: '',
    parse: identifier,
  },
  nodeZone: {
    name: 'node.zone',
    group: 'Cluster',
    help: 'Where this node stands; copies are spread over zones.',
    value: 'name',
    initial: '',
    parse: identifier,
  },
  workers: {
    name: 'workers',
    group: 'Cluster',
    help: "Threads for data; 0: as the machine's cores allow.",
    value: 'n',
    initial: 0,
    parse: wholeNumber(0, workersMax),
  },
  clusterName: {
    name: 'cluster.name',
    group: 'Cluster',
    help: 'Name of the cluster; nodes of another name are refused.',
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
    help: 'Address for other nodes.',
    value: 'host:port',
    initial: '0.0.0.0:7946',
    parse: parseAddress,
  },
  clusterAdvertiseAddress: {
    name: 'cluster.advertise-address',
    group: 'Cluster',
    help: 'Address that other nodes are told; default: found out.',
    value: 'host:port',
    initial: '',
    parse: optionalAddress,
  },
  clusterJoin: {
    name: 'cluster.join',
    group: 'Cluster',
    help: 'A node to join: host:port, or a DNS name that may have several addresses. Can be repeated.',
    value: 'host:port',
    initial: [],
    parse: peers,
    repeatable: true,
  },
  clusterExpect: {
    name: 'cluster.expect',
    group: 'Cluster',
    help: 'Nodes that a new cluster waits for before its first election.',
    value: 'n',
    initial: 1,
    parse: wholeNumber(1, nodesMax),
  },
  clusterRole: {
    name: 'cluster.role',
    group: 'Cluster',
    help: 'What this node is there for; a witness votes and has no data.',
    value: 'node|witness',
    initial: 'node',
    parse: oneOf(['node', 'witness']),
  },
  clusterShards: {
    name: 'cluster.shards',
    group: 'Cluster',
    help: 'Parts that the data is divided into; fixed when the cluster is born.',
    value: 'n',
    initial: 128,
    parse: wholeNumber(1, shardsMax),
  },
  clusterReplicationFactor: {
    name: 'cluster.replication-factor',
    group: 'Cluster',
    help: 'Nodes that hold each part.',
    value: 'n',
    initial: 2,
    parse: wholeNumber(1, nodesMax),
  },
  clusterMinInSync: {
    name: 'cluster.min-insync',
    group: 'Cluster',
    help: 'Nodes that have to have what a sender is told to be stored; with fewer it gets 503.',
    value: 'n',
    initial: 1,
    parse: wholeNumber(1, nodesMax),
  },
  clusterMaxMoveRate: {
    name: 'cluster.max-move-rate',
    group: 'Cluster',
    help: 'Bytes a second that this node sends of shards to nodes that are to have them, with a unit (B, KB, MB, GB); 0: no limit.',
    value: 'size',
    initial: 32 * 1024 ** 2,
    parse: parseByteSize,
  },
  clusterOnQuorumLoss: {
    name: 'cluster.on-quorum-loss',
    group: 'Cluster',
    help: 'Without a majority, send notifications all the same, which may be twice, or hold them.',
    value: 'notify|hold',
    initial: 'notify',
    parse: oneOf(['notify', 'hold']),
  },
  clusterSecretFile: {
    name: 'cluster.secret-file',
    group: 'Cluster',
    help: 'File with a secret that all nodes share; nodes without it are refused.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterTlsCertFile: {
    name: 'cluster.tls-cert-file',
    group: 'Cluster',
    help: 'Certificate of this node for other nodes.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterTlsKeyFile: {
    name: 'cluster.tls-key-file',
    group: 'Cluster',
    help: 'Key of that certificate.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  clusterTlsCaFile: {
    name: 'cluster.tls-ca-file',
    group: 'Cluster',
    help: "Authority that signs the nodes' certificates.",
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
};
