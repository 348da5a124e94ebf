/**
 * Chooses between redundant senders for all series of one shard. Each ownership of the shard has a new
 * instance.
 */
import { CodedError } from '../../../lib/base/index.ts';
import {
  type LabelSets,
  type Labels,
  matchesAll,
  RowBuilder,
  type SeriesColumns,
  senderLabel,
  type WriteBatch,
} from '../../../lib/model/index.ts';
import { actorErrorCodes } from '../../shards/index.ts';
import {
  type AppendOutcome,
  countVerdict,
  type DeletedRange,
  type DeletionCursor,
  emptyOutcome,
  SampleVerdict,
} from '../../tsdb/index.ts';
import type { SeriesRange } from '../stored_samples.ts';
import { ChosenBatch, type StoredSeries } from './chosen_batch.ts';
import { HeldNote, resentMark } from './held_notes.ts';
import { isInRanges, ReleasedSamples } from './released_samples.ts';
import { copySample, newSample, readSample, type Sample, samplesOf } from './sample.ts';
import { SenderChoice, type Store, type TargetChoice } from './sender_choice.ts';
import type { SenderUse } from './sender_uses.ts';

const decoded = new RowBuilder();

/** How far before a series' first received sample a new owner looks for stored ones. */
const resumeMs = 10 * 60_000;
/** The longest wait for silent senders, if a deletion may have removed the samples that show their interval. */
const afterDeletionMs = 20_000;
export const sweepMs = 5_000;
/** How often a sweep also looks for idle series. */
const idleSweepMs = 60_000;
/** The store refuses in-order samples that are an hour behind the shard, so older held ones are stored out of order. */
const inOrderAgeMsMax = 30 * 60_000;
/** The store refuses such samples, so they must not move the choice. */
const futureMsMax = 10 * 60_000;
/** Batches wait here before they reach the shard's mailbox, so its limit does not cover them. */
const batchesMax = 1024;
/** The labels by which the UI tells sites apart, beside the tenant label. */
const siteLabels = ['cluster', 'site', 'prometheus'];
const senderLabels = new Set([senderLabel]);

/**
 * Appends to the shard. `fill`: the samples are older than the newest of their series. `repeat`: some may
 * already be stored.
 */
export type Append = (
  batch: WriteBatch,
  kind: 'next' | 'fill' | 'repeat',
  precondition: () => void,
) => Promise<AppendOutcome>;

interface Write {
  readonly batch: WriteBatch;
  readonly nowMs: number;
  readonly append: Append;
  /** Whether the caller has stopped waiting. */
  readonly isOverdue: () => boolean;
  /** For resent held samples: returns the deletions since they were first received. */
  readonly missedDeletions: (() => readonly DeletedRange[]) | undefined;
}

interface Stored {
  readonly read: (range: SeriesRange, onIncomplete?: () => void) => Promise<SeriesColumns | undefined>;
  readonly lastDeletion: () => DeletionCursor;
  readonly lastDeletionNumber: () => number;
  readonly deletions?: () => readonly DeletedRange[];
  readonly newNoteId: () => string;
}

/** A `settled` note's samples are stored, covered or deleted. */
export type NoteState = 'held' | 'settled' | 'resend';

interface Target extends TargetChoice {
  readonly site: Readonly<Record<string, string>>;
}

interface Series extends StoredSeries {
  readonly labels: Labels;
  readonly choice: SenderChoice;
  /** The value of `#sweptMs` when a sample of the series last arrived. */
  usedMs: number;
  isForgotten: boolean;
  /** The last deletion that was applied to `choice`. */
  deletion: DeletionCursor;
  /**
   * Resolves when the samples chosen so far are stored. Their duplicates are acknowledged only after that.
   */
  written: Promise<void> | undefined;
}

/** A series of a received batch. One without the sender label has no `series`, and is stored as it is. */
interface Slot {
  readonly sender: string;
  readonly series: Series | undefined;
  readonly stored: StoredSeries;
}

/** Indexed like the series of the received batch. */
type Slots = (Slot | undefined)[];

interface LateSample {
  readonly sender: string;
  readonly sample: Sample;
  /** The index of its series in the received batch. */
  readonly ref: number;
  /** See ChosenBatch. */
  readonly source: number;
}

interface Appended {
  readonly sources: readonly number[];
  readonly outcome: AppendOutcome;
}

