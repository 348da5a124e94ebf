/** A worker's choices between redundant senders, for the shards that it owns. */
import type { Clock } from '../../../lib/base/index.ts';
import type { WriteBatch } from '../../../lib/model/index.ts';
import type { ClusterView } from '../../shards/index.ts';
import type { AppendOutcome, ShardReader } from '../../tsdb/index.ts';
import type { SeriesRange, StoredSamples } from '../stored_samples.ts';
import { mergeUses, type SenderUse } from './sender_uses.ts';
import { type Append, ShardSenders } from './shard_senders.ts';

const sweepMs = 60_000;

export class Senders {
  readonly #view: ClusterView;
  readonly #stored: StoredSamples;
  readonly #clock: Clock;
  readonly #shards = new Map<number, { term: string; store: ShardReader; senders: ShardSenders }>();
  #isSweepDue = false;

  constructor(view: ClusterView, stored: StoredSamples, clock: Clock) {
    this.#stored = stored;
    this.#view = view;
    this.#clock = clock;
  }

  /** Stores one series of those that differ only in their sender label. */
  append(store: ShardReader, batch: WriteBatch, deadlineMs: number, append: Append): Promise<AppendOutcome> {
    const term = `${this.#view.sampleEpoch(store.shard)} ${this.#view.placedSince}`;
    let known = this.#shards.get(store.shard);
    // Another owner may have stored samples between two ownerships, and another shard under other placement rules.
    if (known?.term !== term || known.store !== store) {
      // Without the samples on other nodes some copies are stored too, which is better than refusing the write.
      const read = (range: SeriesRange) =>
        this.#stored
          .read(store, range)
          .then(({ samples }) => samples)
          .catch(() => store.bySeries.samples(range.labels, range.fromMs, range.toMs));
      known = {
        term,
        store,
        senders: new ShardSenders(
          { read, lastDeletion: () => store.bySeries.lastDeletion },
          this.#view.policy.tenants?.label,
        ),
      };
      this.#shards.set(store.shard, known);
    }
    this.#scheduleSweep();
    const untilMs = this.#clock.monotonicMs() + deadlineMs;
    return known.senders.append(
      batch,
      this.#clock.nowMs(),
      append,
      () => this.#clock.monotonicMs() > untilMs,
    );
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
      for (const [shard, { senders }] of this.#shards) {
        senders.sweep(this.#clock.nowMs());
        if (senders.size === 0 || !this.#view.owns(shard)) this.#shards.delete(shard);
      }
      this.#scheduleSweep();
    });
  }
}
