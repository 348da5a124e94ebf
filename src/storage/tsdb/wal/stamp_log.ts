/**
 * Lets a replica say what it has, and find what another one lacks (docs/design/replication.md). Records do not contain their
 * stamps: consecutive records have consecutive stamps, so the state is saved only ahead of a record that breaks that order.
 *
 * Invariants:
 * 1. The replica has everything that each stamp in `have` stands for, less deleted and expired samples.
 * 2. Each of its samples came with a record of some span, or with a block at such a record.
 * 3. A span or a checkpoint names only a stamp that stands for its samples.
 *
 * What follows from them for the state alone is asserted with each record and before each save.
 */
import { AssertionError } from '../../../lib/base/index.ts';
import type { TimeRange } from '../integrity/incident.ts';
import { violatedBy } from './stamp_invariants.ts';
import { type BlockMark, emptyStampState, type Span, type StampState, stampAt } from './stamp_state.ts';
import { hasStamp, type Stamp, type StampVector } from './stamps.ts';

/** A replica that has missed more changes of writer, or more deletions, than about half of this gets the whole shard. */
const spansMax = 256;
/** A replica that has missed more flushes gets all older blocks too. */
const marksMax = 128;
const writersMax = 256;

const noStamp: Stamp = { writer: 0, number: 0 };

/** Where a record from another replica came from. Without a stamp, the sender has none. */
export interface ForeignOrigin {
  readonly stamp?: Stamp | undefined;
  /** The record is the one with that stamp, and the replica has everything before it. Otherwise the stamp only implies it. */
  readonly isStamped?: boolean | undefined;
}

/** `own`: this replica is the writer. `empty`: the record adds no samples. */
export type RecordOrigin = 'own' | 'empty' | ForeignOrigin;

/** The time range of received blocks. With a checksum it names one block, the same on every replica. */
export interface MarkedRange extends TimeRange {
  readonly checksum?: number | undefined;
}

/** Records of one span that another replica lacks. */
export interface Missing {
  readonly from: number;
  readonly through: number;
  readonly span: Span;
}

export interface StampLogDeps {
  /** Writes the state ahead of all later records. */
  readonly save: (state: StampState) => void;
  readonly newWriter: () => number;
  /** Stops the store, and returns the error to throw. */
  readonly fail: (violation: AssertionError) => Error;
}

export class StampLog {
  readonly #deps: StampLogDeps;
  #state = emptyStampState();
  #lastSequence = 0;
  /** Until the shard is part of a cluster, no stamp is given and nothing is saved. */
  #isStarted = false;
  /** Whether the next record may continue the last span. */
  #isOpen = false;
  /** The last stamp of this replica's writer. It stands for everything here, so a foreign record ends the writer. */
  #own: Stamp | undefined;
  /** The blocks that await their marks. The saved state has only one range that covers them all. */
  #arriving: readonly MarkedRange[] = [];

  constructor(deps: StampLogDeps) {
    this.#deps = deps;
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  get have(): StampVector {
    return this.#state.have;
  }

  get isEmpty(): boolean {
    return this.#state.spans.length === 0;
  }

  /** The stamp of the last record, if this replica wrote it. */
  get lastOwn(): Stamp | undefined {
    return this.#own;
  }

  /** The range of the blocks that may be stored without a mark, also after a crash. */
  get arriving(): TimeRange | undefined {
    return this.#state.arriving;
  }

  /** Continues from a saved state. The WAL may have lost records at its end, but the state is no newer than its last span. */
  load(state: StampState, lastSequence: number): void {
    const clamped = <T extends { readonly sequence: number }>(one: T): T => ({
      ...one,
      sequence: Math.min(one.sequence, lastSequence),
    });
    const last = state.spans.at(-1);
    // The span's stamp may have advanced after the state was saved, so the saved one is unreliable.
    if (last?.kind === 'implied') state.spans[state.spans.length - 1] = { ...last, kind: 'unknown' };
    state.spans = state.spans.filter(({ sequence }) => sequence <= lastSequence);
    state.checkpoints = state.checkpoints.map(clamped);
    const unlogged = state.marks.filter(({ sequence, isReceived }) => isReceived && sequence > lastSequence);
    state.arriving = [state.arriving, ...unlogged].reduce((all, one) =>
      all && one ? hull(all, one) : (all ?? one),
    );
    state.marks = state.marks.map(clamped);
    this.#replace(state, lastSequence);
    this.#isStarted = true;
    const span = state.spans.at(-1);
    if (span?.kind === 'stamped') this.#claim(stampAt(span, lastSequence));
    // Failing would repeat at every start. Without stamps, the replicas exchange the whole shard.
    if (violatedBy(state, lastSequence) !== undefined) this.forget(lastSequence, true);
  }

  /** For data without stamps: that of an earlier release, or what damage has left. */
  forget(lastSequence: number, hasData: boolean): void {
    const spans = hasData ? [baseSpan] : [];
    this.#replace({ ...emptyStampState(), spans }, lastSequence);
  }

  /** For a half of a split shard. */
  continueFrom(parent: StampLog): void {
    this.#replace(structuredClone(parent.#state), parent.#lastSequence);
    this.#isStarted = parent.#isStarted;
  }

  #replace(state: StampState, lastSequence: number): void {
    this.#state = state;
    this.#arriving = state.arriving === undefined ? [] : [state.arriving];
    this.#lastSequence = lastSequence;
    this.#isOpen = false;
    this.#own = undefined;
  }

