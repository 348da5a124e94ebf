/**
 * Writes head snapshots, so that a restart reads the snapshot and the records since instead of the whole WAL. One is
 * written each time the head has grown by half, so a sample is copied about twice, compressed, before it is flushed.
 */
import type { ByteWriter, Clock, Pace } from '../../../../lib/base/index.ts';
import type { ExemplarRing } from '../../memory/exemplar_ring.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { encodeSamples, noSamples, type RecordExemplar } from '../../wal/record.ts';
import type { ShardWal } from '../../wal/shard_wal.ts';

/** Fewer samples are replayed from the WAL in no time. */
const samplesMinDefault = 8192;
/** A store with fewer samples in its head replays them in a second or two, so its shards need no snapshots. */
const storeSamplesMin = 16_000_000;
/** The share of the head that may be in the WAL only. */
const growth = 0.5;
/** Plus this many per series, since each series has a fixed cost in a snapshot. */
const samplesPerSeries = 96;

/** The pause after a snapshot, as a multiple of its duration: many shards are due at once. */
const restShare = 1;
/** A shard that has claimed the next snapshot has this long to begin. */
const claimMs = 10_000;

/** Lets one shard of a store after another make its head snapshot, with a rest between. */
export class SnapshotPace {
  readonly #clock: Clock;
  #freeMs = Number.NEGATIVE_INFINITY;
  #beganMs = 0;

  readonly #storeSamples: () => number;

  /** `storeSamples` counts the samples in the store's head. */
  constructor(clock: Clock, storeSamples: () => number = () => Number.POSITIVE_INFINITY) {
    this.#storeSamples = storeSamples;
    this.#clock = clock;
  }

  get isStoreSmall(): boolean {
    return this.#storeSamples() < storeSamplesMin;
  }

  /** Whether the calling shard may write the next snapshot; no other may then. */
  claim(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#freeMs) return false;
    this.#freeMs = nowMs + claimMs;
    return true;
  }

  begin(): void {
    this.#beganMs = this.#clock.monotonicMs();
  }

  end(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#freeMs = nowMs + (nowMs - this.#beganMs) * restShare;
  }
}

export interface SnapshotParts {
  readonly shard: number;
  readonly head: HeadStore;
  readonly log: ShardWal;
  readonly exemplars: ExemplarRing;
  /** Where records are put together. */
  readonly payload: ByteWriter;
  readonly pace: Pace;
  /** False when the shard was deleted meanwhile. */
  readonly isCurrent: () => boolean;
  /** Writes the definitions of all series and all metadata to the WAL, outside its records. */
  readonly define: () => Promise<void>;
}

export class HeadSnapshotter {
  readonly #pace: SnapshotPace;
  readonly #samplesMin: number;
  /** Samples that no head snapshot has. */
  #unimaged = 0;
  #dueCount: number;
  /** Much of what the last head snapshot holds is flushed. */
  #isStale = false;
  #hasClaim = false;

  /** `samplesMin`: no snapshot is written for fewer new samples. */
  constructor(pace: SnapshotPace, samplesMin: number = samplesMinDefault) {
    this.#pace = pace;
    this.#samplesMin = samplesMin;
    this.#dueCount = samplesMin;
  }

  /** Asked with each append. */
  isDue(head: HeadStore, shard: number): boolean {
    if (this.#isStale || this.#hasClaim) return true;
    if (this.#unimaged < this.#dueCount) return false;
    const perSeries = Math.min(samplesPerSeries, this.#samplesMin);
    const { series, samples } = head.stats(shard);
    // Flushed samples are not replayed.
    if (Math.min(this.#unimaged, samples) < series * perSeries) return false;
    if (this.#pace.isStoreSmall) this.#dueCount = this.#unimaged + this.#samplesMin;
    else this.#hasClaim = this.#pace.claim();
    return this.#hasClaim;
  }

  /** So many samples were appended, or replayed from records. */
  note(samples: number): void {
    this.#unimaged += samples;
  }

  /** Much of the last snapshot has been flushed: the next one frees that space. */
  renew(): void {
    this.#isStale = true;
  }

  /** The shard was deleted. */
  forget(): void {
    this.#unimaged = 0;
    this.#dueCount = this.#samplesMin;
    this.#isStale = false;
  }

  /** Makes a new head snapshot; rejects when the disk refuses, and may be called again then. */
  async run(parts: SnapshotParts): Promise<void> {
    this.#hasClaim = false;
    this.#pace.begin();
    try {
      await this.#make(parts);
    } finally {
      this.#pace.end();
    }
  }

  async #make(parts: SnapshotParts): Promise<void> {
    const { shard, head, log, isCurrent, pace } = parts;
    const before = this.#unimaged;
    // After a failure it is not retried with the very next sample.
    this.#dueCount = before * (1 + growth) + this.#samplesMin;
    this.#isStale = false;
    if (head.stats(shard).samples === 0 || this.#pace.isStoreSmall) {
      if (log.snapshot.exists) await log.snapshot.clear();
      this.#isMade(before, 0);
      return;
    }
    // Taken before any await: the snapshot need not cover later records and series.
    const start = log.snapshotStart();
    const throughId = log.lastId;
    await parts.define();
    if (!isCurrent()) return;
    await log.snapshot.begin();
    for (const part of head.snapshots.parts(shard, throughId)) {
      if (!isCurrent()) return;
      if (part !== undefined) await log.snapshot.put(part);
      await pace.pauseIfDue();
    }
    if (!isCurrent()) return;
    const exemplars = exemplarsOf(parts);
    if (exemplars.length > 0) {
      parts.payload.reset();
      encodeSamples(parts.payload, { ...noSamples, exemplars });
      await log.snapshot.put(parts.payload);
    }
    if (!isCurrent()) return;
    await log.snapshot.finish(start);
    if (!isCurrent()) return;
    this.#isMade(before, head.stats(shard).samples * growth);
  }

  #isMade(samples: number, dueCount: number): void {
    this.#unimaged -= samples;
    this.#dueCount = Math.max(this.#samplesMin, dueCount);
  }
}

function exemplarsOf({ shard, head, exemplars }: SnapshotParts): RecordExemplar[] {
  const all: RecordExemplar[] = [];
  for (const { labels, exemplars: own } of exemplars.select(shard, [[]], -Infinity, Infinity)) {
    const ref = head.find(shard, labels);
    const id = ref < 0 ? 0 : head.idOf(ref);
    if (id !== 0) for (const one of own) all.push({ id, ...one });
  }
  return all.sort((a, b) => a.timestampMs - b.timestampMs);
}
