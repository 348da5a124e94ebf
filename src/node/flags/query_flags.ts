import { parseByteSize } from '../../config/index.ts';
import { parseDuration } from '../../model/index.ts';
import { parseSwitch, wholeNumber } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

const minuteMs = 60_000;

export interface QueryFlags {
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
    help: 'Longest time that a query may take.',
    value: 'duration',
    initial: 2 * minuteMs,
    parse: parseDuration,
  },
  queryMaxSamples: {
    name: 'query.max-samples',
    group: 'Queries',
    help: 'Most samples that a query may hold in memory.',
    value: 'n',
    initial: 50_000_000,
    parse: wholeNumber(1, Number.MAX_SAFE_INTEGER),
  },
  queryMemoryMaxBytes: {
    name: 'query.max-memory',
    group: 'Queries',
    help: 'Most memory that the data of a query, or its answer, may take in one worker, with a unit (B, KB, MB, GB); 0: no limit.',
    value: 'size',
    initial: 1024 ** 3,
    parse: parseByteSize,
  },
  queryCacheBytes: {
    name: 'query.cache-size',
    group: 'Queries',
    help: 'Memory for steps of range queries that were computed before, with a unit (B, KB, MB, GB); 0: each is computed anew.',
    value: 'size',
    initial: 64 * 1024 ** 2,
    parse: parseByteSize,
  },
  queryPartialResponse: {
    name: 'query.partial-response',
    group: 'Queries',
    help: 'Answer with what there is and a warning when data is away, not with an error; for requests without partial_response.',
    initial: true,
    parse: parseSwitch,
  },
  queryMaxConcurrency: {
    name: 'query.max-concurrency',
    group: 'Queries',
    help: 'Most queries that run at the same time.',
    value: 'n',
    initial: 20,
    parse: wholeNumber(1, 10_000),
  },
  queryLookbackDeltaMs: {
    name: 'query.lookback-delta',
    group: 'Queries',
    help: 'How far back the latest sample of a series is looked for.',
    value: 'duration',
    initial: 5 * minuteMs,
    parse: parseDuration,
  },
};
