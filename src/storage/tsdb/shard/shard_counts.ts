/** What a shard adds to the metrics that all shards share. */
import type { WriteBatch } from '../../../lib/model/index.ts';
import type { TsdbMetrics } from '../metrics.ts';
import { type AppendOutcome, deferredCount } from './write/verdicts.ts';

export class ShardCounts {
  readonly #metrics: TsdbMetrics;
  #series = 0;

  constructor(metrics: TsdbMetrics) {
    this.#metrics = metrics;
  }

  /** Takes over series that a split shard has counted. */
  inherit(count: number): void {
    this.#series = count;
  }

  /** The shard has so many series in memory now. */
  series(count: number): void {
    const added = count - this.#series;
    if (added === 0) return;
    const { headSeries, headChunks, seriesCreated, seriesRemoved } = this.#metrics;
    headSeries.inc(added);
    headChunks.inc(added);
    if (added > 0) seriesCreated.inc(added);
    else seriesRemoved.inc(-added);
    this.#series = count;
  }

  appended(outcome: AppendOutcome, batch: WriteBatch): void {
    const metrics = this.#metrics;
    const type = batch.histograms === undefined ? 'float' : 'histogram';
    metrics.samplesAppended.inc({ type }, outcome.appended);
    // Finding the value of a label takes longer than adding to it.
    if (outcome.appended === batch.refs.length) return;
    metrics.outOfOrder.inc({ type }, outcome.outOfOrder);
    metrics.outOfBounds.inc({ type }, outcome.tooFarInFuture);
    metrics.tooOld.inc({ type }, outcome.tooOld);
    metrics.limited.inc(outcome.limited - deferredCount(outcome));
  }
}
