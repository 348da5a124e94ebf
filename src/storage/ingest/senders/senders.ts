/** A worker's choices between redundant senders, for the shards that it owns. */
import { type Clock, errorText, type Logger } from '../../../lib/base/index.ts';
import { type BatchMetadata, isStaleAt, type WriteBatch } from '../../../lib/model/index.ts';
import type { ClusterView } from '../../shards/index.ts';
import type { AppendOutcome, ShardReader } from '../../tsdb/index.ts';
import type { IngestOutcome } from '../ingest_outcome.ts';
import type { SeriesRange, StoredSamples } from '../stored_samples.ts';
import { decodeNote, heldNotes, removalOf } from './held_notes.ts';
import { mergeUses, type SenderUse } from './sender_uses.ts';
import { type Append, ShardSenders, sweepMs } from './shard_senders.ts';

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storeOf: (shard: number) => ShardReader | undefined;
  /** Routes held samples to the current owners of their series. */
  readonly resend: (batch: WriteBatch, lastDeletion: number) => Promise<IngestOutcome>;
  readonly write: (shard: number, batch: WriteBatch) => Promise<unknown>;
}

interface Ownership {
  readonly term: string;
  readonly store: ShardReader;
  readonly senders: ShardSenders;
}

export class Senders {
  readonly #view: ClusterView;
  readonly #stored: StoredSamples;
  readonly #deps: Deps;
  readonly #shards = new Map<number, Ownership>();
  readonly #sweeping = new Set<number>();
  #isSweepDue = false;
  #notes = 0;

  constructor(view: ClusterView, stored: StoredSamples, deps: Deps) {
    this.#stored = stored;
    this.#view = view;
    this.#deps = deps;
    view.onUpdate(() => {
      this.#scheduleSweep();
      for (const [shard, { term }] of this.#shards)
        if (!view.owns(shard) || term !== this.#termOf(shard)) this.#shards.delete(shard);
    });
  }

  /**
   * Merges series that differ only in their sender label, and stores the result. `lastDeletion` is set for
   * resent samples.
   */
  append(
    store: ShardReader,
    batch: WriteBatch,
    deadlineMs: number,
    append: Append,
    lastDeletion?: number,
  ): Promise<AppendOutcome> {
    const { clock } = this.#deps;
    const term = this.#termOf(store.shard);
    let known = this.#shards.get(store.shard);
    // Start over in a new term: another owner may have stored samples meanwhile, or another shard if the
    // placement rules changed.
    if (known?.term !== term || known.store !== store) {
      known = { term, store, senders: this.#newSenders(store) };
      this.#shards.set(store.shard, known);
    }
    this.#scheduleSweep();
    const untilMs = clock.monotonicMs() + deadlineMs;
    return known.senders.append(
      batch,
      clock.nowMs(),
      append,
      () => clock.monotonicMs() > untilMs,
      lastDeletion === undefined ? undefined : () => this.#view.deletions.after(lastDeletion),
    );
  }

  uses(): SenderUse[] {
    return mergeUses([...this.#shards.values()].flatMap(({ senders }) => senders.uses()));
  }

  #newSenders(store: ShardReader): ShardSenders {
    // If the cluster-wide read fails, use the local samples. Some duplicates are then stored, which is better
    // than refusing the write.
    const read = async (range: SeriesRange, onIncomplete?: () => void) => {
      const found = await this.#stored.read(store, range).catch(() => undefined);
      if (found?.isIncomplete !== false) onIncomplete?.();
      return found === undefined
        ? store.bySeries.samples(range.labels, range.fromMs, range.toMs)
        : found.samples;
    };
    return new ShardSenders(
      {
        read,
        lastDeletion: () => store.bySeries.lastDeletion,
        lastDeletionNumber: () => this.#view.deletions.appliedTo(store),
        deletions: () => this.#view.deletions.after(0),
        newNoteId: () => `${this.#deps.clock.nowMs()}/${this.#view.self}/${this.#notes++}`,
      },
      this.#view.policy.tenants?.label,
    );
  }

  #termOf(shard: number): string {
    return `${this.#view.sampleEpoch(shard)} ${this.#view.placedSince} ${this.#view.splits}`;
  }

  #scheduleSweep(): void {
    if (this.#isSweepDue || (this.#shards.size === 0 && this.#view.policy.haSenders === undefined)) return;
    this.#isSweepDue = true;
    this.#deps.clock.after(sweepMs, () => {
      this.#isSweepDue = false;
      for (const shard of this.#view.table.shards.keys()) {
        const store = this.#view.owns(shard) ? this.#deps.storeOf(shard) : undefined;
        if (store === undefined || this.#sweeping.has(shard) || this.#view.isSplitting) continue;
        this.#sweeping.add(shard);
        void this.#sweep(store)
          .catch((error: unknown) =>
            this.#deps.log.debug(
              { shard, err: errorText(error) },
              "Failed to store a redundant sender's held samples; retrying",
            ),
          )
          .finally(() => this.#sweeping.delete(shard));
      }
      this.#scheduleSweep();
    });
  }

  /** Removes the shard's notes that are no longer needed, and first resends those whose samples may not be stored. */
  async #sweep(store: ShardReader): Promise<void> {
    const { shard } = store;
    const known = this.#shards.get(shard);
    // A note's name begins with its time.
    const notes = heldNotes(store).sort((a, b) => (a.metric < b.metric ? -1 : 1));
    const states = await known?.senders.sweep();
    const byState = Map.groupBy(notes, (note) => states?.get(note.metric) ?? 'resend');
    const done = byState.get('settled') ?? [];
    for (const [note, held] of markersLast(byState.get('resend') ?? [])) {
      if (!(await this.#resend(held))) break;
      done.push(note);
    }
    if (done.length > 0) await this.#deps.write(shard, removalOf(done));
    if (known?.senders.isIdle === true && this.#shards.get(shard) === known) this.#shards.delete(shard);
  }

  /** Resolves with false if the next sweep must try again. */
  async #resend({ batch, lastDeletion }: HeldSamples): Promise<boolean> {
    const { firstError: err, unavailable } = await this.#deps.resend(batch, lastDeletion);
    if (unavailable > 0) return false;
    if (err !== undefined)
      this.#deps.log.warn(
        { err },
        "A redundant sender's held samples were refused; their series may have a gap",
      );
    return true;
  }
}

type HeldSamples = ReturnType<typeof decodeNote>;

/** Decodes one note at a time. Those with staleness markers go last, because a later note may show that their sender has recovered. */
function* markersLast(notes: readonly BatchMetadata[]): Generator<[BatchMetadata, HeldSamples]> {
  const withMarkers: BatchMetadata[] = [];
  for (const note of notes) {
    const held = decodeNote(note);
    if (held.batch.refs.some((_, at) => isStaleAt(held.batch, at))) withMarkers.push(note);
    else yield [note, held];
  }
  for (const note of withMarkers) yield [note, decodeNote(note)];
}
