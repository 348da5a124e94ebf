/**
 * Rebuilds a shard's head from its WAL. Records are applied in order and not validated again: a sample older than its
 * series' newest was accepted out of order, and is again. A series without unflushed samples is not created, and its
 * ID is released. Plain samples are grouped by series before they go to the head; everything else is applied in
 * record order.
 */

import { ByteFormatError } from '../../../../lib/base/index.ts';
import type { BatchMetadata, Labels, Matcher } from '../../../../lib/model/index.ts';
import type { ExemplarRing } from '../../memory/exemplar_ring.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { Verdict } from '../../memory/verdict.ts';
import type { HeadPart } from '../../wal/head_part.ts';
import type { NewSeries, RecordSink, ReplayColumns } from '../../wal/record.ts';
import { mergePart } from '../replica/head_parts.ts';
import { setMetadata } from '../write/observer.ts';
import { IdTable } from './id_table.ts';
import type { ReplayLot } from './replay_lot.ts';

/** In place of a reference: the series has no sample yet. */
const unmade = -2;
/** In place of a series' number. */
const unknown = -1;

export class HeadReplay implements RecordSink {
  /** Selects the series that a split has given to another shard. They are left out. */
  isForeign: ((id: number, labels: Labels) => boolean) | undefined;
  readonly #shard: number;
  readonly #head: HeadStore;
  readonly #exemplars: ExemplarRing;
  readonly #metadata: Map<string, BatchMetadata>;
  /** Series are numbered as they are met, by their ids in the WAL. */
  readonly #numbers = new IdTable(unknown);
  readonly #refs: number[] = [];
  /** Definitions of the series that have not been created in the head yet, by number. */
  readonly #unmade: (NewSeries | undefined)[] = [];
  readonly #lot: ReplayLot;
  #lotEpoch = 0;
  /** Once any start time has been replayed, every later sample must set its own, even if it is unknown. */
  #hasStartTimes = false;
  #skipped = 0;
  #replayed = 0;
  /** A head snapshot may hold flushed samples only, and a deletion may leave a series none. */
  #mayHaveEmptySeries = false;
  /** IDs of series with only flushed samples. */
  #emptied: number[] = [];

  /** `lot` must be empty, and is so again after `finish`. */
  constructor(
    shard: number,
    head: HeadStore,
    exemplars: ExemplarRing,
    metadata: Map<string, BatchMetadata>,
    lot: ReplayLot,
  ) {
    this.#lot = lot;
    this.#shard = shard;
    this.#head = head;
    this.#exemplars = exemplars;
    this.#metadata = metadata;
  }

  /** Samples replayed from records, not from a head snapshot. */
  get replayed(): number {
    return this.#replayed;
  }

  /** Samples that could not be given back to a series. */
  get skipped(): number {
    return this.#skipped;
  }

