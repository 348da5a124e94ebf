/**
 * Validates a batch sample by sample as Prometheus' head does (tsdb/head_append.go, `appendable`), adds the accepted
 * samples to the head, and collects the WAL record. Within a batch earlier samples count for later ones. One instance
 * serves all shards of a store and reuses its columns, so a batch of known series allocates nothing per sample.
 */

import {
  type BatchExemplar,
  type BatchMetadata,
  deltaStartTime,
  isStaleAt,
  isStartZeroAt,
  type Labels,
  PackedHistograms,
  type WriteBatch,
} from '../../../../lib/model/index.ts';
import { blockRangeMs } from '../../block/limits.ts';
import { type ExemplarRing, ExemplarVerdict } from '../../memory/exemplar_ring.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { Verdict } from '../../memory/verdict.ts';
import type { NewSeries, RecordExemplar, SampleParts } from '../../wal/record.ts';
import { appendable, type Bounds, type TimeRules } from './appendable.ts';
import { assertConsistent } from './batch_checks.ts';
import { admitsMetadata } from './metadata_limit.ts';
import { setMetadata } from './observer.ts';
import { RefusedSeries, whileDividing } from './quota_refusals.ts';
import type { Refusal } from './refusals.ts';
import { SampleEstimate } from './sample_estimate.ts';
import type { SeriesQuotas } from './series_quotas.ts';
import type { SeriesReserve } from './series_reserve.ts';
import { type AppendOutcome, countVerdict, emptyOutcome, SampleVerdict } from './verdicts.ts';

/** How far ahead of this node's clock a sample may be. */
export const futureToleranceMs: number = 10 * 60 * 1000;
/** In-order samples may be this much older than the shard's newest: half a block, as in Prometheus. */
export const lagMaxMs = 3_600_000;

export interface AdmitRules extends TimeRules {
  readonly epoch: number;
  /** Ages are counted from no later than this, even if the shard has newer samples. */
  readonly presentMs: number;
  /** See AppendOptions. */
  readonly isRuleResult: boolean;
  /** See AppendOptions. */
  readonly mayBeLiveElsewhere?: ((labels: Labels, timeMs: number) => boolean) | undefined;
  /** See AppendOptions. */
  readonly isReplica: boolean;
  /** Whether the limits on new series apply. */
  readonly checksNewSeries: boolean;
  /** See AppendOptions. */
  readonly isRepeated: boolean;
  /** See AppendOptions. */
  readonly mayBeOvertaken: boolean;
}

/** What the shard knows beside its head. */
export interface AdmitPlace {
  readonly shard: number;
  readonly nextId: () => number;
  readonly metadata: Map<string, BatchMetadata>;
}

export interface Admitted {
  /** One for each batch. */
  readonly outcomes: AppendOutcome[];
  /** The columns to write to the WAL, which the next call overwrites; undefined if there are none. */
  readonly parts: SampleParts | undefined;
  /** Time of the newest sample in `parts`. */
  readonly newestMs: number;
}

const unbounded: Bounds = {
  minValidMs: Number.NEGATIVE_INFINITY,
  lateMs: Number.NEGATIVE_INFINITY,
  flushedEarlyMs: Number.POSITIVE_INFINITY,
};

const inOrderOnly: Bounds = { ...unbounded, lateMs: Number.POSITIVE_INFINITY };

const verdictOf: readonly SampleVerdict[] = (() => {
  const table: SampleVerdict[] = [];
  table[Verdict.ok] = SampleVerdict.ok;
  table[Verdict.replaced] = SampleVerdict.ok;
  table[Verdict.duplicate] = SampleVerdict.duplicate;
  table[Verdict.raised] = SampleVerdict.duplicate;
  table[Verdict.conflict] = SampleVerdict.conflict;
  table[Verdict.outOfOrder] = SampleVerdict.outOfOrder;
  table[Verdict.belowFloor] = SampleVerdict.tooOld;
  table[Verdict.limited] = SampleVerdict.limited;
  return table;
})();

