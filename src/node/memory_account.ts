/**
 * Tells a thread how much of the node's memory limit is free. Each thread has one account. All of them read the resident
 * memory of the same process, and share one ledger of what reads have reserved.
 */

import {
  type Clock,
  hurryLongWork,
  limitInputs,
  type MemoryClass,
  type MemoryUse,
  marginBytes,
  roomFor,
  type Timer,
} from '../lib/base/index.ts';
import type { MemoryRefusal, MemoryUser } from '../lib/promql/index.ts';
import { bodyMemory } from './body_memory.ts';
import { freeMemoryBytes } from './free_memory.ts';
import { GarbageCollector } from './garbage_collector.ts';
import { type ProcessMemory, processMemory } from './process_memory.ts';
import { type LedgerRow, type LedgerTable, ledgerTable, ReadLedger } from './read_ledger.ts';
import { YoungRegrowth } from './young_regrowth.ts';

/** V8 ends a thread whose heap is full, even if the node has free memory. So reads are refused at these shares of the heap. */
const heapShareMax = { queries: 0.7, essential: 0.85 } as const;
/** A reading is reused for as long as it would take to fill the free memory at this rate: 100 ms with 200 MiB free. */
const takenBytesPerMs = 2 ** 21;
/** The shortest and longest reuse of a reading: `used` for the process's memory, and `free` for the machine's. */
const reuseMs = { used: { min: 20, max: 500 }, free: { min: 50, max: 5_000 } } as const;
const reuseMsOf = (roomBytes: number, { min, max }: { min: number; max: number }): number =>
  Math.min(max, Math.max(min, roomBytes / takenBytesPerMs));
/** With `--memory.shared`, the node leaves half of the machine's free memory to other processes, but no more than this. */
const keptForOthersBytesMax = 256 * 2 ** 20;
/** Work that never asks for memory makes garbage too. So for a second after a thread has seen the node nearly full, it checks every 50 ms. */
const watch = { intervalMs: 50, lengthMs: 1_000 } as const;
/** `tidy` does not collect in a thread with less off-heap memory than this, which is what about 600,000 series take. */
const tidiedBytesMin = 256 * 2 ** 20;

/**
 * How much of the memory that queries still hold counts as free for other work. That is two margins up to 92% of the limit, and
 * nothing from 96% on. Otherwise series, targets and caches could take the node to its limit before the queries have ended.
 */
const lendableBytes = (use: MemoryUse): number =>
  2 * Math.max(0, Math.min(marginBytes(use.limitBytes), roomFor('essential', use)));

export interface MemorySettings {
  readonly memoryLimitBytes?: number;
  readonly isMemoryShared?: boolean;
  readonly readLedger?: LedgerTable;
  readonly layout: { readonly workers: number };
}

/** The account of the control thread, or of the worker with that index. It also limits the thread's inputs. Undefined without a memory limit. */
export function memoryAccount(
  { memoryLimitBytes, isMemoryShared, readLedger: table }: MemorySettings,
  thread: 'control' | number,
  clock: Clock,
): MemoryAccount | undefined {
  if (memoryLimitBytes === undefined) return undefined;
  const readFreeBytes = isMemoryShared === true ? freeMemoryBytes : undefined;
  const row = table && { table, row: thread === 'control' ? 0 : thread + 1 };
  const account = new MemoryAccount(memoryLimitBytes, clock, processMemory, readFreeBytes, row);
  limitInputs(bodyMemory(account).bodyBytesMax, (bytes) => account.reserveInput(bytes));
  return account;
}

/** Memory that a thread holds but can do without. */
interface Slack {
  /** The memory that shards left when they moved away. The process keeps it, and new series reuse it. */
  vacatedBytes(): number;
  dropCaches?(): void;
}

interface Reading {
  /** Includes `queryBytes` and `regrowthBytes`. */
  readonly usedBytes: number;
  readonly queryBytes: number;
  /** Free at this moment, but about to be used again. See young_regrowth.ts. */
  readonly regrowthBytes: number;
  readonly untilMs: number;
}