export class ShardSenders {
  readonly #stored: Stored;
  readonly #siteLabels: ReadonlySet<string>;
  readonly #series = new Map<string, Series>();
  readonly #targets = new Map<string, Target>();
  /** Cached, because senders repeat the same list of series. */
  readonly #slots = new WeakMap<LabelSets, Slots>();
  #lastTargets:
    | { readonly prefix: string; readonly find: (senders: readonly string[]) => Target }
    | undefined;
  /** Batches are judged in order, although some must wait for the store. */
  #turn: Promise<unknown> = Promise.resolve();
  /** A batch's out-of-order samples are judged only after those of earlier batches are stored. */
  #lateTurn: Promise<unknown> = Promise.resolve();
  readonly #batches = new Set<Promise<AppendOutcome>>();
  readonly #notes = new Set<HeldNote<Series>>();
  /**
   * Time as counted by sweeps, so that a clock step or a suspended process is not mistaken for silent
   * senders.
   */
  #sweptMs = 0;

  constructor(stored: Stored, tenantLabel: string | undefined) {
    this.#stored = stored;
    this.#siteLabels = new Set(tenantLabel === undefined ? siteLabels : [tenantLabel, ...siteLabels]);
  }

  get isIdle(): boolean {
    return this.#series.size + this.#batches.size === 0;
  }

  /** Samples that are not chosen count as duplicates. Rejects as `append` does. */
  async append(
    batch: WriteBatch,
    nowMs: number,
    append: Append,
    isOverdue = () => false,
    missedDeletions?: Write['missedDeletions'],
  ): Promise<AppendOutcome> {
    if (this.#batches.size === batchesMax)
      throw new CodedError(
        'mailbox_full',
        `${batchesMax} writes of redundant senders are waiting for the shard`,
      );
    const appended = this.#append({ batch, nowMs, append, isOverdue, missedDeletions });
    this.#batches.add(appended);
    try {
      return await appended;
    } finally {
      this.#batches.delete(appended);
    }
  }

  async #append(write: Write): Promise<AppendOutcome> {
    const outcome = await this.#attempt(write);
    if (outcome.outOfOrder === 0) return outcome;
    // A handoff may have stored newer samples than the choice knew of. The second attempt resumes from them.
    const append: Append = (chosen, kind, precondition) =>
      write.append(chosen, kind === 'next' ? 'repeat' : kind, precondition);
    return this.#attempt({ ...write, append });
  }

