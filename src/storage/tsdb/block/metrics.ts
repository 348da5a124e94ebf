/** What blocks count. A set of blocks adds its part to the gauges and takes it out again. */
import type { Clock, Counter, Gauge, Histogram, Registry } from '../../../lib/base/index.ts';
import { reusedMetrics } from '../reused_metrics.ts';

export interface BlockMetrics {
  readonly blocks: Gauge;
  readonly blocksLoaded: Gauge;
  readonly series: Gauge;
  readonly samples: Gauge;
  readonly bytes: Gauge;
  readonly blocksBytes: Gauge;
  readonly tombstones: Gauge;
  readonly damagedBlocks: Gauge;
  readonly loadFailures: Counter;
  readonly damagedReads: Counter;
  readonly flushSeconds: Histogram;
  readonly compactionSeconds: Histogram;
  readonly retentionSeconds: Histogram;
  readonly tombstoneCleanupSeconds: Histogram;
  readonly compactions: Counter;
  readonly compactionsFailed: Counter;
  readonly timeRetentions: Counter;
  readonly sizeRetentions: Counter;
  readonly cacheBytes: Gauge;
  readonly cacheHits: Counter;
  readonly cacheMisses: Counter;
}

const buckets = [0.005, 0.02, 0.1, 0.5, 2, 10, 60, 300];

export function blockMetrics(registry: Registry): BlockMetrics {
  const { gauge, counter, histogram } = reusedMetrics(registry);
  const seconds = (name: string, help: string): Histogram => histogram(name, help, buckets);
  return {
    blocks: gauge('torchring_tsdb_sealed_windows', 'Number of loaded blocks.'),
    blocksLoaded: gauge('prometheus_tsdb_blocks_loaded', 'Number of loaded blocks.'),
    series: gauge('torchring_tsdb_sealed_series', 'Series in blocks, counted once per block.'),
    samples: gauge('torchring_tsdb_sealed_samples', 'Samples in blocks.'),
    bytes: gauge('torchring_tsdb_sealed_bytes', 'Size of all blocks, in bytes.'),
    blocksBytes: gauge('prometheus_tsdb_storage_blocks_bytes', 'Size of all blocks, in bytes.'),
    tombstones: gauge('torchring_tsdb_tombstones', 'Deletions that wait for compaction.'),
    damagedBlocks: gauge('torchring_tsdb_damaged_windows', 'Blocks that cannot be read.'),
    loadFailures: counter('prometheus_tsdb_reloads_failures_total', 'Blocks that failed to load.'),
    damagedReads: counter(
      'torchring_tsdb_damaged_reads_total',
      'Queries and compactions that failed because a page or a part of an index could not be read.',
    ),
    flushSeconds: seconds('torchring_tsdb_seal_seconds', 'Duration of flushing the head to a block.'),
    compactionSeconds: seconds('prometheus_tsdb_compaction_duration_seconds', 'Time of one compaction.'),
    retentionSeconds: seconds('torchring_tsdb_retention_seconds', 'Duration of deleting expired blocks.'),
    tombstoneCleanupSeconds: seconds(
      'prometheus_tsdb_tombstone_cleanup_seconds',
      'Duration of compactions that applied tombstones.',
    ),
    compactions: counter(
      'prometheus_tsdb_compactions_total',
      'Blocks written by head flushes and compactions.',
    ),
    compactionsFailed: counter(
      'prometheus_tsdb_compactions_failed_total',
      'Head flushes and compactions that failed.',
    ),
    timeRetentions: counter(
      'prometheus_tsdb_time_retentions_total',
      'Times that blocks were deleted by time retention.',
    ),
    sizeRetentions: counter(
      'prometheus_tsdb_size_retentions_total',
      'Times that blocks were deleted by size retention.',
    ),
    cacheBytes: gauge('torchring_tsdb_page_cache_bytes', 'Memory of cached pages and index chunks.'),
    cacheHits: counter('torchring_tsdb_page_cache_hits_total', 'Pages and index chunks found in the cache.'),
    cacheMisses: counter(
      'torchring_tsdb_page_cache_misses_total',
      'Pages and index chunks that had to be read from the disk.',
    ),
  };
}

/** One set's part of the gauges. */
export interface SetFigures {
  readonly blocks: number;
  readonly series: number;
  readonly samples: number;
  readonly bytes: number;
  readonly tombstones: number;
  readonly damaged: number;
}

const noFigures: SetFigures = { blocks: 0, series: 0, samples: 0, bytes: 0, tombstones: 0, damaged: 0 };

export class SetGauges {
  readonly #metrics: BlockMetrics | undefined;
  #told = noFigures;

  constructor(metrics: BlockMetrics | undefined) {
    this.#metrics = metrics;
  }

  tell(now: SetFigures): void {
    const metrics = this.#metrics;
    if (metrics === undefined) return;
    const was = this.#told;
    this.#told = now;
    metrics.blocks.inc(now.blocks - was.blocks);
    metrics.blocksLoaded.inc(now.blocks - was.blocks);
    metrics.series.inc(now.series - was.series);
    metrics.samples.inc(now.samples - was.samples);
    metrics.bytes.inc(now.bytes - was.bytes);
    metrics.blocksBytes.inc(now.bytes - was.bytes);
    metrics.tombstones.inc(now.tombstones - was.tombstones);
    metrics.damagedBlocks.inc(now.damaged - was.damaged);
    metrics.loadFailures.inc(Math.max(0, now.damaged - was.damaged));
  }

  /** The set is gone. */
  withdraw(): void {
    this.tell(noFigures);
  }
}

/** Observes how long a change of blocks takes; `isCleanup`: one that also removes what was deleted. */
export async function timed<T>(
  { clock, metrics }: { readonly clock: Clock; readonly metrics?: BlockMetrics },
  seconds: 'flushSeconds' | 'compactionSeconds',
  run: () => Promise<T>,
  isCleanup = false,
): Promise<T> {
  const beganMs = clock.monotonicMs();
  try {
    const result = await run();
    const spent = (clock.monotonicMs() - beganMs) / 1000;
    metrics?.[seconds].observe(spent);
    if (isCleanup) metrics?.tombstoneCleanupSeconds.observe(spent);
    return result;
  } catch (error) {
    metrics?.compactionsFailed.inc();
    throw error;
  }
}