export class HeadAppender {
  readonly #head: HeadStore;
  readonly #exemplars: ExemplarRing;
  readonly #reserve: SeriesReserve | undefined;
  readonly #quotas: SeriesQuotas | undefined;
  readonly #estimate: SampleEstimate | undefined;
  /** The reason why the first refused new series of the current batch was refused. */
  #refusal: Refusal | undefined;
  #overLimit: RefusedSeries | undefined;
  #ids = new Uint32Array(1024);
  #times = new Float64Array(1024);
  #words = new Uint32Array(2048);
  #values = new Float64Array(this.#words.buffer);
  #startTimes = new Float64Array(1024);
  #refs = new Int32Array(1024);
  /** The positions of the accepted samples in a batch with histograms. */
  #picks: number[] = [];
  #newSeries: NewSeries[] = [];
  #takenExemplars: RecordExemplar[] = [];
  #takenMetadata: BatchMetadata[] = [];
  #count = 0;
  #newestMs = Number.NEGATIVE_INFINITY;
  /** The series that was looked up last. A new one needs its labels again for the WAL, and a batch decodes them at each access. */
  #lastRef = -1;
  #lastLabels: Labels | undefined;
  /** The batch at hand. */
  #batchWords = new Uint32Array(0);

  constructor(head: HeadStore, exemplars: ExemplarRing, reserve?: SeriesReserve, quotas?: SeriesQuotas) {
    this.#quotas = quotas;
    this.#estimate = quotas && new SampleEstimate(head, quotas);
    this.#reserve = reserve;
    if (reserve !== undefined) head.churn.listen(reserve);
    this.#head = head;
    this.#exemplars = exemplars;
  }