  /** Ids of series that have nothing unflushed. */
  unmadeIds(): number[] {
    return this.#unmade
      .filter((one) => one !== undefined)
      .map(({ id }) => id)
      .concat(this.#emptied);
  }

  /** To be called after the last record: moves the remaining samples to the head. */
  finish(): void {
    this.#drain();
    if (this.#mayHaveEmptySeries) this.#emptied = [...this.#head.dropEmpty(this.#shard)].flat();
  }

  snapshot(part: Uint8Array, fromMs: number): void {
    this.#mayHaveEmptySeries = true;
    const refOf = (id: number): number => {
      const ref = this.#refOf(this.#numbers.get(id));
      if (ref < 0) throw new ByteFormatError(`series ${id} is unknown`);
      return ref;
    };
    if (this.#head.snapshots.take([part], { shard: this.#shard, fromMs, refOf }).hasStartTimes)
      this.#hasStartTimes = true;
  }

  headPart(part: HeadPart, ids: readonly number[], fromMs: number): void {
    if (part.newestMs < fromMs) return;
    this.#drain();
    this.#mayHaveEmptySeries = true;
    const refs = ids.map((id) => this.#refOf(this.#numbers.get(id)));
    if (mergePart(this.#head, part, { shard: this.#shard, fromMs, refs }).hasStartTimes)
      this.#hasStartTimes = true;
  }

  define(id: number, labels: Labels): void {
    if (this.#numbers.get(id) !== unknown) return;
    const number = this.#refs.push(this.isForeign?.(id, labels) === true ? unknown : unmade) - 1;
    this.#numbers.set(id, number);
    this.#unmade.push({ id, labels });
  }

  samples(epoch: number, columns: ReplayColumns): void {
    this.#replayed += columns.count;
    if (columns.startTimes !== undefined) this.#hasStartTimes = true;
    const isPlain = columns.histograms === undefined && !this.#hasStartTimes;
    if (!isPlain || epoch !== this.#lotEpoch || this.#lot.isFull(this.#refs.length)) this.#drain();
    if (isPlain) this.#gather(epoch, columns);
    else this.#head.restore(() => this.#append(epoch, columns));
  }

  #gather(epoch: number, { count, ids, times, values }: ReplayColumns): void {
    const lot = this.#lot;
    this.#lotEpoch = epoch;
    lot.reserve(count, this.#refs.length);
    const words = new Uint32Array(values.buffer, values.byteOffset, count * 2);
    for (let i = 0; i < count; i++) {
      const number = this.#numbers.get(ids[i] as number);
      // Creating the series now lets its labels be collected in V8's young generation.
      if (this.#refOf(number) < 0) this.#skipped++;
      else lot.add(number, times[i] as number, words, i * 2);
    }
  }

  #drain(): void {
    if (this.#lot.count > 0) this.#head.restore(() => this.#appendLot());
  }

  #appendLot(): void {
    const head = this.#head;
    const epoch = this.#lotEpoch;
    head.setEpoch(epoch);
    this.#lot.drain((number, column, from) => {
      const ref = this.#refOf(number);
      for (let i = head.appendColumn(ref, column, from); i < column.count;) {
        head.appendOutOfOrder(ref, column.times[i] as number, column.values, i, epoch);
        i = head.appendColumn(ref, column, i + 1);
      }
    });
  }

  #append(epoch: number, columns: ReplayColumns): void {
    const { count, ids, times, values, histograms, startTimes } = columns;
    const head = this.#head;
    head.setEpoch(epoch);
    for (let i = 0; i < count; i++) {
      const ref = this.#refOf(this.#numbers.get(ids[i] as number));
      if (ref < 0) {
        this.#skipped++;
        continue;
      }
      const timeMs = times[i] as number;
      let verdict: Verdict;
      if (histograms?.has(i) !== true) {
        verdict = head.append(ref, timeMs, values, i);
        if (verdict !== Verdict.ok) verdict = head.appendOutOfOrder(ref, timeMs, values, i, epoch);
      } else {
        verdict = head.appendHistogram(ref, times, histograms, i);
        if (verdict !== Verdict.ok)
          verdict = head.appendOutOfOrderHistogram(ref, timeMs, histograms, i, epoch);
      }
      if (isTaken(verdict)) head.setStartTime(ref, timeMs, startTimes?.[i] ?? 0);
    }
  }

  exemplar(id: number, labels: Labels, value: number, timestampMs: number): void {
    const ref = this.#refOf(this.#numbers.get(id));
    const series = ref < 0 ? undefined : this.#head.labelsOf(ref);
    if (series !== undefined) this.#exemplars.add(this.#shard, series, { labels, value, timestampMs });
  }

  metadata(one: BatchMetadata): void {
    setMetadata(this.#metadata, one);
  }

  deletion(matchers: readonly Matcher[], fromMs: number, toMs: number): void {
    this.#drain();
    this.#mayHaveEmptySeries = true;
    this.#head.delete(this.#shard, matchers, fromMs, toMs);
  }

  /** Negative when the series was never defined, or has no room. */
  #refOf(number: number): number {
    const ref = this.#refs[number] ?? unknown;
    const unmadeOne = ref === unmade ? this.#unmade[number] : undefined;
    if (unmadeOne === undefined) return ref;
    const made = this.#head.ref(this.#shard, unmadeOne.labels);
    if (made < 0) return made;
    this.#unmade[number] = undefined;
    this.#refs[number] = made;
    this.#head.setId(made, unmadeOne.id);
    return made;
  }
}

function isTaken(verdict: Verdict): boolean {
  return verdict === Verdict.ok || verdict === Verdict.replaced || verdict === Verdict.raised;
}
