import { join } from 'node:path';
import { parseDuration } from '../../lib/model/index.ts';
import { agentFile, identityFile } from '../storage/data_directory.ts';
import type { ClusterFlags } from './cluster_flags.ts';
import { nonEmpty, parseSwitch } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';
import type { StorageFlags } from './storage_flags.ts';

export interface AgentFlags {
  readonly isAgent: boolean;
  readonly agentPath: string;
  readonly agentMinTimeMs: number;
  readonly agentMaxTimeMs: number;
  readonly agentTruncateIntervalMs: number;
}

function positiveDuration(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs <= 0) throw new Error('must be positive');
  return durationMs;
}

export const agentFlags: FlagsOf<AgentFlags> = {
  isAgent: {
    name: 'agent',
    group: 'Agent',
    help: 'Only scrape and send to remote_write: no queries, rules or alerts. Samples are deleted once they are sent.',
    initial: false,
    parse: parseSwitch,
  },
  agentPath: {
    name: 'storage.agent.path',
    group: 'Agent',
    help: 'Data directory in agent mode, unless only --storage.tsdb.path is set.',
    value: 'path',
    initial: 'data-agent/',
    parse: nonEmpty,
  },
  agentMinTimeMs: {
    name: 'storage.agent.retention.min-time',
    group: 'Agent',
    help: 'Minimum age at which sent samples are deleted.',
    value: 'duration',
    initial: 300_000,
    parse: parseDuration,
  },
  agentMaxTimeMs: {
    name: 'storage.agent.retention.max-time',
    group: 'Agent',
    help: 'Age at which samples are deleted even if they have not been sent.',
    value: 'duration',
    initial: 14_400_000,
    parse: positiveDuration,
  },
  agentTruncateIntervalMs: {
    name: 'storage.agent.wal-truncate-frequency',
    group: 'Agent',
    help: 'How often sent samples are deleted.',
    value: 'duration',
    initial: 900_000,
    parse: positiveDuration,
  },
};

/** What `--agent` changes. `given` has the names of the flags that were set. */
export function agentOverrides(
  flags: AgentFlags & StorageFlags & Pick<ClusterFlags, 'clusterName'>,
  given: ReadonlySet<string>,
): Partial<typeof flags> {
  // Container images and charts set --storage.tsdb.path.
  const path =
    given.has('storage.tsdb.path') && !given.has('storage.agent.path') ? flags.storagePath : flags.agentPath;
  return {
    storagePath: path,
    retentionTimeMs: Math.max(flags.agentMaxTimeMs, flags.agentMinTimeMs),
    // Keeps agents out of a cluster of servers, whose history they would delete.
    clusterName: `${flags.clusterName}-agent`,
  };
}

export const hasServerData = (path: string, isReadable: (path: string) => boolean): boolean =>
  isReadable(join(path, identityFile)) && !isReadable(join(path, agentFile));