  /** Validates and applies the batches in turn, for one WAL record. Throws StoreError (`bad_batch`) before applying anything. */
  admit(place: AdmitPlace, batches: readonly WriteBatch[], rules: AdmitRules): Admitted {
    let count = 0;
    for (const batch of batches) {
      assertConsistent(batch);
      count += batch.refs.length;
    }
    this.#beginRecord(count);
    const hasStartTimes = batches.some((batch) => batch.startTimes !== undefined);
    if (hasStartTimes) this.#startTimes.fill(0, 0, count);
    if (rules.isReplica || !rules.merge) this.#reserve?.setOwned(place.shard, !rules.isReplica);
    this.#head.setEpoch(rules.epoch);
    const outcomes: AppendOutcome[] = [];
    const histograms: (PackedHistograms | number)[] = [];
    for (const batch of batches) {
      const before = this.#count;
      outcomes.push(this.#admitBatch(place, batch, rules));
      const kept = this.#count - before;
      histograms.push(
        (kept === batch.refs.length ? batch.histograms : batch.histograms?.pick(this.#picks)) ?? kept,
      );
    }
    const parts = this.#parts(rules.epoch, PackedHistograms.concat(histograms), hasStartTimes);
    return { outcomes, parts, newestMs: this.#newestMs };
  }

  #admitBatch(place: AdmitPlace, batch: WriteBatch, rules: AdmitRules): AppendOutcome {
    this.#beginBatch(batch);
    const refs = this.#seriesRefs(batch);
    const outcome = emptyOutcome();
    const bounds = this.#boundsOf(place.shard, batch, rules);
    const admitOvertaken = rules.mayBeOvertaken ? this.#overtakenIn(place, batch, refs, rules) : undefined;
    const count = batch.refs.length;
    const isPlain = batch.histograms === undefined && batch.startTimes === undefined;
    let verdicts: Uint8Array | undefined;
    for (let i = 0; i < count; i++) {
      while (isPlain && i < count) {
        const next =
          i + 1 < count && batch.refs[i + 1] === batch.refs[i]
            ? this.#admitColumn(place.shard, batch, refs, i, rules, bounds.minValidMs)
            : this.#admitRow(place.shard, batch, refs, i, rules, bounds.minValidMs);
        if (next === i) break;
        outcome.appended += next - i;
        i = next;
      }
      if (i === count) break;
      let verdict =
        rules.checksNewSeries && isStartZeroAt(batch, i)
          ? this.#admitStartZero(place, batch, refs, i, rules, bounds)
          : this.#admitSample(place, batch, refs, i, rules, bounds);
      if (rules.isRepeated && mayBeStored(verdict, batch, i) && this.#isThere(place, batch, refs, i))
        verdict = SampleVerdict.duplicate;
      if (verdict === SampleVerdict.ok || (isBehind(verdict) && admitOvertaken?.(i) === true)) {
        this.#keep(place, batch, refs, i);
        outcome.appended++;
        continue;
      }
      verdicts ??= new Uint8Array(count);
      verdicts[i] = verdict;
      countVerdict(outcome, verdict);
      if (isRefusal(verdict, rules)) outcome.firstError ??= refusalText(verdict, batch, i, rules);
    }
    this.#head.endAppends();
    if (rules.checksNewSeries) this.#estimate?.note(batch, refs, verdicts);
    if (verdicts !== undefined) outcome.verdicts = verdicts;
    if (this.#refusal !== undefined) outcome.firstError = this.#refusal();
    if (batch.exemplars !== undefined) this.#takeExemplars(place, batch, refs, rules, outcome);
    if (batch.metadata !== undefined)
      this.#takenMetadata = this.#takenMetadata.concat(takeMetadata(place, batch, this.#quotas));
    return outcome;
  }

  /** Returns a function that stores a sample behind the newer ones of its series, unless it is too old for any series of the shard. */
  #overtakenIn(
    place: AdmitPlace,
    batch: WriteBatch,
    refs: Int32Array,
    rules: AdmitRules,
  ): (i: number) => boolean {
    const anyOrder = { ...rules, outOfOrderWindowMs: lagMaxMs };
    const bounds = this.#boundsOf(place.shard, batch, anyOrder);
    return (i) => this.#admitSample(place, batch, refs, i, anyOrder, bounds) === SampleVerdict.ok;
  }

  #beginRecord(count: number): void {
    if (count > this.#ids.length) this.#grow(count);
    this.#count = 0;
    this.#newestMs = Number.NEGATIVE_INFINITY;
    this.#newSeries = [];
    this.#takenExemplars = [];
    this.#takenMetadata = [];
  }

  #beginBatch({ values }: WriteBatch): void {
    this.#refusal = undefined;
    this.#overLimit = undefined;
    this.#lastRef = -1;
    this.#picks = [];
    this.#batchWords = new Uint32Array(values.buffer as ArrayBuffer, values.byteOffset, values.length * 2);
  }

  #seriesRefs(batch: WriteBatch): Int32Array {
    if (batch.storeRefs !== undefined) return batch.storeRefs;
    if (this.#refs.length < batch.series.length) this.#refs = new Int32Array(batch.series.length * 2);
    this.#refs.fill(-1, 0, batch.series.length);
    return this.#refs;
  }

  /** Ages are counted from the newest sample that the shard had when the batch came, or from the batch's first valid one. */
  #boundsOf(shard: number, batch: WriteBatch, rules: AdmitRules): Bounds {
    if (rules.merge) return unbounded;
    const known = this.#head.maxTimeMs(shard);
    const newestMs = Math.min(
      known === Number.NEGATIVE_INFINITY ? firstValidMs(batch, rules) : known,
      rules.presentMs,
    );
    const floorMs = this.#head.floorMs(shard);
    const isEarly = floorMs % blockRangeMs > 0 && floorMs > rules.floorMs;
    return {
      minValidMs: Math.max(floorMs, newestMs - lagMaxMs),
      flushedEarlyMs: isEarly ? Math.max(floorMs, newestMs) - lagMaxMs : Number.POSITIVE_INFINITY,
      lateMs: newestMs - rules.outOfOrderWindowMs,
    };
  }

  /** Appends samples of one time from `from` on while they need no validation; returns the index where that ends. */
  #admitRow(
    shard: number,
    batch: WriteBatch,
    refs: Int32Array,
    from: number,
    rules: AdmitRules,
    minValidMs: number,
  ): number {
    const { refs: series, timestamps: times, values } = batch;
    const timeMs = times[from] as number;
    if (timeMs < rules.floorMs || timeMs > rules.ceilingMs || timeMs < minValidMs) return from;
    // After many calls that append nothing, V8 would compile `appendRow` without inlining, and keep that code.
    if ((refs[series[from] as number] as number) < 0) return from;
    const at = this.#count;
    const to = this.#head.appendRow(shard, { refs, series, times, values }, from, this.#ids, at);
    this.#keepAll(batch, from, to);
    return to;
  }

  /** The same for consecutive samples of one series, as a backfill or a handoff sends them. */
  #admitColumn(
    shard: number,
    batch: WriteBatch,
    refs: Int32Array,
    from: number,
    rules: AdmitRules,
    minValidMs: number,
  ): number {
    const { refs: series, timestamps: times } = batch;
    const ref = refs[series[from] as number] as number;
    const id = ref >= 0 && this.#head.isOf(ref, shard) ? this.#head.idOf(ref) : 0;
    const firstMs = times[from] as number;
    if (id === 0 || firstMs < rules.floorMs || firstMs > rules.ceilingMs || firstMs < minValidMs) return from;
    // Samples that are out of order end here, before any is copied.
    if (this.#head.appendAt(ref, times, batch.values, from) !== Verdict.ok) return from;
    this.#head.setStartTime(ref, firstMs, 0);
    let end = from + 1;
    for (; end < series.length && series[end] === series[from]; end++)
      if ((times[end] as number) <= (times[end - 1] as number) || (times[end] as number) > rules.ceilingMs)
        break;
    const to = this.#head.appendColumn(ref, { times, words: this.#batchWords, count: end }, from + 1);
    const ids = this.#ids;
    for (let i = from, at = this.#count; i < to; i++) ids[at++] = id;
    this.#keepAll(batch, from, to);
    return to;
  }

  /** Puts the times and values of accepted samples into the columns for the WAL. The last one is the newest. */
  #keepAll({ timestamps }: WriteBatch, from: number, to: number): void {
    const times = this.#times;
    const words = this.#words;
    const sent = this.#batchWords;
    for (let i = from, at = this.#count; i < to; i++, at++) {
      times[at] = timestamps[i] as number;
      words[at * 2] = sent[i * 2] as number;
      words[at * 2 + 1] = sent[i * 2 + 1] as number;
    }
    this.#count += to - from;
    if (to > from) this.#newestMs = Math.max(this.#newestMs, timestamps[to - 1] as number);
  }

  #admitSample(
    place: AdmitPlace,
    batch: WriteBatch,
    refs: Int32Array,
    i: number,
    rules: AdmitRules,
    bounds: Bounds,
  ): SampleVerdict {
    const timeMs = batch.timestamps[i] as number;
    const order = appendable(timeMs, batch.startTimes?.[i], rules, bounds);
    if (typeof order === 'number') return order;
    const refusal = this.#admitSeries(place, batch, refs, i, rules);
    if (refusal !== SampleVerdict.ok) return refusal;
    const ref = refs[batch.refs[i] as number] as number;
    const { merge, outOfOrderWindowMs } = rules;
    const { histograms } = batch;
    if (order !== 'outOfOrder') {
      const verdict =
        histograms?.has(i) === true
          ? this.#head.appendHistogram(ref, batch.timestamps, histograms, i)
          : this.#head.appendAt(ref, batch.timestamps, batch.values, i);
      // A merged sample may replace one of a lower epoch or raise its epoch, so only new samples take this path.
      const isOutOfOrder = merge
        ? verdict !== Verdict.ok
        : verdict === Verdict.outOfOrder || verdict === Verdict.belowFloor;
      if (!isOutOfOrder || !(order === 'anyOrder' || this.#mayHaveDropped(batch, ref, i, rules))) {
        return isOutOfOrder && outOfOrderWindowMs > 0
          ? SampleVerdict.tooOld
          : (verdictOf[verdict] as SampleVerdict);
      }
    }
    const verdict =
      histograms?.has(i) === true
        ? this.#head.appendOutOfOrderHistogram(ref, timeMs, histograms, i, rules.epoch)
        : this.#head.appendOutOfOrder(ref, timeMs, batch.values, i, rules.epoch);
    // A duplicate for the sender, but the raised epoch must survive a crash.
    if (verdict === Verdict.raised) this.#keep(place, batch, refs, i);
    // Prometheus does not check out-of-order samples for conflicts: it accepts them, and queries return one of the
    // two.
    if (verdict === Verdict.conflict && !merge) return SampleVerdict.duplicate;
    return verdictOf[verdict] as SampleVerdict;
  }

  /** Senders repeat a start time, so a zero that is not in order is no error. Behind newer samples it would be a false reset. */
  #admitStartZero(
    place: AdmitPlace,
    batch: WriteBatch,
    refs: Int32Array,
    i: number,
    rules: AdmitRules,
    bounds: Bounds,
  ): SampleVerdict {
    const strict = rules.merge ? { ...rules, merge: false } : rules;
    const isStored =
      (batch.timestamps[i] as number) >= bounds.minValidMs &&
      this.#admitSample(place, batch, refs, i, strict, inOrderOnly) === SampleVerdict.ok;
    return isStored ? SampleVerdict.ok : SampleVerdict.duplicate;
  }