  async #attempt(write: Write): Promise<AppendOutcome> {
    const { batch } = write;
    const started = this.#turn.then(async () => {
      requireInTime(write);
      const slots = await this.#slotsOf(write);
      return { slots, done: this.#choose(write, slots) };
    });
    this.#turn = started.catch(() => undefined);
    const { slots, done } = await started;
    const outcome = await done.catch((error: unknown) => {
      for (const ref of batch.refs) forget(slots[ref]);
      throw error;
    });
    if (hasRefusals(outcome)) {
      for (const [at, ref] of batch.refs.entries())
        if ((outcome.verdicts?.[at] ?? SampleVerdict.ok) > SampleVerdict.duplicate) forget(slots[ref]);
    }
    return outcome;
  }

  /** To be called every `sweepMs`. Resolves with the state of each note, by name. It reports the end of a note only once. */
  async sweep(): Promise<Map<string, NoteState>> {
    this.#sweptMs += sweepMs;
    const deletions = (this.#notes.size > 0 && this.#stored.deletions?.()) || [];
    const states = [...this.#notes].map((note) => [note, this.#stateOf(note, deletions)] as const);
    // Batches in progress may have released held samples, and may still fail to store them.
    await Promise.allSettled(this.#batches);
    const byName = new Map<string, NoteState>();
    for (const [note, state] of states) {
      const isLost = note.series.some(({ isForgotten }) => isForgotten);
      byName.set(note.name, isLost ? 'resend' : state);
      if (isLost || state !== 'held') this.#notes.delete(note);
    }
    if (this.#sweptMs % idleSweepMs === 0) this.#forgetIdle();
    return byName;
  }

  #stateOf({ sender, series, times }: HeldNote<Series>, deletions: readonly DeletedRange[]): NoteState {
    let state: NoteState = 'settled';
    for (let at = 0; at < series.length; at++) {
      const { choice, usedMs, labels } = series[at] as Series;
      const held = choice.heldAt(sender, times[at] as number);
      if (held === undefined) continue;
      // The last sample may have come just before a sweep.
      const silentMs = this.#sweptMs - usedMs - sweepMs;
      const isOverdue =
        silentMs > afterDeletionMs && !held.isStale && followsDeletion(labels, held, deletions);
      if (choice.expire(held, isOverdue ? Number.POSITIVE_INFINITY : silentMs)) state = 'resend';
      else if (state === 'settled') state = 'held';
    }
    return state;
  }

  #forgetIdle(): void {
    const targets = new Set<TargetChoice | undefined>();
    for (const [key, series] of this.#series) {
      series.isForgotten ||= this.#sweptMs - series.usedMs > series.choice.idleMs;
      if (series.isForgotten) this.#series.delete(key);
      else targets.add(series.choice.target);
    }
    for (const [key, target] of this.#targets) if (!targets.has(target)) this.#targets.delete(key);
  }

  uses(): SenderUse[] {
    const byTarget = new Map<Target, Map<string, SenderUse>>();
    for (const { choice } of this.#series.values()) {
      const target = choice.target as Target | undefined;
      if (target === undefined) continue;
      const uses = byTarget.get(target) ?? new Map<string, SenderUse>();
      byTarget.set(target, uses);
      for (const { sender, newestMs, isFailing } of choice.feeds) {
        const use = uses.get(sender) ?? { site: target.site, sender, series: 0, seriesInUse: 0, newestMs };
        uses.set(sender, use);
        use.newestMs = Math.max(use.newestMs, newestMs);
        if (isFailing) continue;
        use.series++;
        if (sender === choice.activeSender) use.seriesInUse++;
      }
    }
    return [...byTarget.values()].flatMap((uses) => [...uses.values()]);
  }

  async #slotsOf({ batch, nowMs, missedDeletions }: Write): Promise<Slots> {
    // A note may be days old. This bound avoids reading all samples since then.
    const oldestMs = missedDeletions === undefined ? Number.NEGATIVE_INFINITY : nowMs - inOrderAgeMsMax;
    const slots = this.#slots.get(batch.series) ?? [];
    this.#slots.set(batch.series, slots);
    const { refs, timestamps, exemplars = [] } = batch;
    const resumed: Promise<void>[] = [];
    for (let at = 0; at < refs.length + exemplars.length; at++) {
      const ref = refs[at] ?? (exemplars[at - refs.length]?.ref as number);
      const known = slots[ref];
      if (known !== undefined && known.series?.isForgotten !== true) continue;
      const sent = batch.series.at(ref) as Labels;
      const sender = sent.get(senderLabel);
      if (sender === '') {
        slots[ref] = { sender, series: undefined, stored: { storeRef: -1, place: 0 } };
        continue;
      }
      const labels = sent.without(senderLabels);
      let series = this.#series.get(labels.key());
      if (series?.isForgotten !== false) {
        series = this.#newSeries(labels);
        const firstMs = Math.max(oldestMs, Math.min(timestamps[at] ?? nowMs, nowMs));
        resumed.push(this.#resume(series, labels, firstMs));
      }
      slots[ref] = { sender, series, stored: series };
    }
    // Every read must have ended before the next batch is judged.
    for (const result of await Promise.allSettled(resumed))
      if (result.status === 'rejected') throw result.reason;
    return slots;
  }

  async #resume(series: Series, labels: Labels, firstMs: number): Promise<void> {
    try {
      const range = { labels, fromMs: firstMs - resumeMs, toMs: Number.MAX_SAFE_INTEGER };
      const stored = await this.#stored.read(range, () => series.choice.assumeLiveAt(firstMs - 1));
      series.choice.resume(samplesOf(stored));
    } catch (error) {
      series.isForgotten = true;
      throw error;
    }
  }

  #newSeries(labels: Labels): Series {
    const site = labels.keeping(this.#siteLabels);
    const prefix = JSON.stringify([labels.get('job'), labels.get('instance'), site.key()]);
    // Adjacent series usually come from one target, and share the function.
    if (this.#lastTargets?.prefix !== prefix)
      this.#lastTargets = { prefix, find: this.#targetsAt(prefix, site) };
    const choice = new SenderChoice(labels.metricName === 'up', this.#lastTargets.find);
    const series = {
      labels,
      choice,
      storeRef: -1,
      place: 0,
      usedMs: this.#sweptMs,
      isForgotten: false,
      written: undefined,
      deletion: this.#stored.lastDeletion(),
    };
    this.#series.set(labels.key(), series);
    return series;
  }

  /** A separate method, so that the returned closure retains no other variables. */
  #targetsAt(prefix: string, site: Labels): (senders: readonly string[]) => Target {
    return (senders) => {
      const key = prefix + JSON.stringify(senders);
      const target = this.#targets.get(key) ?? { sender: '', site: site.toRecord() };
      this.#targets.set(key, target);
      return target;
    };
  }

  /** Offers all samples to their series' choices. `earlier` has the appends that may cover them. */
  #offer(write: Write, slots: Slots) {
    const { batch, nowMs } = write;
    const missed = write.missedDeletions?.();
    const released = new ReleasedSamples(this.#stored.lastDeletion());
    const next = new ChosenBatch();
    const late: LateSample[] = [];
    const sample = newSample();
    let [at, ref] = [0, 0];
    let slot: Slot;
    const store: Store = (kind, chosen, sender) => {
      const source = chosen.timeMs === sample.timeMs && sender === slot.sender ? at : -1;
      const wasHeld = source < 0 || missed !== undefined;
      if (kind === 'copy') return;
      if (wasHeld) released.add(ref, chosen.timeMs);
      if (kind === 'late' || (wasHeld && chosen.timeMs < nowMs - inOrderAgeMsMax))
        late.push({ sender, sample: copySample(chosen), ref, source });
      else next.add(slot.stored, ref, chosen, source);
    };
    const notes = new Map<string, HeldNote<Series>>();
    const mark = missed === undefined ? '' : resentMark;
    const earlier = new Set<Promise<void> | undefined>();
    for (; at < batch.refs.length; at++) {
      ref = batch.refs[at] as number;
      slot = slots[ref] as Slot;
      readSample(batch, at, sample, decoded);
      const { series, sender } = slot;
      if (missed !== undefined && isInRanges(missed, storedLabels(batch)(ref), sample.timeMs)) continue;
      earlier.add(series?.written);
      if (series?.deletion.next !== undefined) applyDeletions(series, storedLabels(batch)(ref));
      if (series === undefined || sample.timeMs > nowMs + futureMsMax) {
        store('next', sample, sender);
        continue;
      }
      const { choice } = series;
      choice.offer(sender, sample, store);
      if (choice.heldAt(sender, sample.timeMs) === undefined || choice.covers(sample)) continue;
      if (!notes.has(sender)) notes.set(sender, new HeldNote(mark + this.#stored.newNoteId(), sender));
      notes.get(sender)?.add(series, sample.timeMs, at);
    }
    return { next, late, released, notes, earlier };
  }

  /** Starts the append synchronously, before the first `await`. */
  async #choose(write: Write, slots: Slots): Promise<AppendOutcome> {
    const { batch, append } = write;
    const { next, late, released, notes, earlier } = this.#offer(write, slots);
    const precondition = (): void => {
      if (released.hasDeleted(storedLabels(batch)))
        throw new CodedError(
          actorErrorCodes.unavailable,
          "a standby sender's samples were deleted during the write",
        );
    };
    const metadata = [...(batch.metadata ?? [])];
    for (const note of notes.values()) {
      metadata.push(note.encode(batch, this.#stored.lastDeletionNumber()));
      this.#notes.add(note);
    }
    for (const exemplar of batch.exemplars ?? []) {
      const { series, sender, stored } = slots[exemplar.ref] as Slot;
      if (series === undefined || series.choice.activeSender === sender) next.addExemplar(stored, exemplar);
    }
    const chosen = {
      ...next.finish(storedLabels(batch)),
      ...(metadata.length > 0 && { metadata }),
    };
    const isEmpty = chosen.series.length === 0 && chosen.metadata === undefined;
    const outcome = isEmpty ? emptyOutcome() : append(chosen, 'next', precondition);
    const written = Promise.all([outcome, ...earlier]).then(() => undefined);
    for (let i = 0; i < batch.refs.length; i++) {
      const series = slots[batch.refs[i] as number]?.series;
      if (series === undefined) continue;
      if (write.missedDeletions === undefined) series.usedMs = this.#sweptMs;
      series.written = written;
    }
    await written;
    next.noteStoreRefs(chosen);
    const appended: Appended[] = [{ sources: next.sources, outcome: await outcome }];
    if (hasRefusals(await outcome)) for (const one of released.refs) forget(slots[one]);
    if (late.length > 0) {
      const filled = this.#lateTurn.then(() => this.#fill(write, slots, late, precondition));
      this.#lateTurn = filled.catch(() => undefined);
      appended.push(await filled);
    }
    return outcomeOf(batch, slots, appended);
  }

  /** Stores the out-of-order samples at times that the stored series does not cover. */
  async #fill(
    write: Write,
    slots: Slots,
    late: readonly LateSample[],
    precondition: () => void,
  ): Promise<Appended> {
    requireInTime(write);
    const { batch, append } = write;
    const chosen = { fill: new ChosenBatch(), repeat: new ChosenBatch() };
    const labelsAt = storedLabels(batch);
    const judge = async ([series, samples]: [Series, LateSample[]]): Promise<void> => {
      samples.sort((a, b) => a.sample.timeMs - b.sample.timeMs);
      const [first, last] = [samples[0] as LateSample, samples.at(-1) as LateSample];
      const { reachMs } = series.choice;
      const range = { fromMs: first.sample.timeMs - reachMs, toMs: last.sample.timeMs + reachMs };
      const stored = samplesOf(await this.#stored.read({ labels: labelsAt(first.ref), ...range }));
      for (const { sender, sample, ref, source } of samples) {
        const kind = series.choice.judgeLate(sender, sample, stored);
        if (kind !== 'copy') chosen[kind].add(series, ref, sample, source);
      }
    };
    await Promise.all([...Map.groupBy(late, ({ ref }) => slots[ref]?.series as Series)].map(judge));
    const store = (kind: 'fill' | 'repeat') =>
      chosen[kind].sources.length === 0
        ? emptyOutcome()
        : append(chosen[kind].finish(labelsAt), kind, precondition);
    const [outcome] = await Promise.all([store('fill'), store('repeat')]);
    return { sources: chosen.fill.sources, outcome };
  }
}

const followsDeletion = (labels: Labels, { timeMs }: Sample, deletions: readonly DeletedRange[]): boolean =>
  deletions.some(
    ({ fromMs, toMs, matchers }) =>
      fromMs <= timeMs && toMs >= timeMs - resumeMs && matchesAll(matchers, labels),
  );

function requireInTime({ isOverdue }: Write): void {
  if (isOverdue())
    throw new CodedError(
      actorErrorCodes.unavailable,
      "a redundant sender's write timed out behind earlier ones",
    );
}

const hasRefusals = ({ limited, tooOld, outOfOrder }: AppendOutcome): boolean =>
  limited + tooOld + outOfOrder > 0;

/**
 * Called when chosen samples were not stored. The series' choice is then rebuilt from the store and from its
 * notes.
 */
function forget(slot: Slot | undefined): void {
  if (slot?.series !== undefined) slot.series.isForgotten = true;
}

function applyDeletions(series: Series, labels: Labels): void {
  for (let one = series.deletion.next; one !== undefined; one = one.next) {
    if (matchesAll(one.matchers, labels)) series.choice.noteDeletion(one.fromMs, one.toMs);
    series.deletion = one;
  }
}

const storedLabels =
  ({ series }: WriteBatch) =>
  (ref: number): Labels =>
    (series.at(ref) as Labels).without(senderLabels);

/**
 * Maps the verdicts back to the samples of the received batch. A conflict with the other sender's sample of
 * the same timestamp counts as a duplicate, not as an error.
 */
function outcomeOf(batch: WriteBatch, slots: Slots, appended: readonly Appended[]): AppendOutcome {
  const total = { ...emptyOutcome(), duplicates: batch.refs.length };
  const verdicts = new Uint8Array(batch.refs.length).fill(SampleVerdict.duplicate);
  for (const { sources, outcome } of appended) {
    total.exemplarsRefused += outcome.exemplarsRefused;
    for (let at = 0; at < sources.length; at++) {
      const source = sources[at] as number;
      const verdict = (outcome.verdicts?.[at] ?? SampleVerdict.ok) as SampleVerdict;
      if (source < 0) continue;
      if (verdict === SampleVerdict.conflict && slots[batch.refs[source] as number]?.series !== undefined)
        continue;
      verdicts[source] = verdict;
      total.duplicates--;
      countVerdict(total, verdict);
      if (verdict <= SampleVerdict.duplicate) continue;
      total.verdicts = verdicts;
      if (outcome.firstError !== undefined) total.firstError ??= outcome.firstError;
    }
  }
  return total;
}