  start(): void {
    this.#isStarted = true;
    this.#isOpen = false;
  }

  /** The next own record gets a new writer. A restored memory snapshot could otherwise give one stamp twice. */
  endWriter(): void {
    this.#own = undefined;
  }

  /** A stamp that stands for everything here. */
  own(): Stamp {
    if (this.#own === undefined) {
      this.#own = this.#beginWriter();
      this.save();
    }
    return this.#own;
  }

  #beginWriter(): Stamp {
    const stamp = { writer: this.#deps.newWriter(), number: 1 };
    if (hasStamp(this.have, stamp)) this.#violated('a new writer has no stamps yet');
    this.#claim(stamp);
    this.checkpoint(this.#lastSequence, stamp);
    return stamp;
  }

  /** To be called ahead of each record. */
  note(sequence: number, origin: RecordOrigin, lastDeletion: number): void {
    const { spans } = this.#state;
    if (sequence !== this.#lastSequence + 1) this.#violated('every record is noted, in order');
    const [kind, stamp] = this.#labelOf(origin);
    if (origin === 'own' && kind === 'stamped' && hasStamp(this.have, stamp))
      this.#violated('no stamp is given twice');
    const last = this.#isOpen ? spans.at(-1) : undefined;
    const isAlike =
      last?.kind === kind &&
      last.stamp.writer === stamp.writer &&
      (kind === 'empty' || last.lastDeletion === lastDeletion);
    if (!isAlike || (kind === 'stamped' && stampAt(last, sequence).number !== stamp.number))
      this.#beginSpan({ sequence, kind, stamp, lastDeletion });
    else if (kind === 'implied' && stamp.number > last.stamp.number)
      spans[spans.length - 1] = { ...last, stamp };
    this.#lastSequence = sequence;
    if (kind === 'stamped') this.#claim(stamp);
    if (kind !== 'empty') this.#own = origin === 'own' && this.#isStarted ? stamp : undefined;
  }

  #labelOf(origin: RecordOrigin): [Span['kind'], Stamp] {
    if (origin === 'empty') return ['empty', noStamp];
    if (!this.#isStarted) return ['unknown', noStamp];
    if (origin === 'own') {
      const { writer, number } = this.#own ?? this.#beginWriter();
      return ['stamped', { writer, number: number + 1 }];
    }
    if (origin.stamp === undefined) return ['unknown', noStamp];
    return [origin.isStamped === true ? 'stamped' : 'implied', origin.stamp];
  }

  #beginSpan(span: Span): void {
    const { writer, number } = span.stamp;
    // Checkpoints at recent stamps let the older spans be folded.
    if (span.kind === 'stamped' && this.missing(new Map([[writer, number]])) === undefined)
      this.checkpoint(span.sequence - 1, span.stamp);
    this.#state.spans.push(span);
    this.#isOpen = true;
    this.save();
  }

  #claim({ writer, number }: Stamp): void {
    const { have } = this.#state;
    if ((have.get(writer) ?? 0) < number) have.set(writer, number);
  }

  /** This replica has been sent everything that another one had under these stamps. */
  merge(vector: StampVector): void {
    for (const [writer, number] of vector) this.#claim({ writer, number });
  }

  /** A replica with the stamp has everything that this one had at the sequence. */
  checkpoint(sequence: number, stamp: Stamp): void {
    const { checkpoints } = this.#state;
    const isKnown = checkpoints.some(
      (one) =>
        one.sequence >= sequence && one.stamp.writer === stamp.writer && one.stamp.number <= stamp.number,
    );
    if (isKnown || this.isEmpty) return;
    checkpoints.splice(checkpoints.findLastIndex((one) => one.sequence <= sequence) + 1, 0, {
      sequence,
      stamp,
    });
  }