  /** Finds or creates the sample's series, and puts it into `refs`. */
  #admitSeries(
    { shard }: AdmitPlace,
    batch: WriteBatch,
    refs: Int32Array,
    i: number,
    rules: AdmitRules,
  ): SampleVerdict {
    const series = batch.refs[i] as number;
    let ref = refs[series] as number;
    if (ref >= 0 && this.#head.isOf(ref, shard)) return SampleVerdict.ok;
    const labels = batch.series.at(series) as Labels;
    ref = this.#head.find(shard, labels);
    const verdict =
      ref < 0 && rules.checksNewSeries ? this.#admitNewSeries(labels, batch, i, rules) : SampleVerdict.ok;
    if (ref < 0 && verdict === SampleVerdict.ok) ref = this.#head.create(shard, labels);
    refs[series] = ref;
    this.#lastRef = ref;
    this.#lastLabels = labels;
    return ref < 0 && verdict === SampleVerdict.ok ? SampleVerdict.limited : verdict;
  }

  #admitNewSeries(labels: Labels, batch: WriteBatch, i: number, rules: AdmitRules): SampleVerdict {
    const { isRuleResult, merge } = rules;
    const { freeSlots } = this.#head.churn;
    const reserve = this.#reserve?.isUnderPressure(freeSlots) === true ? this.#reserve : undefined;
    const quotas = this.#quotas?.hasLimits === true ? this.#quotas : undefined;
    if (reserve === undefined && quotas === undefined) return SampleVerdict.ok;
    // The series was refused, or has long ended: its staleness marker would hide nothing. A late one may precede a handoff.
    const isMarker = !merge && isStaleAt(batch, i);
    if (isMarker && rules.mayBeLiveElsewhere?.(labels, batch.timestamps[i] as number) !== true)
      return SampleVerdict.duplicate;
    this.#overLimit ??= new RefusedSeries();
    const overLimit = isRuleResult ? undefined : quotas?.refusalOf(labels, this.#overLimit);
    const refusal = overLimit ?? reserve?.take({ labels, isRuleResult, freeSlots });
    if (refusal === undefined) {
      quotas?.add(labels);
      return SampleVerdict.ok;
    }
    const isDeferred = refusal === whileDividing;
    if (isMarker && !isDeferred) return SampleVerdict.duplicate;
    if (this.#refusal === undefined || this.#refusal === whileDividing) this.#refusal = refusal;
    return isDeferred ? SampleVerdict.deferred : SampleVerdict.limited;
  }

  /**
   * Whether this may be the retry of a marker that `#admitNewSeries` dropped before later samples created its series. It is
   * then stored out of order, because the series may be live elsewhere by now.
   */
  #mayHaveDropped(batch: WriteBatch, ref: number, i: number, { isRepeated }: AdmitRules): boolean {
    return (
      isRepeated &&
      isStaleAt(batch, i) &&
      (this.#quotas?.hasLimits === true ||
        this.#reserve?.isUnderPressure(this.#head.churn.freeSlots) === true) &&
      !this.#head.hasSampleUpTo(ref, batch.timestamps[i] as number)
    );
  }

  #isThere({ shard }: AdmitPlace, batch: WriteBatch, refs: Int32Array, i: number): boolean {
    const ref = this.#find(shard, batch, refs, batch.refs[i] as number);
    return (
      ref >= 0 && this.#head.holds(ref, batch.timestamps[i] as number, batch.values, i, batch.histograms)
    );
  }

  /** The reference of a series of the batch, or -1 if the head does not have it. */
  #find(shard: number, batch: WriteBatch, refs: Int32Array, series: number): number {
    const known = refs[series] as number;
    if (known >= 0 && this.#head.isOf(known, shard)) return known;
    return this.#head.find(shard, batch.series.at(series) as Labels);
  }

  /** Creates a series of the batch if need be. */
  #resolve(shard: number, batch: WriteBatch, refs: Int32Array, series: number): void {
    const known = refs[series] as number;
    if (known < 0 || !this.#head.isOf(known, shard))
      refs[series] = this.#head.ref(shard, batch.series.at(series) as Labels);
  }

  /** Puts an accepted sample into the columns for the WAL. */
  #keep(place: AdmitPlace, batch: WriteBatch, refs: Int32Array, i: number): void {
    const series = batch.refs[i] as number;
    const ref = refs[series] as number;
    const at = this.#count++;
    const timeMs = batch.timestamps[i] as number;
    this.#ids[at] = this.#idOf(place, ref, batch, series);
    this.#times[at] = timeMs;
    this.#words[at * 2] = this.#batchWords[i * 2] as number;
    this.#words[at * 2 + 1] = this.#batchWords[i * 2 + 1] as number;
    if (timeMs > this.#newestMs) this.#newestMs = timeMs;
    if (batch.histograms !== undefined) this.#picks.push(i);
    const startMs = isStartZeroAt(batch, i) ? 0 : (batch.startTimes?.[i] ?? 0);
    if (batch.startTimes !== undefined) this.#startTimes[at] = startMs;
    this.#head.setStartTime(ref, timeMs, startMs);
  }

  #idOf(place: AdmitPlace, ref: number, batch: WriteBatch, series: number): number {
    const known = this.#head.idOf(ref);
    if (known !== 0) return known;
    const id = place.nextId();
    this.#head.setId(ref, id);
    const labels = ref === this.#lastRef ? this.#lastLabels : batch.series.at(series);
    this.#newSeries.push({ id, labels: labels as Labels });
    return id;
  }

  #parts(
    epoch: number,
    histograms: PackedHistograms | undefined,
    hasStartTimes: boolean,
  ): SampleParts | undefined {
    const exemplars = this.#takenExemplars;
    const metadata = this.#takenMetadata;
    const isNothing = this.#count === 0 && exemplars.length === 0 && metadata.length === 0;
    // A refused exemplar may have brought a new series, whose number later records use.
    if (isNothing && this.#newSeries.length === 0) return undefined;
    return {
      epoch,
      newSeries: this.#newSeries,
      count: this.#count,
      ids: this.#ids,
      times: this.#times,
      values: this.#values,
      ...(histograms === undefined ? {} : { histograms }),
      ...(hasStartTimes ? { startTimes: this.#startTimes } : {}),
      ...(exemplars.length === 0 ? {} : { exemplars }),
      ...(metadata.length === 0 ? {} : { metadata }),
    };
  }

  /**
   * An exemplar needs an existing series, unless the owner already accepted it. A refused exemplar is counted but is
   * not an error.
   */
  #takeExemplars(
    place: AdmitPlace,
    batch: WriteBatch,
    refs: Int32Array,
    { merge, checksNewSeries, ceilingMs }: AdmitRules,
    outcome: AppendOutcome,
  ): void {
    for (const exemplar of batch.exemplars ?? []) {
      if (!checksNewSeries) this.#resolve(place.shard, batch, refs, exemplar.ref);
      const ref = this.#find(place.shard, batch, refs, exemplar.ref);
      const id = ref < 0 ? 0 : merge ? this.#idOf(place, ref, batch, exemplar.ref) : this.#head.idOf(ref);
      // An exemplar from the future would make all later ones of its series out of order.
      if (id === 0 || exemplar.timestampMs > ceilingMs) {
        outcome.exemplarsRefused++;
        continue;
      }
      const { labels, value, timestampMs } = exemplar satisfies BatchExemplar;
      const verdict = this.#exemplars.addOfBatch(place.shard, id, batch.series, exemplar);
      if (verdict === ExemplarVerdict.ok) this.#takenExemplars.push({ id, labels, value, timestampMs });
      else if (verdict === ExemplarVerdict.outOfOrder || verdict === ExemplarVerdict.tooLong) {
        outcome.exemplarsRefused++;
        if (verdict === ExemplarVerdict.outOfOrder) outcome.exemplarsOutOfOrder++;
      }
    }
    this.#exemplars.endBatch();
  }

  #grow(count: number): void {
    const size = 2 ** Math.ceil(Math.log2(count));
    this.#ids = new Uint32Array(size);
    this.#times = new Float64Array(size);
    this.#words = new Uint32Array(size * 2);
    this.#values = new Float64Array(this.#words.buffer);
    this.#startTimes = new Float64Array(size);
  }
}

