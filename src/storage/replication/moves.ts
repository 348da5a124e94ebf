/**
 * This worker's outbound shard transfers. Each message first gets budget from the control thread, and is counted for
 * the progress report.
 */
import { type Clock, Counter, type Registry } from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import { type ClusterView, type HostedShards, mayMoveCall } from '../shards/index.ts';
import { type Cargo, transferBytesOf } from './sync/sync.ts';

/** Longer than any message should wait; the transfer restarts then. */
const budgetDeadlineMs = 600_000;
/** A longer pause restarts the rate measurement. */
const pauseMs = 5_000;
/** The first messages of a transfer are small, and their rate would predict days. */
const predictingBytesMin = 1 << 20;

/** A shard transfer as its sender sees it. */
export interface MoveReport {
  readonly shard: number;
  readonly from: string;
  readonly to: string;
  readonly bytesDone: number;
  /** An estimate. Null while the shard is queued for a node that has so far lacked only WAL records. */
  readonly bytesTotal: number | null;
  /**
   * The time until this worker has sent everything for that node, at the current rate. Null until enough was sent to tell.
   */
  readonly secondsLeft: number | null;
  /** The rate of all of this worker's transfers to that node. Null during a pause. */
  readonly bytesPerSecond: number | null;
}

export interface MoveMessage {
  readonly cargo: Cargo;
  readonly bytes: number;
  /** Writes wait for it, so the rate limit does not apply. */
  readonly isUrgent?: boolean;
}

interface Pace {
  sinceMs: number;
  lastMs: number;
  bytes: number;
}

interface Progress {
  bytes: number;
  bytesTotal: number;
}

interface Deps {
  readonly control: Thread;
  readonly clock: Clock;
  readonly registry: Registry;
}

export class Moves {
  readonly #view: Pick<ClusterView, 'self' | 'table'>;
  readonly #hosted: Pick<HostedShards, 'isMine' | 'store'>;
  readonly #deps: Deps;
  readonly #sent: Counter<'kind'>;
  /** By shard and node; the next report drops finished entries. */
  readonly #progress = new Map<string, Progress>();
  readonly #paces = new Map<string, Pace>();
  /** Nodes whose last transfer began with records. Their other shards probably do too. */
  readonly #returning = new Set<string>();

  constructor(
    view: Pick<ClusterView, 'self' | 'table'>,
    hosted: Pick<HostedShards, 'isMine' | 'store'>,
    deps: Deps,
  ) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
    this.#sent = new Counter({
      name: 'torchring_replication_sync_bytes_total',
      help: 'Bytes sent to replicas and owners that lacked them, by kind: WAL records, head or blocks.',
      labelNames: ['kind'],
      registers: [deps.registry],
    });
    for (const kind of ['records', 'head', 'blocks']) this.#sent.inc({ kind }, 0);
  }

  /** Records an estimate of the bytes that are left to send. */
  expect(shard: number, to: string, bytes: number, isWholeShard: boolean): void {
    const progress = this.#progress.get(keyOf(shard, to));
    if (isWholeShard) this.#returning.delete(to);
    else if (progress === undefined) this.#returning.add(to);
    const done = progress?.bytes ?? 0;
    this.#progress.set(keyOf(shard, to), { bytes: done, bytesTotal: Math.round(done + bytes) });
  }

  /** Resolves when the message may be sent. */
  async awaitBudget(shard: number, to: string, { cargo, bytes, isUrgent }: MoveMessage): Promise<void> {
    const { control, clock } = this.#deps;
    const copies = this.#view.table.shards[shard]?.inSync.length ?? 0;
    if (isUrgent !== true)
      await callThread(control, mayMoveCall, { bytes, copies }, { deadlineMs: budgetDeadlineMs });
    this.#sent.inc({ kind: cargo }, bytes);
    const progress = this.#progress.get(keyOf(shard, to));
    if (progress !== undefined) progress.bytes += bytes;
    const nowMs = clock.monotonicMs();
    const pace = this.#paceOf(to) ?? { sinceMs: nowMs, bytes: 0 };
    this.#paces.set(to, { sinceMs: pace.sinceMs, lastMs: nowMs, bytes: pace.bytes + bytes });
  }

  #paceOf(to: string): Pace | undefined {
    const pace = this.#paces.get(to);
    return pace !== undefined && this.#deps.clock.monotonicMs() - pace.lastMs <= pauseMs ? pace : undefined;
  }

  /** All transfers that the current table requires of this worker. */
  report(): MoveReport[] {
    const { self, table } = this.#view;
    const moves = table.shards.flatMap(({ owner, replicas, inSync, holders }, shard) => {
      if (!this.#hosted.isMine(shard)) return [];
      const lacking = owner === self ? replicas.filter((node) => !inSync.includes(node)) : [];
      return (holders.includes(self) ? [owner] : lacking).map((to) => this.#bytesOf(shard, to));
    });
    const listed = new Set(moves.map(({ shard, to }) => keyOf(shard, to)));
    for (const key of this.#progress.keys()) if (!listed.has(key)) this.#progress.delete(key);
    for (const node of this.#returning)
      if (!moves.some(({ to }) => to === node)) this.#returning.delete(node);
    const left = new Map<string, number>();
    for (const { to, bytesDone, bytesTotal } of moves)
      left.set(to, (left.get(to) ?? 0) + (bytesTotal ?? bytesDone) - bytesDone);
    return moves.map((move) => {
      const bytesPerSecond = this.#rateTo(move.to);
      const bytesLeft = left.get(move.to) ?? 0;
      const isKnown = (this.#paceOf(move.to)?.bytes ?? 0) >= Math.min(predictingBytesMin, bytesLeft / 10);
      const secondsLeft = isKnown ? bytesPerSecond && Math.ceil(bytesLeft / bytesPerSecond) : null;
      return { ...move, from: self, bytesPerSecond, secondsLeft };
    });
  }

  #bytesOf(shard: number, to: string): Pick<MoveReport, 'shard' | 'to' | 'bytesDone' | 'bytesTotal'> {
    const progress = this.#progress.get(keyOf(shard, to));
    if (progress !== undefined)
      return {
        shard,
        to,
        bytesDone: progress.bytes,
        bytesTotal: Math.max(progress.bytes, progress.bytesTotal),
      };
    return { shard, to, bytesDone: 0, bytesTotal: this.#returning.has(to) ? null : this.wholeBytes(shard) };
  }

  /** About what a new replica of the shard is sent. */
  wholeBytes(shard: number): number {
    const store = this.#hosted.store(shard);
    return store === undefined ? 0 : transferBytesOf(store);
  }

  #rateTo(to: string): number | null {
    const pace = this.#paceOf(to);
    if (pace === undefined) return null;
    return (
      Math.ceil(pace.bytes / Math.max(1, (this.#deps.clock.monotonicMs() - pace.sinceMs) / 1000)) || null
    );
  }
}

const keyOf = (shard: number, to: string): string => `${shard} ${to}`;
