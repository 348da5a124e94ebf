/** The choice between redundant senders for all series of one shard, during one ownership of it. */
import {
  isStaleNaN,
  type LabelSets,
  type Labels,
  Matcher,
  MatchType,
  senderLabel,
  type WriteBatch,
} from '../../../lib/model/index.ts';
import {
  type AppendOutcome,
  countVerdict,
  emptyOutcome,
  SampleVerdict,
  type ShardStore,
} from '../../tsdb/index.ts';
import { ChosenBatch, type StoredSeries } from './chosen_batch.ts';
import { newSample, type Sample, SenderChoice, type Store, type TargetChoice } from './sender_choice.ts';
import type { SenderUse } from './sender_uses.ts';

/** How far before a series' first received sample a new owner looks for stored ones. */
const resumeMs = 10 * 60_000;
/** A series that no sender has sent for this long is forgotten; it resumes from the store. */
const idleMs = 10 * 60_000;
/** The store refuses such samples, so they must not move the choice. */
const futureMsMax = 10 * 60_000;
/** The labels by which the UI tells sites apart, beside the tenant label. */
const siteLabels = ['cluster', 'site', 'prometheus'];
const senderLabels = new Set([senderLabel]);

/** Appends to the shard. With `fill` the samples are older than their series' newest; with `repeat` some may be stored. */
export type Append = (batch: WriteBatch, kind: Parameters<Store>[0]) => Promise<AppendOutcome>;

interface Target extends TargetChoice {
  readonly site: Readonly<Record<string, string>>;
}

interface Series extends StoredSeries {
  readonly choice: SenderChoice;
  usedMs: number;
  isForgotten: boolean;
  /** After `resume`, for one batch: the stored timestamps, which a retry must be allowed to repeat. */
  storedTimes: ReadonlySet<number> | undefined;
}

/** A series of a received batch. One without the sender label has no `series`, and is stored as it is. */
interface Slot {
  readonly sender: string;
  readonly series: Series | undefined;
  readonly stored: StoredSeries;
}

/** By the series' place in the received batch. */
type Slots = (Slot | undefined)[];