function firstValidMs({ timestamps }: WriteBatch, { ceilingMs }: AdmitRules): number {
  return timestamps.find((timeMs) => timeMs <= ceilingMs) ?? Number.NEGATIVE_INFINITY;
}

/** The metadata entries that changed. */
function takeMetadata({ metadata }: AdmitPlace, batch: WriteBatch, quotas?: SeriesQuotas): BatchMetadata[] {
  const changed: BatchMetadata[] = [];
  for (const one of batch.metadata ?? []) {
    const known = metadata.get(one.metric);
    if (known?.type === one.type && known.unit === one.unit && known.help === one.help) continue;
    if (known === undefined && !admitsMetadata(metadata, one, quotas?.onRefusal)) continue;
    setMetadata(metadata, one);
    changed.push(one);
  }
  return changed;
}

const isBehind = (verdict: SampleVerdict): boolean =>
  verdict === SampleVerdict.outOfOrder || verdict === SampleVerdict.tooOld;

function isRefusal(verdict: SampleVerdict, rules: AdmitRules): boolean {
  if (verdict === SampleVerdict.duplicate) return false;
  return !(rules.merge && verdict === SampleVerdict.conflict);
}

/** Prometheus' error text for each refusal. */
function refusalText(verdict: SampleVerdict, batch: WriteBatch, i: number, rules: AdmitRules): string {
  const labels = batch.series.at(batch.refs[i] as number) as Labels;
  return `${reasonOf(verdict, rules)}: ${labels.toString()} at ${batch.timestamps[i]} ms`;
}

