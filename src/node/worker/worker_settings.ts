/** What the flags and the data directory say to the shard workers. */

import { identityOf } from '../../cluster/index.ts';
import { ClusterOptionError, type ClusterTlsFiles, onLoopback } from '../../lib/rpc/index.ts';
import { hostAndPort } from '../../server/web/index.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import { bucketSettings } from '../flags/bucket_flags.ts';
import { portsInRange, seedAddresses } from '../flags/cluster_flags.ts';
import { engineFeatures } from '../flags/features.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { defaultBudgets, memoryLimitBytes } from '../memory_budgets.ts';
import { isLoopbackOnly, readSecrets } from '../peers/cluster_secret.ts';
import { ledgerTable } from '../read_ledger.ts';
import { layoutOf, openDataDirectory } from '../storage/data_directory.ts';
import { storageSettings } from '../storage/storage_settings.ts';
import { version } from '../version.ts';
import { workerCount } from './early_workers.ts';
import type { WorkerSettings } from './start_worker.ts';

/** The minimum number of stores in a new data directory. Each has its own head, which holds four million series. */
const storesMin = 2;

/** Undefined: nodes talk without TLS. */
export function tlsFiles(flags: ParsedNodeFlags): ClusterTlsFiles | undefined {
  if (flags.clusterTlsCertFile === '') return undefined;
  return {
    certFile: flags.clusterTlsCertFile,
    keyFile: flags.clusterTlsKeyFile,
    caFile: flags.clusterTlsCaFile,
    seeds: seedAddresses(flags),
    ...(flags.clusterTlsServerName === '' ? {} : { serverName: flags.clusterTlsServerName }),
  };
}

/** Opens the data directory and lays the shards out over its stores. Throws CodedError. */
export function workerSettings(flags: ParsedNodeFlags, { prometheus, policy }: LoadedConfig): WorkerSettings {
  const workers = workerCount(flags.workers, flags.clusterRole);
  const identity = openDataDirectory({
    path: flags.storagePath,
    nodeId: flags.nodeId,
    clusterName: flags.clusterName,
    shards: flags.clusterShards,
    stores: Math.max(storesMin, workers),
    engine: flags.storageEngine,
    isAgent: flags.isAgent,
  });
  const { nodeId, clusterName, stores } = identity;
  const secrets = readSecrets(flags);
  const { host } = hostAndPort(flags.clusterListenAddress);
  return {
    nodeId,
    clusterName,
    version,
    dataPath: flags.storagePath,
    layout: layoutOf(identity, workers),
    storage: storageSettings(prometheus.storage, flags, policy),
    bucket: bucketSettings(flags),
    fsync: flags.storageFsync,
    minFreeBytes: flags.storageMinFreeBytes,
    engine: flags.storageEngine,
    minInSync: flags.clusterMinInSync,
    limits: {
      samplesMax: flags.queryMaxSamples,
      timeoutMs: flags.queryTimeoutMs,
      lookbackMs: flags.queryLookbackDeltaMs,
      ...(flags.queryMemoryMaxBytes > 0 ? { memoryMax: flags.queryMemoryMaxBytes } : {}),
    },
    memoryLimitBytes: memoryLimitBytes(flags.memoryLimitBytes),
    isMemoryShared: flags.memoryShared,
    readLedger: ledgerTable(workers),
    blockCacheBytes: defaultBudgets(flags.memoryLimitBytes).blockCacheBytes,
    queryCacheBytes: flags.queryCacheBytes,
    listener: {
      identity: identityOf({ nodeId, clusterName, ...secrets }),
      host: isLoopbackOnly(flags, secrets.secret) ? onLoopback(host) : host,
      ports: workerPorts(flags.clusterWorkerPorts, Math.min(workers, stores)),
      tls: tlsFiles(flags),
    },
    features: engineFeatures(flags.enableFeatures),
  };
}

/** The workers that the node should have stores for. More cores must not make its --cluster.worker-ports too few. */
export function workersWanted(flags: ParsedNodeFlags): number {
  const workers = workerCount(flags.workers, flags.clusterRole);
  return Math.min(workers, portsInRange(flags.clusterWorkerPorts).length || workers);
}

function workerPorts(range: string, workers: number): readonly number[] {
  const ports = portsInRange(range);
  if (ports.length === 0 || ports.length >= workers) return ports;
  throw new ClusterOptionError(
    `--cluster.worker-ports=${range} is too small for ${workers} workers; widen it or lower --workers`,
  );
}
