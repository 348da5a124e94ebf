import { parseByteSize } from '../../lib/config/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import { defaultBudgets } from '../memory_budgets.ts';
import { parseSwitch, wholeNumber } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

const minuteMs = 60_000;
const lookbackDefaultMs = 5 * minuteMs;

export interface QueryFlags {
  /** 0: the cgroup's limit, or the machine's memory. */
  readonly memoryLimitBytes: number;
  readonly memoryShared: boolean;
  readonly queryTimeoutMs: number;
  readonly queryMaxSamples: number;
  readonly queryMemoryMaxBytes: number;
  readonly queryCacheBytes: number;
  readonly queryPartialResponse: boolean;
  readonly queryMaxConcurrency: number;
  readonly queryLookbackDeltaMs: number;
}

export const queryFlags: FlagsOf<QueryFlags> = {
  queryTimeoutMs: {
    name: 'query.timeout',
    group: 'Queries',
    help: 'Maximum duration of a query.',
    value: 'duration',
    initial: 2 * minuteMs,
    parse: parseDuration,
  },
  queryMaxSamples: {
    name: 'query.max-samples',
    group: 'Queries',
    help: 'Maximum number of samples that a query may hold in memory, summed over all nodes.',
    value: 'n',
    initial: 50_000_000,
    parse: wholeNumber(1, Number.MAX_SAFE_INTEGER),
  },
  memoryLimitBytes: {
    name: 'memory.limit',
    group: 'Queries',
    help: "Memory available to the node, with a unit (MB, GB). Near it, heavy queries and new series are refused. 0 uses the cgroup's limit, or else the machine's memory.",
    value: 'size',
    initial: 0,
    parse: parseByteSize,
  },
  memoryShared: {
    name: 'memory.shared',
    group: 'Queries',
    help: 'Lower the memory limit by what other processes of the machine or cgroup use, such as other nodes. Linux only.',
    initial: false,
    parse: parseSwitch,
  },
  queryMemoryMaxBytes: {
    derived: ({ memoryLimitBytes }) => defaultBudgets(Number(memoryLimitBytes)).queryMemoryMaxBytes,
    name: 'query.max-memory',
    group: 'Queries',
    help: 'Maximum memory per worker for the data or result of a query, such as 512MB. 0 means no limit.',
    value: 'size',
    initial: 1024 ** 3,
    parse: parseByteSize,
  },
  queryCacheBytes: {
    derived: ({ memoryLimitBytes }) => defaultBudgets(Number(memoryLimitBytes)).queryCacheBytes,
    name: 'query.cache-size',
    group: 'Queries',
    help: 'Size of the range query result cache, such as 64MB. 0 disables it.',
    value: 'size',
    initial: 64 * 1024 ** 2,
    parse: parseByteSize,
  },
  queryPartialResponse: {
    name: 'query.partial-response',
    group: 'Queries',
    help: 'Return a result that lacks unreachable data with a warning, instead of 503, unless the client sends partial_response=false.',
    initial: false,
    parse: parseSwitch,
  },
  queryMaxConcurrency: {
    name: 'query.max-concurrency',
    group: 'Queries',
    help: 'Maximum number of concurrent queries on this node.',
    value: 'n',
    initial: 20,
    parse: wholeNumber(1, 10_000),
  },
  queryLookbackDeltaMs: {
    name: 'query.lookback-delta',
    group: 'Queries',
    help: 'Maximum lookback duration for the latest sample of a series.',
    value: 'duration',
    initial: lookbackDefaultMs,
    parse: (text) => parseDuration(text) || lookbackDefaultMs,
  },
};