function reasonOf(verdict: SampleVerdict, rules: AdmitRules): string {
  switch (verdict) {
    case SampleVerdict.outOfOrder:
      return 'out of order sample';
    case SampleVerdict.tooOld:
      return rules.outOfOrderWindowMs > 0 ? 'too old sample' : 'out of bounds';
    case SampleVerdict.conflict:
      return 'duplicate sample for timestamp';
    case SampleVerdict.limited:
      return 'too many series, labels or out-of-order samples in the store';
    default:
      return 'out of bounds';
  }
}

export function oldestOf(timestamps: ArrayLike<number>): number {
  let oldestMs = Number.POSITIVE_INFINITY;
  for (let i = 0; i < timestamps.length; i++) {
    const timestampMs = timestamps[i] as number;
    if (timestampMs < oldestMs) oldestMs = timestampMs;
  }
  return oldestMs;
}

/** A refused delta does not count: its value is not comparable with the stored total. */
function mayBeStored(verdict: SampleVerdict, batch: WriteBatch, i: number): boolean {
  return (
    verdict !== SampleVerdict.ok &&
    verdict !== SampleVerdict.duplicate &&
    verdict !== SampleVerdict.limited &&
    verdict !== SampleVerdict.deferred &&
    batch.startTimes?.[i] !== deltaStartTime
  );
}
