import { parseByteSize } from '../../lib/config/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import type { EngineName } from '../../storage/tsdb/index.ts';
import { nonEmpty, oneOf, wholeNumber } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

export type FsyncPolicy = 'always' | 'interval' | 'os';

export interface StorageFlags {
  readonly storagePath: string;
  /** 0: unset. */
  readonly retentionTimeMs: number;
  /** 0: no limit. */
  readonly retentionSizeBytes: number;
  /** 0: chosen from the size of the file system. */
  readonly storageMinFreeBytes: number;
  readonly storageFsync: FsyncPolicy;
  readonly storageEngine: EngineName;
  /** 0: no limit. */
  readonly remoteReadSampleLimit: number;
  /** 0: no limit. */
  readonly remoteReadConcurrentLimit: number;
  readonly remoteReadMaxBytesInFrame: number;
  readonly remoteFlushDeadlineMs: number;
}

export const storageFlags: FlagsOf<StorageFlags> = {
  storagePath: {
    name: 'storage.tsdb.path',
    group: 'Storage',
    help: 'Data directory.',
    value: 'path',
    initial: 'data/',
    parse: nonEmpty,
  },
  retentionTimeMs: {
    name: 'storage.tsdb.retention.time',
    group: 'Storage',
    help: 'How long to retain samples. If neither a retention time nor a size is set, 15d applies.',
    value: 'duration',
    initial: 0,
    parse: parseDuration,
  },
  retentionSizeBytes: {
    name: 'storage.tsdb.retention.size',
    group: 'Storage',
    help: 'How many bytes are kept, with a unit (B, KB, MB, GB, TB); 0: no limit.',
    value: 'size',
    initial: 0,
    parse: parseByteSize,
  },
  storageMinFreeBytes: {
    name: 'storage.min-free-space',
    group: 'Storage',
    help: 'Refuse new samples below this much free disk space. 0 means 256MB, or a fifth of a smaller file system.',
    value: 'size',
    initial: 0,
    parse: parseByteSize,
  },
  storageFsync: {
    name: 'storage.fsync',
    group: 'Storage',
    help: 'When to sync writes to disk: before acknowledging them, every second, or as the OS decides.',
    value: 'always|interval|os',
    initial: 'interval',
    parse: oneOf(['always', 'interval', 'os']),
  },
  storageEngine: {
    name: 'storage.engine',
    group: 'Storage',
    help: 'Key-value engine; fixed when the data directory is created.',
    value: 'level|rocksdb',
    initial: 'level',
    parse: oneOf(['level', 'rocksdb']),
  },
  remoteFlushDeadlineMs: {
    name: 'storage.remote.flush-deadline',
    group: 'Storage',
    help: 'How long a stopping node may keep sending to remote_write. At most 2s while other nodes are up.',
    value: 'duration',
    initial: 60_000,
    parse: parseDuration,
  },
  remoteReadSampleLimit: {
    name: 'storage.remote.read-sample-limit',
    group: 'Storage',
    help: 'Maximum number of samples per remote read query, unless streamed. 0 means no limit.',
    value: 'n',
    initial: 50_000_000,
    parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  },
  remoteReadConcurrentLimit: {
    name: 'storage.remote.read-concurrent-limit',
    group: 'Storage',
    help: 'Maximum number of concurrent remote read requests. 0 means no limit.',
    value: 'n',
    initial: 10,
    parse: wholeNumber(0, 10_000),
  },
  remoteReadMaxBytesInFrame: {
    name: 'storage.remote.read-max-bytes-in-frame',
    group: 'Storage',
    help: 'Approximate maximum size of a streamed remote read frame, in bytes.',
    value: 'n',
    initial: 1_048_576,
    parse: wholeNumber(0, 2 ** 30),
  },
};
