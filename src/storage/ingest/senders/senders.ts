/** A worker's choices between redundant senders, for the shards that it owns. */
import type { Clock } from '../../../lib/base/index.ts';
import type { WriteBatch } from '../../../lib/model/index.ts';
import type { ClusterView } from '../../shards/index.ts';
import type { AppendOutcome, ShardReader } from '../../tsdb/index.ts';
import type { SeriesRange, StoredSamples } from '../stored_samples.ts';
import { mergeUses, type SenderUse } from './sender_uses.ts';
import { type Append, ShardSenders } from './shard_senders.ts';

const sweepMs = 60_000;

/** Routes held samples to the current owners of their series. Never rejects. */
type Resend = (batch: WriteBatch, lastDeletion: number) => Promise<void>;

interface Ownership {
  readonly term: string;
  readonly store: ShardReader;
  readonly senders: ShardSenders;
  readonly appends: Set<Promise<unknown>>;
  /** The store's at the last append. */
  lastDeletion: number;
}

export class Senders {
  readonly #view: ClusterView;
  readonly #stored: StoredSamples;
  readonly #clock: Clock;
  readonly #shards = new Map<number, Ownership>();
  readonly #resend: Resend;
  readonly #resending = new Set<Promise<unknown>>();
  #isSweepDue = false;

  constructor(view: ClusterView, stored: StoredSamples, clock: Clock, resend: Resend) {
    this.#stored = stored;
    this.#view = view;
    this.#clock = clock;
    this.#resend = resend;
    view.onUpdate(() => {
      for (const [shard, { term }] of this.#shards)
        if (!view.owns(shard) || term !== this.#termOf(shard)) this.#release(shard);
    });
  }

  /** Stores one series of those that differ only in their sender label. Resent samples have a `lastDeletion`. */
  append(
    store: ShardReader,
    batch: WriteBatch,
    deadlineMs: number,
    append: Append,
    lastDeletion?: number,
  ): Promise<AppendOutcome> {
    const term = this.#termOf(store.shard);
    let known = this.#shards.get(store.shard);
    // Another owner may have stored samples between two ownerships, and another shard under other placement rules.
    if (known?.term !== term || known.store !== store) {
      this.#release(store.shard);
      // Without the samples on other nodes some copies are stored too, which is better than refusing the write.
      const read = (range: SeriesRange) =>
        this.#stored
          .read(store, range)
          .then(({ samples }) => samples)
          .catch(() => store.bySeries.samples(range.labels, range.fromMs, range.toMs));
      known = {
        term,
        store,
        appends: new Set(),
        lastDeletion: 0,
        senders: new ShardSenders(
          { read, lastDeletion: () => store.bySeries.lastDeletion },
          this.#view.policy.tenants?.label,
        ),
      };
      this.#shards.set(store.shard, known);
    }
    this.#scheduleSweep();
    const untilMs = this.#clock.monotonicMs() + deadlineMs;
    known.lastDeletion = this.#view.deletions.appliedTo(store);
    const appended = known.senders.append(
      batch,
      this.#clock.nowMs(),
      append,
      () => this.#clock.monotonicMs() > untilMs,
      lastDeletion === undefined ? undefined : () => this.#view.deletions.after(lastDeletion),
    );
    track(known.appends, appended);
    return appended;
  }

  /** Stores the held samples before a clean stop. */
  async drain(): Promise<void> {
    for (const shard of this.#shards.keys()) this.#release(shard);
    await Promise.all(this.#resending);
  }

  #termOf(shard: number): string {
    return `${this.#view.sampleEpoch(shard)} ${this.#view.placedSince} ${this.#view.splits}`;
  }

  /** Forgets the shard's choices. An append in progress may still hold samples, or fail to store held ones. */
  #release(shard: number): void {
    const known = this.#shards.get(shard);
    if (known === undefined) return;
    this.#shards.delete(shard);
    const resent = Promise.allSettled(known.appends).then(() => this.#sweep(known, Number.POSITIVE_INFINITY));
    track(this.#resending, resent);
  }

  async #sweep({ senders, lastDeletion }: Ownership, nowMs: number): Promise<void> {
    const uncovered = senders.sweep(nowMs);
    if (uncovered.refs.length > 0) await this.#resend(uncovered, lastDeletion);
  }

  uses(): SenderUse[] {
    return mergeUses(
      [...this.#shards].flatMap(([shard, { senders }]) => (this.#view.owns(shard) ? senders.uses() : [])),
    );
  }

  #scheduleSweep(): void {
    if (this.#isSweepDue || this.#shards.size === 0) return;
    this.#isSweepDue = true;
    this.#clock.after(sweepMs, () => {
      this.#isSweepDue = false;
      for (const [shard, known] of this.#shards) {
        track(this.#resending, this.#sweep(known, this.#clock.nowMs()));
        if (known.senders.size === 0) this.#release(shard);
      }
      this.#scheduleSweep();
    });
  }
}

function track(pending: Set<Promise<unknown>>, promise: Promise<unknown>): void {
  const end = () => pending.delete(promise);
  pending.add(promise);
  promise.then(end, end);
}