export class MemoryAccount implements MemoryUse {
  /** The limit if no other process takes any memory. */
  readonly capBytes: number;
  readonly ledger: ReadLedger;
  slack: Slack = { vacatedBytes: () => 0 };
  readonly #readFreeBytes: (() => number) | undefined;
  #shared = { freeBytes: Number.POSITIVE_INFINITY, usedBytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  readonly #clock: Clock;
  readonly #process: ProcessMemory;
  readonly #regrowth: YoungRegrowth;
  readonly #collector: GarbageCollector;
  #reading: Reading = { usedBytes: 0, queryBytes: 0, regrowthBytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  #reclaimAgainMs = Number.NEGATIVE_INFINITY;
  /** What `reserveInput` has added to the ledger. */
  #inputBytes = 0;
  #watchTimer: Timer | undefined;
  #watchUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    capBytes: number,
    clock: Clock,
    memory: ProcessMemory = processMemory,
    readFreeBytes?: () => number,
    row: LedgerRow = { table: ledgerTable(0), row: 0 },
  ) {
    this.capBytes = capBytes;
    this.#clock = clock;
    this.#process = memory;
    this.#readFreeBytes = readFreeBytes;
    this.ledger = new ReadLedger(row, {
      clock,
      garbageBytesMax: marginBytes(capBytes),
      onPeriod: (takenBytes) => {
        this.#hurryQueries();
        if (takenBytes > 0) this.discard(takenBytes);
      },
    });
    this.#regrowth = new YoungRegrowth(this.ledger, clock, () => memory.youngBytes?.() ?? 0);
    this.#collector = new GarbageCollector({
      clock,
      process: memory,
      use: () => ({ limitBytes: this.limitBytes, usedBytes: this.#recentReading().usedBytes }),
      onNeeded: () => {
        this.slack.dropCaches?.();
        this.#regrowth.expect();
      },
      onCollected: () => {
        this.#read();
        // Queries are refused at 84%, so their garbage cannot be why the node is still over 88% full.
        if (this.#room('growth') <= 0) this.ledger.forgetGarbage();
      },
    });
  }

  /** With `--memory.shared`, the limit is what the node uses plus what is free on the machine, if that is below the cap. */
  get limitBytes(): number {
    return Math.min(this.capBytes, this.sharedFreeBytes + this.#shared.usedBytes);
  }

  /** Infinity unless the memory is shared. */
  get sharedFreeBytes(): number {
    if (this.#readFreeBytes !== undefined && this.#clock.monotonicMs() >= this.#shared.untilMs) {
      const allFreeBytes = this.#readFreeBytes();
      const freeBytes = allFreeBytes - Math.min(keptForOthersBytesMax, allFreeBytes / 2);
      const untilMs = this.#clock.monotonicMs() + reuseMsOf(freeBytes, reuseMs.free);
      this.#shared = { freeBytes, usedBytes: this.#process.usedBytes(), untilMs };
    }
    return this.#shared.freeBytes;
  }

  /** The memory in use, without that of queries. It comes from a recent reading, which is cheap enough for the write path. */
  get usedBytes(): number {
    const { usedBytes, queryBytes } = this.#recentReading();
    return usedBytes - Math.min(queryBytes, lendableBytes({ limitBytes: this.limitBytes, usedBytes }));
  }

  get lentBytes(): number {
    const { usedBytes } = this;
    return this.#reading.usedBytes - usedBytes;
  }

  /** Whether rules or new series need the memory that queries hold. */
  get mustQueriesGiveWay(): boolean {
    this.#recentReading();
    return this.ledger.areQueriesBlocked || this.#room('growth') <= 0;
  }

  /** If there is no room for that class of work, empties this thread's caches and collects its garbage. Cheap otherwise. */
  reclaim(work: 'growth' | 'queries' = 'growth'): void {
    this.#recentReading();
    if (this.#room('queries') > 0) return;
    this.#watchUntilMs = this.#clock.monotonicMs() + watch.lengthMs;
    this.#reclaim(work);
  }

  #reclaim(work: MemoryClass): void {
    if (this.#clock.monotonicMs() < this.#watchUntilMs)
      this.#watchTimer ??= this.#clock.after(watch.intervalMs, () => {
        this.#watchTimer = undefined;
        this.#recentReading();
        this.#reclaim('growth');
      });
    if (this.#room(work) > 0) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#reclaimAgainMs) return;
    this.#reclaimAgainMs = nowMs + reuseMs.used.min;
    if (this.#collector.makeRoom()) this.#read();
  }

  /**
   * Decides by a new reading whether a read may allocate `bytes`, which it has already added to the ledger's pending bytes.
   * Caches and garbage are freed before a refusal.
   */
  refusal(bytes: number, user: MemoryUser): MemoryRefusal | undefined {
    if (user === 'query' && this.ledger.areQueriesBlocked) return 'full';
    // New alerts stay in memory for many minutes. So they are refused at 88% of the limit, like the series of a
    // fast-growing source, which leaves memory for evaluating the other rules.
    const work = user === 'rule' ? 'essential' : 'growth';
    const decide = () => (user === 'query' ? this.#refusalOfQuery() : this.#refusalOfRule(bytes, work));
    let refusal = decide();
    if (refusal !== undefined && this.#collector.makeRoom()) refusal = decide();
    if (refusal === 'queries') {
      this.ledger.blockQueries();
      this.#hurryQueries();
    }
    return refusal;
  }

  /**
   * Decides by a new reading whether a large request or reply may become `bytes`. Other threads see them as pending
   * until this one pauses, by when they are resident.
   */
  reserveInput(bytes: number): boolean {
    const setPending = (pending: number): void => {
      this.ledger.addPending(pending - this.#inputBytes);
      this.#inputBytes = pending;
    };
    setPending(bytes);
    queueMicrotask(() => setPending(0));
    this.#read();
    if (this.ledger.pendingBytes >= this.#room('spare') && this.#collector.makeRoom()) this.#read();
    // Only this thread can collect what the input leaves, and another one may need that memory next.
    this.discard(bytes);
    return this.ledger.pendingBytes < this.#room('essential');
  }

  /**
   * A collection often takes a node below 84% for a moment, in which new series are still refused. Large queries must not
   * get that memory either. A node that has room, and refuses series only for a follower's sake, still serves them.
   */
  noteRefusedSeries(): void {
    this.reclaim('queries');
    if (roomFor('queries', this) <= 0) this.ledger.blockQueries();
  }

  /**
   * A query is stopped only when it next asks for memory. Rules and ingestion normally run first, so give queries
   * priority until they get there.
   */
  #hurryQueries(): void {
    if (this.ledger.holdsMemory && this.mustQueriesGiveWay) hurryLongWork(this.#clock);
  }

  #refusalOfQuery(): MemoryRefusal | undefined {
    this.#read();
    const fits = this.ledger.pendingBytes < this.#room('queries');
    return fits && this.#process.heapShare() <= heapShareMax.queries ? undefined : 'full';
  }

  #refusalOfRule(bytes: number, work: MemoryClass): MemoryRefusal | undefined {
    const { queryBytes, regrowthBytes } = this.#read();
    // A refused evaluation can delay a page, so it may also use the memory that the young generations have released.
    const releasedBytes = work === 'essential' ? regrowthBytes : 0;
    const roomBytes = this.#room(work) + releasedBytes - (this.ledger.pendingBytes - bytes);
    // One allocation may take at most half of the room. Its estimate leaves out garbage, and rules may fill the node up
    // to the last margin, so there is little reserve for an error.
    if (2 * bytes < roomBytes && this.#process.heapShare() <= heapShareMax.essential) return undefined;
    return queryBytes > 0 && 2 * bytes < roomBytes + queryBytes ? 'queries' : 'full';
  }

  /**
   * The bytes that this class of work may still take, by the latest reading. Unlike in `usedBytes`, all memory of
   * queries counts as used.
   */
  #room(work: MemoryClass): number {
    return roomFor(work, { limitBytes: this.limitBytes, usedBytes: this.#reading.usedBytes });
  }

  #recentReading(): Reading {
    return this.#clock.monotonicMs() < this.#reading.untilMs ? this.#reading : this.#read();
  }

  #read(): Reading {
    this.#regrowth.update();
    const { queryBytes, regrowthBytes } = this.ledger;
    const [residentBytes, { limitBytes }] = [this.#process.usedBytes(), this];
    // Vacated memory counts as free, or a node that has given shards away would stay full. Only new series can reuse it,
    // so it counts for no more than the memory that is really free.
    const freeBytes = Math.max(0, limitBytes - residentBytes);
    const vacatedBytes = Math.min(this.slack.vacatedBytes(), residentBytes / 2, freeBytes);
    const usedBytes = residentBytes + regrowthBytes - vacatedBytes;
    const roomBytes = roomFor('queries', { limitBytes, usedBytes });
    const untilMs = this.#clock.monotonicMs() + reuseMsOf(roomBytes, reuseMs.used);
    this.#reading = { usedBytes, queryBytes: Math.min(queryBytes, usedBytes), regrowthBytes, untilMs };
    return this.#reading;
  }

  discard(bytes: number): void {
    this.#collector.discard(bytes);
  }

  /**
   * Returns freed memory to the system. A thread with many series first collects its garbage: it allocates so little that V8 may
   * not do so for a long time, and the caches of targets and replicas that have moved away would stay resident.
   */
  tidy(): void {
    if (this.#process.bufferBytes() >= tidiedBytesMin) this.#collector.collect('idle');
    else this.#collector.trim();
  }
}
