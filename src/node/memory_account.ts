/**
 * Tells a thread how much of the node's memory limit is free. Each thread has one account. All of them read the resident
 * memory of the same process, and share one ledger of what reads have reserved.
 */

import { openSync, readSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import {
  beginShrinking,
  type Capacity,
  type Clock,
  collectAfterRead,
  hurryLongWork,
  limitInputs,
  type MemoryClass,
  type MemoryUse,
  marginBytes,
  reclaimRoomFor,
  roomFor,
  type Timer,
  youngBytes,
} from '../lib/base/index.ts';
import type { MemoryRefusal, MemoryUser } from '../lib/promql/index.ts';
import { returnFreedMemory } from './allocator.ts';
import { freeMemoryBytes } from './free_memory.ts';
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
/** After a forced collection of 50 ms, the next one waits 20 times as long, so that they take 5% of the thread's time. */
const collectionSpacing = 20;
/**
 * The next collection does not wait if the thread has grown by a quarter of the node's free memory since the last one.
 * Each thread's garbage lowers that allowance for all, so together they cannot use the memory up. The allowance stays
 * between an eighth and half of a margin. See memory_room.ts for margins.
 */
const garbageShare = { ofFree: 1 / 4, min: 1 / 8, max: 1 / 2 } as const;
/**
 * A larger heap is collected in the background, because a full stop would block the thread for too long. The thread keeps
 * allocating meanwhile, so a node that is over 88% full accepts a longer stop.
 */
const collectedAtOnceBytesMax = { usual: 96 * 2 ** 20, urgent: 160 * 2 ** 20 } as const;
/** Work that never asks for memory makes garbage too. So for a second after a thread has seen the node nearly full, it checks every 50 ms. */
const watch = { intervalMs: 50, lengthMs: 1_000 } as const;
const backgroundSpacingMs = 2_000;
/** A collection in the background has usually ended after this long. */
const backgroundCollectionMs = 1_500;
/**
 * A trim returns freed memory to the system. It is skipped while the freed buffers take less than this share of a
 * margin.
 */
const trimmedShare = 1 / 8;
/** `tidy` skips a thread with less off-heap memory than this, which is what about 600,000 series take. */
const tidiedBytesMin = 256 * 2 ** 20;

/**
 * How much of the memory that queries still hold counts as free for other work. That is two margins up to 92% of the limit, and
 * nothing from 96% on. Otherwise series, targets and caches could take the node to its limit before the queries have ended.
 */
const lendableBytes = (use: MemoryUse): number =>
  2 * Math.max(0, Math.min(marginBytes(use.limitBytes), roomFor('essential', use)));

function garbageAllowanceBytes({ limitBytes, usedBytes }: MemoryUse): number {
  const [{ ofFree, min, max }, margin] = [garbageShare, marginBytes(limitBytes)];
  return Math.max(min * margin, Math.min(max * margin, ofFree * (limitBytes - usedBytes)));
}

interface ProcessMemory {
  usedBytes(): number;
  /** This thread's memory outside the JavaScript heap. */
  bufferBytes(): number;
  /** This thread's heap and buffers, garbage included. */
  threadBytes(): number;
  /** The resident part of this thread's young generation. */
  youngBytes?(): number;
  /** Less garbage is not worth an early collection. With a tiny limit, a thread would otherwise do little else. */
  readonly garbageBytesMin?: number;
  /** How full this thread's JavaScript heap is, from 0 to 1. */
  heapShare(): number;
  /** Frees this thread's garbage. Returns `begun` if that goes on in the background. */
  collect(isUrgent: boolean): 'begun' | undefined;
  /** Begins a collection that does not stop the thread. */
  collectLater?(): void;
  /** Gives freed memory back to the system. Returns false where that is not possible. */
  trim?(): boolean;
}

/** Stays open, because opening it costs more than reading it. */
let statusFile: number | undefined;
let statusBytes: Buffer | undefined;

function readStatus(): string {
  statusFile ??= openSync('/proc/self/status', 'r');
  statusBytes ??= Buffer.alloc(16 << 10);
  return statusBytes.toString('latin1', 0, readSync(statusFile, statusBytes, { position: 0 }));
}

const processMemory: ProcessMemory = {
  usedBytes() {
    try {
      // Resident memory also counts mapped storage files, which the kernel reclaims before it kills a process.
      const kilobytes = /^RssAnon:\s*(\d+)/m.exec(readStatus())?.[1];
      return kilobytes === undefined ? process.memoryUsage.rss() : Number(kilobytes) * 1024;
    } catch {
      return process.memoryUsage.rss();
    }
  },
  bufferBytes: () => getHeapStatistics().external_memory,
  threadBytes() {
    const heap = getHeapStatistics();
    return heap.used_heap_size + heap.external_memory;
  },
  youngBytes: () => youngBytes('physical_space_size'),
  garbageBytesMin: 2 * 2 ** 20,
  heapShare() {
    const heap = getHeapStatistics();
    return heap.used_heap_size / heap.heap_size_limit;
  },
  collect(isUrgent) {
    if (getHeapStatistics().used_heap_size > collectedAtOnceBytesMax[isUrgent ? 'urgent' : 'usual']) {
      beginShrinking();
      return 'begun';
    }
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    return undefined;
  },
  collectLater: collectAfterRead,
  trim: returnFreedMemory,
};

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
  /** The sizes when a query last asked for memory. `bufferBytes` includes freed buffers that were still resident. */
  #last = { usedBytes: 0, bufferBytes: 0 };
  #reading: Reading = { usedBytes: 0, queryBytes: 0, regrowthBytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  #reclaimAgainMs = Number.NEGATIVE_INFINITY;
  /** `threadBytes` is the smallest size since the last forced collection. A background collection reaches it only later. */
  #collected = { threadBytes: 0, againMs: Number.NEGATIVE_INFINITY };
  /** What this thread's queries have taken since their garbage was last collected. */
  #queryGarbageBytes = 0;
  /** What `discard` has been told since the last such collection. */
  #discardedBytes = 0;
  /** What `reserveInput` has added to the ledger. */
  #inputBytes = 0;
  #discardTimer: Timer | undefined;
  #trimTimer: Timer | undefined;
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
        this.#collectAfterQueries(takenBytes);
      },
    });
    this.#regrowth = new YoungRegrowth(this.ledger, clock, () => memory.youngBytes?.() ?? 0);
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
    if (this.#free()) this.#read();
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
    if (refusal !== undefined && this.#free()) refusal = decide();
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
    if (this.ledger.pendingBytes >= this.#room('spare') && this.#free()) this.#read();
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
    const fits = this.ledger.pendingBytes < this.#roomForQueries();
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

  /**
   * The bytes that queries may still take. Freed buffers stay resident, and so look used. If a query needs their
   * memory, it is returned to the system. Otherwise it is added to the result, because the query can reuse it.
   */
  #roomForQueries(): number {
    const { usedBytes } = this.#read();
    const bufferBytes = this.#process.bufferBytes();
    const returnedBytes = Math.max(0, this.#last.usedBytes - usedBytes);
    const reusableBytes = Math.max(0, this.#last.bufferBytes - bufferBytes - returnedBytes);
    this.#last = { usedBytes, bufferBytes: bufferBytes + reusableBytes };
    const isNeeded = this.ledger.pendingBytes >= this.#room('queries');
    if (isNeeded && reusableBytes > trimmedShare * marginBytes(this.limitBytes) && this.#process.trim?.()) {
      this.#last = { usedBytes: this.#read().usedBytes, bufferBytes };
      return this.#room('queries');
    }
    // This is only an estimate, so it never takes queries past the point where new series are rationed.
    return Math.min(this.#room('queries') + reusableBytes, this.#room('growth'));
  }

  /** Empties the caches and collects the garbage, unless that was done a moment ago. Returns whether memory is free now. */
  #free(): boolean {
    const startMs = this.#clock.monotonicMs();
    const threadBytes = this.#process.threadBytes();
    this.#collected.threadBytes = Math.min(this.#collected.threadBytes, threadBytes);
    const grownBytes = threadBytes - this.#collected.threadBytes;
    const use = { limitBytes: this.limitBytes, usedBytes: this.#reading.usedBytes };
    const allowanceBytes = Math.max(garbageAllowanceBytes(use), this.#process.garbageBytesMin ?? 0);
    if (startMs < this.#collected.againMs && grownBytes < allowanceBytes) return false;
    this.slack.dropCaches?.();
    this.#regrowth.expect();
    const isBegun = this.#process.collect(this.#room('growth') <= 0) === 'begun';
    if (isBegun) this.#trimLater();
    else this.#trim();
    const spacingMs = isBegun
      ? backgroundSpacingMs
      : (this.#clock.monotonicMs() - startMs) * collectionSpacing;
    this.#collected = { threadBytes: this.#process.threadBytes(), againMs: startMs + spacingMs };
    return !isBegun;
  }

  /** The garbage of queries is collected when they pause for a second. */
  #collectAfterQueries(takenBytes: number): void {
    this.#queryGarbageBytes += takenBytes;
    if (takenBytes === 0) this.#queryGarbageBytes = this.#collectKnown(this.#queryGarbageBytes);
  }

  /** Collects after a delay, because a collection that is already running may not free what is discarded now. */
  discard(bytes: number): void {
    this.#discardedBytes += bytes;
    this.#discardTimer ??= this.#clock.after(backgroundCollectionMs, () => {
      this.#discardTimer = undefined;
      this.#discardedBytes = this.#collectKnown(this.#discardedBytes);
    });
  }

  /**
   * On a node that is over half full, collects garbage of at least half a margin. V8 could wait for minutes. Returns the
   * bytes that count towards the next collection.
   */
  #collectKnown(garbageBytes: number): number {
    const { limitBytes } = this;
    if (garbageBytes < garbageShare.max * marginBytes(limitBytes)) return garbageBytes;
    if (this.#read().usedBytes > limitBytes / 2) {
      this.#process.collectLater?.();
      this.#trimLater();
    }
    return 0;
  }

  /**
   * Frees the garbage of a thread that holds many series. A steady worker allocates so little that V8 may not collect for a
   * long time, so the caches of targets and replicas that have moved away would stay resident.
   */
  tidy(): void {
    if (this.#process.bufferBytes() < tidiedBytesMin) return;
    this.#process.collectLater?.();
    this.#trimLater();
  }

  /**
   * Returns freed memory to the system after a collection. If the node is still over 88% full, the ledger stops
   * counting garbage of queries: they are refused at 84%, so their garbage cannot be the cause.
   */
  #trim(): void {
    if (this.#process.trim?.() !== true) return;
    this.#read();
    if (this.#room('growth') <= 0) this.ledger.forgetGarbage();
  }

  #trimLater(): void {
    this.#trimTimer ??= this.#clock.after(backgroundCollectionMs, () => {
      this.#trimTimer = undefined;
      this.#trim();
    });
  }
}

/**
 * Shares of the memory limit. Bodies in flight always get 1/256, so that a full node still stores samples. They never get more
 * than 1/8, because further bodies would only wait for CPU time. A single body may take 1/4.
 */
const bodyShare = { min: 1 / 256, max: 1 / 8, ofOne: 1 / 4 } as const;
/** A body takes about three times its size while it is decompressed and decoded. */
const bodyCopies = 3;

/** The memory for request or scrape bodies in flight, in one of `threads`. A body above `bodyBytesMax` can never fit. */
export function bodyMemory(
  account: MemoryAccount | undefined,
  threads = 1,
): Capacity & { readonly bodyBytesMax: number } {
  const { min, max, ofOne } = bodyShare;
  if (account === undefined) return { bodyBytesMax: Infinity, size: Infinity };
  return {
    bodyBytesMax: Math.floor(account.capBytes * ofOne),
    get size(): number {
      const { limitBytes } = account;
      const seriesRoomBytes = reclaimRoomFor('series', account);
      // Where new series have little room left, bodies may take half of all free memory. Garbage needs the other half.
      const roomBytes = Math.max(seriesRoomBytes, (limitBytes - account.usedBytes) / 2);
      return Math.min(max * limitBytes, Math.max(min * limitBytes, roomBytes / bodyCopies) / threads);
    },
  };
}
