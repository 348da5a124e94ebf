/**
 * What the reads of all threads have reserved, and what their young generations are about to take back. Each thread writes
 * its own row of a shared table, and reads all rows.
 */
import { type Clock, repeat, type Timer } from '../lib/base/index.ts';

export type LedgerTable = Int32Array<SharedArrayBuffer>;

/** Sizes are stored in KiB. */
const columns = { pending: 0, queries: 1, areQueriesBlocked: 2, regrowth: 3 } as const;
const rowLength = 4;

/** Row 0 belongs to the control thread, and the others to the workers. */
export const ledgerTable = (workers: number): LedgerTable =>
  new Int32Array(new SharedArrayBuffer((1 + workers) * rowLength * Int32Array.BYTES_PER_ELEMENT));

/** The memory of a finished query stays resident until it is collected, so it counts for four more seconds. */
const periodMs = 1_000;
const periodsKept = 4;

interface Period {
  /** The most that queries held at once. */
  peakBytes: number;
  /** The sum of all that they took. */
  takenBytes: number;
  areQueriesBlocked: boolean;
}

export interface LedgerRow {
  readonly table: LedgerTable;
  readonly row: number;
}

interface Deps {
  readonly clock: Clock;
  /** Many short queries leave more garbage than they ever held at once. This much of it is counted at most. */
  readonly garbageBytesMax: number;
  /** Called once a second while this thread has recent queries, with the bytes that they took in that second. */
  readonly onPeriod: (takenBytes: number) => void;
}

export class ReadLedger {
  readonly #table: LedgerTable;
  readonly #rowStart: number;
  readonly #deps: Deps;
  #pendingBytes = 0;
  #heldBytes = 0;
  /** The current period comes last. Empty while the timer is off. */
  #periods: Period[] = [];
  #timer: Timer | undefined;

  /** Clears the row, which a crashed worker may have left filled. */
  constructor({ table, row }: LedgerRow, deps: Deps) {
    this.#table = table;
    this.#rowStart = row * rowLength;
    this.#deps = deps;
    for (const column of Object.values(columns)) this.#store(column, 0);
  }

  /** The bytes that reads have reserved but not allocated yet, in all threads. */
  get pendingBytes(): number {
    return 1024 * this.#sum(columns.pending);
  }

  /** An estimate of the resident memory that queries hold or have just left as garbage, in all threads. */
  get queryBytes(): number {
    return 1024 * this.#sum(columns.queries);
  }

  /** Whether any thread has lately refused memory to a rule or a new series, which come before large queries. */
  get areQueriesBlocked(): boolean {
    return this.#sum(columns.areQueriesBlocked) > 0;
  }

  /** The memory that forced collections have just released, and that the threads will use again. See young_regrowth.ts. */
  get regrowthBytes(): number {
    return 1024 * this.#sum(columns.regrowth);
  }

  setRegrowth(bytes: number): void {
    this.#store(columns.regrowth, Math.round(bytes / 1024));
  }

  addPending(bytes: number): void {
    this.#pendingBytes += bytes;
    this.#store(columns.pending, Math.round(this.#pendingBytes / 1024));
  }

  addHeld(bytes: number): void {
    const period = this.#period();
    this.#heldBytes += bytes;
    period.peakBytes = Math.max(period.peakBytes, this.#heldBytes);
    period.takenBytes += Math.max(0, bytes);
    this.#publish();
  }

  /** Whether the queries of this thread hold memory now. */
  get holdsMemory(): boolean {
    return this.#heldBytes >= 1;
  }

  /** Stops counting the memory of this thread's finished queries, because it has been collected. */
  forgetGarbage(): void {
    for (const period of this.#periods) Object.assign(period, { peakBytes: this.#heldBytes, takenBytes: 0 });
    this.#publish();
  }

  /** Lasts for four to five seconds. */
  blockQueries(): void {
    this.#period().areQueriesBlocked = true;
    this.#publish();
  }

  #period(): Period {
    this.#timer ??= repeat(this.#deps.clock, periodMs, () => this.#endPeriod());
    return this.#periods.at(-1) ?? this.#beginPeriod();
  }

  #beginPeriod(): Period {
    const period = { peakBytes: this.#heldBytes, takenBytes: 0, areQueriesBlocked: false };
    this.#periods = [...this.#periods.slice(-periodsKept), period];
    return period;
  }

  #endPeriod(): void {
    this.#deps.onPeriod(this.#period().takenBytes);
    this.#beginPeriod();
    this.#publish();
    if (this.#periods.some(({ peakBytes, areQueriesBlocked }) => peakBytes >= 1 || areQueriesBlocked)) return;
    this.#timer?.cancel();
    [this.#timer, this.#periods] = [undefined, []];
  }

  #publish(): void {
    let [peakBytes, takenBytes, areQueriesBlocked] = [0, 0, false];
    for (const period of this.#periods) {
      peakBytes = Math.max(peakBytes, period.peakBytes);
      takenBytes += period.takenBytes;
      areQueriesBlocked ||= period.areQueriesBlocked;
    }
    const bytes = Math.max(peakBytes, Math.min(takenBytes, this.#deps.garbageBytesMax));
    this.#store(columns.queries, Math.round(bytes / 1024));
    this.#store(columns.areQueriesBlocked, Number(areQueriesBlocked));
  }

  #store(column: number, value: number): void {
    Atomics.store(this.#table, this.#rowStart + column, value);
  }

  #sum(column: number): number {
    let sum = 0;
    for (let at = column; at < this.#table.length; at += rowLength) sum += Atomics.load(this.#table, at);
    return sum;
  }
}
