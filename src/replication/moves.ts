/**
 * The shards that this worker is sending to nodes that are to have them: each piece asks for leave first, which the control
 * thread gives at the rate that is allowed, and is counted, so that everybody can see how far it is.
 */
import type { Clock } from '../base/index.ts';
import type { ActorRef } from '../runtime/index.ts';
import type { ClusterView, ControlMessage, HostedShards } from '../shards/index.ts';

/** Longer than any piece should wait: its shard begins anew then. */
const leaveDeadlineMs = 600_000;
/** Of a sample on its way, before anything was sent. */
const sampleBytesGuess = 20;
/** A pause that is longer begins a new measurement of the pace. */
const pauseMs = 5_000;

/** A shard that another node is to have, as its sender sees it. */
export interface MoveReport {
  readonly shard: number;
  readonly from: string;
  readonly to: string;
  readonly bytesDone: number;
  /** Reckoned from the samples that there are; null where the node gets only what it missed. */
  readonly bytesTotal: number | null;
  /** Until this worker has sent all that it has for that node, at the present pace; null where there is none. */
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
  /** By shard and node; what is not listed any more goes with the next report. */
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

  /** The shard is sent from its beginning. */
  begin(shard: number, to: string): void {
    this.#progress.set(keyOf(shard, to), { samples: 0, bytes: 0 });
  }

  /** Resolves when a piece of the shard may be sent; its bytes are guessed where they are not known yet. */
  async leave(
    shard: number,
    to: string,
    samples: number,
    bytes: number = samples * sampleBytesGuess,
  ): Promise<void> {
    const copies = this.#view.table.shards[shard]?.inSync.length ?? 0;
    await this.#control.ask<void>(
      (replyTo) => ({ type: 'mayMove', bytes, copies, replyTo }),
      leaveDeadlineMs,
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

  /** All that this worker has to send by the present table. */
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
