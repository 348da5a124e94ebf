/**
 * This worker's outbound shard transfers. Each piece first gets budget from the control thread, and is counted for
 * the progress report.
 */
import type { Clock } from '../../lib/base/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import type { ClusterView, ControlMessage, HostedShards } from '../shards/index.ts';

/** Longer than any piece should wait; the transfer restarts then. */
const budgetDeadlineMs = 600_000;
/** Estimated wire size of a sample, until some were sent. */
const sampleBytesGuess = 20;
/** A longer pause restarts the rate measurement. */
const pauseMs = 5_000;

/** A shard transfer as its sender sees it. */
export interface MoveReport {
  readonly shard: number;
  readonly from: string;
  readonly to: string;
  readonly bytesDone: number;
  /** Estimated from the sample count; null if the node only receives the records it missed. */
  readonly bytesTotal: number | null;
  /** Until this worker has sent everything for that node, at the current rate; null without a rate. */
  readonly secondsLeft: number | null;
}

interface Pace {
  sinceMs: number;
  lastMs: number;
  bytes: number;
}

interface Progress {
  samples: number;
  bytes: number;
}

export class Moves {
  readonly #view: Pick<ClusterView, 'self' | 'table'>;
  readonly #hosted: Pick<HostedShards, 'isMine' | 'store'>;
  readonly #control: ActorRef<ControlMessage>;
  readonly #clock: Clock;
  /** By shard and node; the next report drops finished entries. */
  readonly #progress = new Map<string, Progress>();
  readonly #paces = new Map<string, Pace>();
  readonly #sum: Progress = { samples: 0, bytes: 0 };

  constructor(
    view: Pick<ClusterView, 'self' | 'table'>,
    hosted: Pick<HostedShards, 'isMine' | 'store'>,
    control: ActorRef<ControlMessage>,
    clock: Clock,
  ) {
    this.#view = view;
    this.#hosted = hosted;
    this.#control = control;
    this.#clock = clock;
  }

  /** The transfer starts from the beginning. */
  begin(shard: number, to: string): void {
    this.#progress.set(keyOf(shard, to), { samples: 0, bytes: 0 });
  }

  /** Resolves when a piece of the shard may be sent; its size is estimated if unknown. */
  async awaitBudget(
    shard: number,
    to: string,
    samples: number,
    bytes: number = samples * sampleBytesGuess,
  ): Promise<void> {
    const copies = this.#view.table.shards[shard]?.inSync.length ?? 0;
    await this.#control.ask<void>(
      (replyTo) => ({ type: 'mayMove', bytes, copies, replyTo }),
      budgetDeadlineMs,
    );
    this.#add(this.#progress.get(keyOf(shard, to)), samples, bytes);
    if (samples > 0) this.#add(this.#sum, samples, bytes);
    this.#notePace(to, bytes);
  }

  #add(progress: Progress | undefined, samples: number, bytes: number): void {
    if (progress === undefined) return;
    progress.samples += samples;
    progress.bytes += bytes;
  }

  #notePace(to: string, bytes: number): void {
    const nowMs = this.#clock.monotonicMs();
    let pace = this.#paces.get(to);
    if (pace === undefined || nowMs - pace.lastMs > pauseMs) {
      pace = { sinceMs: nowMs, lastMs: nowMs, bytes: 0 };
      this.#paces.set(to, pace);
    }
    pace.lastMs = nowMs;
    pace.bytes += bytes;
  }

  /** All transfers that the current table requires of this worker. */
  report(): MoveReport[] {
    const { self, table } = this.#view;
    const listed = new Set<string>();
    const moves: Omit<MoveReport, 'secondsLeft'>[] = [];
    for (const [shard, { owner, replicas, inSync, holders }] of table.shards.entries()) {
      if (!this.#hosted.isMine(shard)) continue;
      const lacking = owner === self ? replicas.filter((node) => !inSync.includes(node)) : [];
      for (const to of holders.includes(self) ? [owner] : lacking) {
        listed.add(keyOf(shard, to));
        moves.push(this.#reportOf(shard, to));
      }
    }
    for (const key of this.#progress.keys()) if (!listed.has(key)) this.#progress.delete(key);
    const left = new Map<string, number>();
    for (const { to, bytesDone, bytesTotal } of moves)
      left.set(to, (left.get(to) ?? 0) + (bytesTotal ?? bytesDone) - bytesDone);
    return moves.map((move) => ({ ...move, secondsLeft: this.#secondsFor(move.to, left.get(move.to) ?? 0) }));
  }

  #reportOf(shard: number, to: string): Omit<MoveReport, 'secondsLeft'> {
    const { samples, bytes } = this.#progress.get(keyOf(shard, to)) ?? { samples: 0, bytes: 0 };
    const left = Math.max(0, (this.#hosted.store(shard)?.stats().samples ?? 0) - samples);
    const sampleBytes = this.#sum.samples === 0 ? sampleBytesGuess : this.#sum.bytes / this.#sum.samples;
    const bytesTotal = bytes > 0 && samples === 0 ? null : Math.round(bytes + left * sampleBytes);
    return { shard, from: this.#view.self, to, bytesDone: bytes, bytesTotal };
  }

  #secondsFor(to: string, bytes: number): number | null {
    const nowMs = this.#clock.monotonicMs();
    const pace = this.#paces.get(to);
    if (pace === undefined || nowMs - pace.lastMs > pauseMs) return null;
    const seconds = Math.max(1, (nowMs - pace.sinceMs) / 1000);
    return Math.ceil((bytes * seconds) / pace.bytes);
  }
}

const keyOf = (shard: number, to: string): string => `${shard} ${to}`;