export class ShardSenders {
  readonly #store: Pick<ShardStore, 'select'>;
  readonly #siteLabels: ReadonlySet<string>;
  readonly #series = new Map<string, Series>();
  readonly #targets = new Map<string, Target>();
  /** Senders repeat their list of series. */
  readonly #slots = new WeakMap<LabelSets, Slots>();
  #lastTargets:
    | { readonly prefix: string; readonly find: (senders: readonly string[]) => Target }
    | undefined;
  /** Batches are judged in order, although some must wait for the store. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(store: Pick<ShardStore, 'select'>, tenantLabel: string | undefined) {
    this.#store = store;
    this.#siteLabels = new Set(tenantLabel === undefined ? siteLabels : [tenantLabel, ...siteLabels]);
  }

  get size(): number {
    return this.#series.size;
  }

  /** Samples that are not chosen count as duplicates. Rejects as `append` does. */
  async append(batch: WriteBatch, nowMs: number, append: Append): Promise<AppendOutcome> {
    const started = this.#turn.then(async () => {
      const slots = await this.#slotsOf(batch, nowMs);
      return { slots, done: this.#choose(batch, slots, nowMs, append) };
    });
    this.#turn = started.catch(() => undefined);
    const { slots, done } = await started;
    // The choice has moved past samples that were not stored, so the next batch starts again from the store.
    const forget = (ref: number): void => {
      const series = slots[ref]?.series;
      if (series !== undefined) series.isForgotten = true;
    };
    const outcome = await done.catch((error: unknown) => {
      for (const ref of batch.refs) forget(ref);
      throw error;
    });
    if (outcome.limited > 0) {
      for (const [at, ref] of batch.refs.entries())
        if (outcome.verdicts?.[at] === SampleVerdict.limited) forget(ref);
    }
    return outcome;
  }

  sweep(nowMs: number): void {
    const targets = new Set<TargetChoice | undefined>();
    for (const [key, series] of this.#series) {
      series.isForgotten ||= nowMs - series.usedMs > idleMs;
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

  async #slotsOf(batch: WriteBatch, nowMs: number): Promise<Slots> {
    const slots = this.#slots.get(batch.series) ?? [];
    this.#slots.set(batch.series, slots);
    const { refs, timestamps, exemplars = [] } = batch;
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
      if (series?.isForgotten !== false) series = await this.#resume(labels, timestamps[at] ?? nowMs, nowMs);
      slots[ref] = { sender, series, stored: series };
    }
    return slots;
  }

  async #resume(labels: Labels, firstMs: number, nowMs: number): Promise<Series> {
    const matchers = [...labels].map(([name, value]) => Matcher.create(MatchType.Equal, name, value));
    const found = await this.#store.select(
      matchers,
      Math.min(firstMs, nowMs) - resumeMs,
      Number.MAX_SAFE_INTEGER,
    );
    const columns = found.find((one) => one.labels.equals(labels));
    const stored = Array.from(columns?.timestamps ?? [], (_, at) =>
      readSample(columns as WriteColumns, at, newSample()),
    );
    const site = labels.keeping(this.#siteLabels);
    const prefix = JSON.stringify([labels.get('job'), labels.get('instance'), site.key()]);
    // Adjacent series usually come from one target, and share the function.
    if (this.#lastTargets?.prefix !== prefix)
      this.#lastTargets = { prefix, find: this.#targetsAt(prefix, site) };
    const choice = new SenderChoice(labels.metricName === 'up', this.#lastTargets.find);
    choice.resume(stored);
    const storedTimes = stored.length === 0 ? undefined : new Set(stored.map(({ timeMs }) => timeMs));
    const series = { choice, storeRef: -1, place: 0, usedMs: nowMs, isForgotten: false, storedTimes };
    this.#series.set(labels.key(), series);
    return series;
  }

  /** In a method of its own, so that the function keeps nothing else alive. */
  #targetsAt(prefix: string, site: Labels): (senders: readonly string[]) => Target {
    return (senders) => {
      const key = prefix + JSON.stringify(senders);
      const target = this.#targets.get(key) ?? { sender: '', site: site.toRecord() };
      this.#targets.set(key, target);
      return target;
    };
  }

  /** Judges all samples and starts the appends before it first waits. */
  async #choose(batch: WriteBatch, slots: Slots, nowMs: number, append: Append): Promise<AppendOutcome> {
    const [next, fills] = [new ChosenBatch(), new ChosenBatch()];
    const sample = newSample();
    let [at, ref] = [0, 0];
    let slot: Slot;
    let hasRepeats = false;
    const store: Store = (kind, chosen) => {
      hasRepeats ||= kind === 'repeat';
      const isOffered = chosen.timeMs === sample.timeMs;
      (kind === 'fill' ? fills : next).add(slot.stored, ref, chosen, isOffered ? at : -1);
    };
    for (; at < batch.refs.length; at++) {
      ref = batch.refs[at] as number;
      slot = slots[ref] as Slot;
      readSample(batch, at, sample);
      const { series } = slot;
      if (series === undefined || sample.timeMs > nowMs + futureMsMax) store('next', sample);
      else if (series.storedTimes?.has(sample.timeMs)) store('repeat', sample);
      else series.choice.offer(slot.sender, sample, store);
    }
    for (let i = 0; i < batch.refs.length; i++) {
      const series = slots[batch.refs[i] as number]?.series;
      if (series === undefined) continue;
      series.usedMs = nowMs;
      series.storedTimes = undefined;
    }
    for (const exemplar of batch.exemplars ?? []) {
      const { series, sender, stored } = slots[exemplar.ref] as Slot;
      if (series === undefined || series.choice.activeSender === sender) next.addExemplar(stored, exemplar);
    }
    const labelsAt = (origin: number): Labels => (batch.series.at(origin) as Labels).without(senderLabels);
    const chosen = { ...next.finish(labelsAt), ...(batch.metadata && { metadata: batch.metadata }) };
    const isEmpty = chosen.series.length === 0 && chosen.metadata === undefined;
    const [outcome] = await Promise.all([
      isEmpty ? emptyOutcome() : append(chosen, hasRepeats ? 'repeat' : 'next'),
      fills.sources.length === 0 ? undefined : append(fills.finish(labelsAt), 'fill'),
    ]);
    next.noteStoreRefs(chosen);
    return outcomeOf(batch, slots, next.sources, outcome);
  }
}

type WriteColumns = Pick<WriteBatch, 'timestamps' | 'values' | 'histograms' | 'startTimes'>;

function readSample(
  { timestamps, values, histograms, startTimes }: WriteColumns,
  at: number,
  into: Sample,
): Sample {
  into.timeMs = timestamps[at] as number;
  into.value = values[at] as number;
  into.isStale = isStaleNaN(values, at);
  into.histogram = histograms?.[at] ?? null;
  into.startMs = startTimes?.[at] ?? 0;
  return into;
}

/** The outcome by the samples of the received batch. Losing to the other sender's sample is no error. */
function outcomeOf(
  batch: WriteBatch,
  slots: Slots,
  sources: readonly number[],
  stored: AppendOutcome,
): AppendOutcome {
  if (stored.verdicts === undefined) {
    const appended = sources.reduce((count, source) => count + Number(source >= 0), 0);
    return { ...stored, appended, duplicates: batch.refs.length - appended, exemplarsOutOfOrder: 0 };
  }
  const verdicts = new Uint8Array(batch.refs.length).fill(SampleVerdict.duplicate);
  let hasRefusal = false;
  for (const [at, source] of sources.entries()) {
    const verdict = stored.verdicts[at] ?? SampleVerdict.ok;
    const hasLost = verdict === SampleVerdict.conflict || verdict === SampleVerdict.outOfOrder;
    if (source < 0 || (hasLost && slots[batch.refs[source] as number]?.series !== undefined)) continue;
    verdicts[source] = verdict;
    hasRefusal ||= verdict > SampleVerdict.duplicate;
  }
  const { exemplarsRefused, firstError } = stored;
  const outcome = { ...emptyOutcome(), exemplarsRefused };
  for (const verdict of verdicts) countVerdict(outcome, verdict as SampleVerdict);
  return hasRefusal ? { ...outcome, verdicts, ...(firstError !== undefined && { firstError }) } : outcome;
}
