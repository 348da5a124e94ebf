/** A block's meta.json. */
import { Labels } from '../../../lib/model/index.ts';
import { DamageError } from '../errors.ts';

export interface BlockMeta {
  readonly ulid: string;
  readonly minTimeMs: number;
  /** Exclusive. */
  readonly maxTimeMs: number;
  /** The average, for estimates. */
  readonly samplesPerChunk: number;
  /** 0 if unknown. */
  readonly samples: number;
  /** The blocks that this one replaces. Prometheus deletes them soon after. */
  readonly parents: readonly string[];
  /** Everything in it was deleted. */
  readonly isDeletable: boolean;
  /** It holds all in-order samples of its time range, so that the WAL's samples before its end are obsolete. */
  readonly endsHead: boolean;
  /** The resolution to which Thanos has downsampled the block; 0 for raw samples. */
  readonly resolutionMs: number;
  /** Thanos keeps them here and not in the series. Without those that Mimir and Cortex use for their own bookkeeping. */
  readonly externalLabels: Labels;
}

interface MetaJson {
  readonly version?: unknown;
  readonly ulid?: unknown;
  readonly minTime?: unknown;
  readonly maxTime?: unknown;
  readonly stats?: { readonly numSamples?: unknown; readonly numChunks?: unknown };
  readonly compaction?: {
    readonly parents?: unknown;
    readonly hints?: unknown;
    readonly deletable?: unknown;
  };
  readonly thanos?: {
    readonly labels?: Record<string, unknown>;
    readonly downsample?: { readonly resolution?: unknown };
  };
}

const partialHints: readonly unknown[] = ['from-out-of-order', 'from-stale-series', 'from-selected-series'];
const internalLabels = [
  '__org_id__',
  '__ingester_id__',
  '__shard_id__',
  '__compactor_shard_id__',
  '__out_of_order__',
];
const usualSamplesPerChunk = 120;

export function parseMeta(text: string): BlockMeta {
  const { version, ulid, minTime, maxTime, stats, compaction, thanos } = parseJson(text) ?? {};
  if (typeof ulid !== 'string' || typeof minTime !== 'number' || typeof maxTime !== 'number') {
    throw new DamageError('ulid, minTime or maxTime is missing');
  }
  // Prometheus 2.1 wrote version 2, with the same fields.
  if (version !== 1 && version !== 2) throw new DamageError(`unsupported version ${version}`);
  const average = Number(stats?.numSamples) / Number(stats?.numChunks);
  const resolutionMs = Number(thanos?.downsample?.resolution ?? 0);
  if (!Number.isSafeInteger(resolutionMs) || resolutionMs < 0)
    throw new DamageError('the resolution is invalid');
  // Mimir splits the parents' series among several blocks, of which some may not be uploaded yet. A downsampled block
  // has the parents of its original.
  const replaces = resolutionMs === 0 && thanos?.labels?.['__compactor_shard_id__'] === undefined;
  const parents = replaces ? compaction?.parents : [];
  return {
    ulid,
    minTimeMs: minTime,
    maxTimeMs: maxTime,
    samplesPerChunk: Number.isFinite(average) && average > 0 ? average : usualSamplesPerChunk,
    samples: Math.max(0, Number(stats?.numSamples) || 0),
    parents: listOf<{ ulid?: unknown } | null>(parents).map((parent) => String(parent?.ulid)),
    isDeletable: compaction?.deletable === true,
    endsHead: !listOf(compaction?.hints).some((hint) => partialHints.includes(hint)),
    resolutionMs,
    externalLabels: externalLabelsOf(thanos?.labels ?? {}),
  };
}

function externalLabelsOf(record: Record<string, unknown>): Labels {
  const pairs: [string, string][] = [];
  for (const [name, value] of Object.entries(record)) {
    if (typeof value !== 'string') throw new DamageError(`the external label ${name} is not a string`);
    if (!internalLabels.includes(name)) pairs.push([name, value]);
  }
  return Labels.fromRecord(Object.fromEntries(pairs));
}

function parseJson(text: string): MetaJson | null {
  try {
    return JSON.parse(text);
  } catch {
    throw new DamageError('not valid JSON');
  }
}

function listOf<T>(value: unknown): readonly T[] {
  return Array.isArray(value) ? value : [];
}