  /**
   * A received block is marked ahead of the record that stands for it, and a flush ahead of its blocks. An arriving block
   * waits for a mark that names it: the stamp of another block's record does not stand for it, even if the ranges are equal.
   */
  markBlocks(range: MarkedRange, isReceived: boolean): void {
    const { fromMs, toMs } = range;
    this.#state.marks.push({ sequence: this.#lastSequence + Number(isReceived), fromMs, toMs, isReceived });
    this.#setArriving(this.#arrivingExcept(range));
    this.save();
  }

  noteArriving(block: MarkedRange): void {
    this.#setArriving([...this.#arrivingExcept(block), block]);
    this.save();
  }

  isArriving(block: MarkedRange): boolean {
    return this.#arriving.some((one) => isSameBlock(one, block));
  }

  /** To be followed at once by a mark of their range, which saves the state. */
  clearArriving(): void {
    this.#setArriving([]);
  }

  #arrivingExcept(block: MarkedRange): MarkedRange[] {
    return this.#arriving.filter((one) => !isSameBlock(one, block));
  }

  #setArriving(blocks: readonly MarkedRange[]): void {
    this.#arriving = blocks;
    this.#state.arriving = blocks.reduce<TimeRange | undefined>(
      (all, one) => hull(all ?? one, one),
      undefined,
    );
  }

  marksSince(sequence: number): BlockMark[] {
    return this.#state.marks.filter((mark) => mark.sequence >= sequence);
  }

  /** The first records after that sequence that a replica with these stamps may lack. */
  missing(vector: StampVector, after = -1): Missing | undefined {
    const { spans, checkpoints } = this.#state;
    const known = checkpoints.findLast(({ stamp }) => hasStamp(vector, stamp))?.sequence ?? -1;
    for (const [i, span] of spans.entries()) {
      const through = (spans[i + 1]?.sequence ?? this.#lastSequence + 1) - 1;
      const from = Math.max(after + 1, known + 1, firstLacked(span, vector));
      if (from <= through) return { from, through, span };
    }
    return undefined;
  }

  save(): void {
    this.#fold();
    const invariant = violatedBy(this.#state, this.#lastSequence);
    if (invariant !== undefined) this.#violated(invariant);
    if (this.#isStarted) this.#deps.save(this.#state);
  }

  #violated(invariant: string): never {
    throw this.#deps.fail(
      new AssertionError(`stamp invariant violated after record ${this.#lastSequence}: ${invariant}`),
    );
  }

  /** Whatever is dropped here only makes a later sync send more. */
  #fold(): void {
    const state = this.#state;
    if (state.spans.length > spansMax) {
      const [first, ...rest] = state.spans.slice(-spansMax / 2) as [Span, ...Span[]];
      state.spans = [baseSpan, first, ...rest];
      state.checkpoints = state.checkpoints.filter(({ sequence }) => sequence >= first.sequence - 1);
    }
    state.checkpoints.splice(0, state.checkpoints.length - spansMax);
    if (state.marks.length > marksMax) {
      const [a, b] = state.marks as [BlockMark, BlockMark];
      state.marks.splice(0, 2, { ...b, ...hull(a, b), isReceived: a.isReceived || b.isReceived });
    }
    if (state.have.size <= writersMax) return;
    const used = new Set([...state.spans, ...state.checkpoints].map(({ stamp }) => stamp.writer));
    for (const writer of state.have.keys())
      if (state.have.size > writersMax && !used.has(writer) && writer !== this.#own?.writer)
        state.have.delete(writer);
  }
}

const baseSpan: Span = { sequence: 0, kind: 'unknown', stamp: noStamp, lastDeletion: 0 };

const hull = (a: TimeRange, b: TimeRange): TimeRange => ({
  fromMs: Math.min(a.fromMs, b.fromMs),
  toMs: Math.max(a.toMs, b.toMs),
});

const isSameBlock = (a: MarkedRange, b: MarkedRange): boolean =>
  a.checksum !== undefined && a.checksum === b.checksum && a.fromMs === b.fromMs && a.toMs === b.toMs;

/** The first sequence that the stamps do not cover, if the span went on for ever. */
function firstLacked({ sequence, kind, stamp }: Span, vector: StampVector): number {
  if (kind === 'stamped') return sequence + Math.max(0, (vector.get(stamp.writer) ?? 0) - stamp.number + 1);
  return kind === 'empty' || (kind === 'implied' && hasStamp(vector, stamp)) ? Infinity : sequence;
}
