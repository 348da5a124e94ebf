/**
 * One target of a shard that this node owns. It scrapes at the target's fixed offset in the interval and gives each
 * batch to the router. It writes no staleness markers when it stops (see src/collect/staleness). Mailbox: the default bound,
 * since few messages ever wait. After a failure the next scrape comes at its usual time.
 */

import {
  type JobAdmission,
  NoRoomError,
  nextScrapeMs,
  type RefusedSamples,
  ScrapeError,
  type ScrapeLoop,
  type ScrapeResult,
  type ScrapeTicket,
  scrapeTimestampMs,
} from '../../collect/scrape/index.ts';
import { assert, errorText, OverloadError } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import type { ActorContext, ActorProps, Behavior } from '../../lib/runtime/index.ts';
import { type IngestOutcome, shortSamplesMax } from '../../storage/ingest/index.ts';
import { SampleVerdict } from '../../storage/tsdb/index.ts';

export type TargetMessage =
  | { readonly type: 'scrape'; readonly scheduledMs: number }
  | { readonly type: 'admitted' }
  /** Passes through the job's run queue, whose delay admission follows. */
  | { readonly type: 'sent' }
  | { readonly type: 'scraped'; readonly result: ScrapeResult }
  | { readonly type: 'failed'; readonly error: unknown }
  /** The target has moved, changed or gone: the scrape in flight is its last. */
  | { readonly type: 'retire' }
  /** The former owner has missed the last scheduled scrape. */
  | { readonly type: 'catchUp' };

/** The last scrape, for the targets page; written by the actor, read by the scrape manager of the same thread. */
export interface TargetStatus {
  health: 'unknown' | 'up' | 'down';
  lastError: string;
  lastScrapeMs: number;
  lastDurationMs: number;
  /** The last scrape was skipped, or its new series were refused. `lastError` says why. */
  isShed?: boolean;
  /** Set while samples are missing through no fault of the target. A series with a sample from `completeMs` on is complete. */
  missing?: { readonly sinceMs: number; readonly completeMs: number } | undefined;
  /** A request to the target is in flight. */
  isScraping?: boolean;
}

export interface TargetDeps {
  readonly intervalMs: number;
  /** First called for the first scrape. */
  readonly loop: () => ScrapeLoop;
  readonly admission: JobAdmission;
  readonly offsetMs: number;
  /**
   * When the target moved to this node. A busy worker starts the actor later, and must not skip a scrape
   * that was due in between.
   */
  readonly sinceMs?: number;
  /** The target came with its shard, so the former owner may make the first scrape too. */
  readonly hasFormerOwner?: boolean;
  readonly status: TargetStatus;
  /** Non-empty: every scrape fails for this reason without being tried. */
  readonly refusal: string;
  /** Lowers how late a scrape may be and still get its scheduled timestamp. */
  readonly timestampToleranceMs?: () => number;
  readonly drain?: { readonly isDraining: boolean };
  /** The node is demoted, so another one scrapes the target, even if no shard table gets here to say so. */
  readonly isDemoted?: (() => boolean) | undefined;
  readonly ingest: (batch: WriteBatch) => Promise<IngestOutcome>;
  /** Called when all samples of a scrape have reached their shards. */
  readonly onStored: (timestampMs: number) => void;
}

/** The state that survives a restart of the actor. */
interface TargetLife {
  isRetired: boolean;
  /** Cleared at the first start. */
  sinceMs: number | undefined;
}

/**
 * Scraping pauses while more than this many samples and scrapes wait to be stored. Creating or spreading the series of a large target
 * can take several intervals, after which the scrapes that have waited are stored quickly.
 */
const unstoredSamplesMax = 1 << 18;
const unstoredScrapesMax = 3;

/** What a scrape holds until it is stored. New series are copied on their way, but a large batch goes in pieces. */
const [batchBytes, sampleBytes] = [8_192, 24];
const copiedBytesMax = 32 * 2 ** 20;

/** `rate()` needs two scrapes after a skipped one, and a recording rule another interval to pass its result on. */
const recoveryIntervals = 2.5;

const retiredWaitMs = 3_000;

const sent = (): TargetMessage => ({ type: 'sent' });

const refusals: ReadonlySet<number | undefined> = new Set([
  ...[SampleVerdict.outOfOrder, SampleVerdict.conflict, SampleVerdict.limited],
  ...[SampleVerdict.tooOld, SampleVerdict.tooFarInFuture],
]);

/** These refusals lose nothing in a scrape that the former owner has made too. */
const storedByFormerOwner = { outOfOrder: 0, duplicates: 0, exemplarsOutOfOrder: 0 };

class TargetBehavior implements Behavior<TargetMessage> {
  readonly #deps: TargetDeps;
  readonly #life: TargetLife;
  #unstoredSamples = 0;
  #unstoredScrapes = 0;
  /** Resolves when the last scrape has been stored, or has failed to be. */
  #stored: Promise<void> = Promise.resolve();
  /** Why a limit refused series of the last stored scrape. Shown until the next one is stored. */
  #limitError = '';
  /** A scheduled scrape waits for the end of the previous one, as in Prometheus. */
  #isDeferred = false;
  #isQueued = false;
  /** The time of the scrape that the former owner may have made too. */
  #sharedMs: number | undefined;
  /** The memory of the admitted scrape, until its batch is passed on. */
  #ticket: ScrapeTicket | undefined;
  #bodyBytes = 0;

  constructor(deps: TargetDeps, life: TargetLife) {
    this.#deps = deps;
    this.#life = life;
    deps.status.isScraping = false;
  }

  started(context: ActorContext<TargetMessage>): void {
    if (this.#life.isRetired) context.stopSelf();
    else this.#schedule(context, 0, this.#life.sinceMs);
    this.#life.sinceMs = undefined;
  }

  stopped(): void {
    this.#ticket?.leave();
  }

  receive(message: TargetMessage, context: ActorContext<TargetMessage>): void {
    switch (message.type) {
      case 'scrape':
        if (this.#deps.drain?.isDraining !== true) this.#schedule(context, message.scheduledMs);
        if (this.#isBehind) this.#noteMissing(message.scheduledMs, -0.5);
        if (this.#isQueued) this.#skip('the node is overloaded', context);
        else if (this.#deps.status.isScraping) this.#isDeferred = true;
        else this.#scrape(context);
        break;
      case 'admitted':
        this.#isQueued = false;
        this.#send(context);
        break;
      case 'sent':
        this.#ticket?.sent();
        break;
      case 'catchUp':
        if (this.#isQueued || this.#deps.status.isScraping || this.#deps.status.lastScrapeMs > 0) break;
        this.#scrape(context);
        break;
      case 'scraped':
        this.#scraped(message.result, context);
        this.#afterScrape(context);
        break;
      case 'retire':
        this.#retire(context);
        break;
      case 'failed':
        this.#failed(message.error, context);
    }
  }

  /**
   * Schedules the scrape after `lastMs`, even if the timer for `lastMs` fired slightly early by the wall
   * clock.
   */
  #schedule(context: ActorContext<TargetMessage>, lastMs: number, sinceMs = Infinity): void {
    const { intervalMs } = this.#deps;
    const nowMs = context.clock.nowMs();
    const isEarly = lastMs > nowMs && lastMs - nowMs < intervalMs;
    const scheduledMs = nextScrapeMs(
      isEarly ? lastMs : Math.min(nowMs, sinceMs),
      intervalMs,
      this.#deps.offsetMs,
    );
    context.startTimer('scrape', Math.max(0, scheduledMs - nowMs), { type: 'scrape', scheduledMs });
  }

  /**
   * The target finishes its scrape, but does not stay in the queue for new series. That would double the work of an
   * overloaded job, and go on after the target is removed.
   */
  #retire(context: ActorContext<TargetMessage>): void {
    const givesUp = this.#life.isRetired && this.#ticket?.isAwaitingCreation() === true;
    this.#life.isRetired = true;
    context.cancelTimer('scrape');
    if (givesUp) this.#deps.admission.refused(this.#bodyBytes);
    if (givesUp || !this.#deps.status.isScraping) context.stopSelf();
    else context.startTimer('retire', retiredWaitMs, { type: 'retire' });
  }

  /** Whether this node holds up an earlier scrape. The wait for a slow target does not count, since that is a measurement. */
  get #isBehind(): boolean {
    return (
      this.#unstoredScrapes > 0 || (this.#deps.status.isScraping === true && this.#deps.loop().hasResponse)
    );
  }

  get #isOver(): boolean {
    const { drain, isDemoted } = this.#deps;
    return drain?.isDraining === true || this.#life.isRetired || isDemoted?.() === true;
  }

  #scrape(context: ActorContext<TargetMessage>): void {
    if (this.#isOver) return;
    if (this.#unstoredSamples > unstoredSamplesMax && this.#unstoredScrapes > unstoredScrapesMax) {
      this.#skip('its earlier scrapes are not stored yet', context);
      return;
    }
    const { signal } = context;
    const admitted = this.#deps.admission.enter(this.#bodyBytes, signal);
    if (admitted instanceof Promise) {
      this.#isQueued = true;
      const keep = (ticket: ScrapeTicket): void => {
        this.#ticket = ticket;
        if (signal.aborted) ticket.leave();
      };
      context.pipe(
        admitted.then(keep),
        () => ({ type: 'admitted' }),
        (error) => ({ type: 'failed', error }),
      );
    } else {
      this.#ticket = admitted;
      this.#send(context);
    }
  }

  /** Stores nothing and leaves the target's health as it is, since the target has not failed. */
  #skip(reason: string, context: ActorContext<TargetMessage>, isForLoad = true): void {
    const { status, admission } = this.#deps;
    status.isShed = isForLoad;
    status.lastError = `scrape skipped: ${reason}`;
    this.#noteMissing(context.clock.nowMs(), recoveryIntervals);
    if (isForLoad) admission.refused(this.#bodyBytes);
  }

  /** Until a series has a sample from so many intervals after `timeMs`, its alerts do not resolve. */
  #noteMissing(timeMs: number, intervals: number): void {
    const { status, intervalMs } = this.#deps;
    const { sinceMs = timeMs, completeMs = 0 } = status.missing ?? {};
    status.missing = { sinceMs, completeMs: Math.max(completeMs, timeMs + intervals * intervalMs) };
  }

  #failed(error: unknown, context: ActorContext<TargetMessage>): void {
    this.#ticket?.leave();
    if (!(error instanceof OverloadError || error instanceof ScrapeError)) throw error;
    this.#isQueued = false;
    this.#deps.status.isScraping = false;
    // The target has had its request, so it is the next scrape that waits for this much memory.
    if (error instanceof NoRoomError) this.#bodyBytes = Math.max(this.#bodyBytes, error.bodyBytes);
    if (error instanceof ScrapeError) this.#skip(error.message, context, error.code !== 'route_lost');
    else this.#skip('the node is overloaded', context);
    this.#afterScrape(context);
  }

  #send(context: ActorContext<TargetMessage>): void {
    const { loop, intervalMs, offsetMs, refusal, status, timestampToleranceMs } = this.#deps;
    const timestampMs = scrapeTimestampMs(
      context.clock.nowMs(),
      intervalMs,
      offsetMs,
      timestampToleranceMs?.(),
    );
    // A scrape that was a whole interval late has taken the place of this one.
    if (this.#isOver || timestampMs === status.lastScrapeMs) {
      this.#ticket?.leave();
      return;
    }
    if (refusal !== '') {
      this.#scraped(loop().fail(timestampMs, refusal), context);
      return;
    }
    assert(!this.#deps.status.isScraping, 'scrape invariant violated: a target has one scrape at a time');
    this.#deps.status.isScraping = true;
    context.pipe(Promise.resolve(), sent, sent);
    context.pipe(
      loop().scrape(timestampMs, context.signal, this.#ticket),
      (result) => ({ type: 'scraped', result }),
      (error) => ({ type: 'failed', error }),
    );
  }

  #afterScrape(context: ActorContext<TargetMessage>): void {
    const isDeferred = this.#isDeferred;
    this.#isDeferred = false;
    if (this.#life.isRetired) context.stopSelf();
    else if (isDeferred) this.#scrape(context);
  }

  #scraped(result: ScrapeResult, context: ActorContext<TargetMessage>): void {
    this.#deps.status.isScraping = false;
    const { status, hasFormerOwner } = this.#deps;
    if (hasFormerOwner && status.lastScrapeMs === 0) this.#sharedMs = result.timestampMs;
    status.health = result.health;
    status.isShed = result.health === 'up' && Boolean(result.growth?.refused);
    status.lastError = result.lastError || this.#limitError;
    status.lastScrapeMs = result.timestampMs;
    status.lastDurationMs = result.durationMs;
    this.#bodyBytes = Math.max(0, result.bodyBytes);
    // After a move, the refused series may be those that the former owner stored.
    if (status.isShed) this.#noteMissing(result.timestampMs, -1.5);
    this.#store(result, context);
  }

  #store(result: ScrapeResult, context: ActorContext<TargetMessage>): void {
    const { loop, ingest, onStored, status } = this.#deps;
    const { batch } = result;
    const target = loop().target.url;
    const ticket = this.#ticket;
    this.#ticket = undefined;
    ticket?.sent();
    ticket?.resize(
      batchBytes + batch.refs.length * sampleBytes + Math.min(result.growth?.bytes ?? 0, copiedBytesMax),
    );
    const count = (sign: 1 | -1): void => {
      if (sign < 0) ticket?.leave();
      this.#unstoredSamples += sign * batch.refs.length;
      this.#unstoredScrapes += sign;
    };
    // A large batch is stored in pieces, so the next batch must wait to keep the samples in order.
    const mustWait = this.#unstoredSamples > shortSamplesMax;
    const store = (): Promise<IngestOutcome> => ingestScrape(result, ingest);
    count(1);
    this.#stored = (mustWait ? this.#stored.then(store) : store()).then(
      (outcome) => {
        count(-1);
        if (outcome.isHeld !== true) loop().release(batch);
        if (outcome.unavailable > 0) {
          const { unavailable: samples, unavailableReason: reason } = outcome;
          context.log.warn({ target, samples, reason }, 'Failed to store some scraped samples');
        } else {
          if (!status.isShed && result.timestampMs >= (status.missing?.completeMs ?? 0))
            status.missing = undefined;
          onStored(result.timestampMs);
        }
        // Its successor may have made the same scrape.
        if (!this.#life.isRetired) this.#noteRefused(result, outcome, context);
      },
      (error: unknown) => {
        count(-1);
        context.log.error({ target, err: errorText(error) }, 'Failed to store a scrape');
      },
    );
  }

  /** Logs one line per kind of refusal and scrape, as Prometheus does. */
  #noteRefused(result: ScrapeResult, outcome: IngestOutcome, context: ActorContext<TargetMessage>): void {
    const { loop, status } = this.#deps;
    this.#limitError =
      outcome.limited > 0
        ? `${outcome.firstError} (${outcome.limited} samples were refused)`
        : uncachedText(result);
    if (result.growth?.refused) this.#deps.admission.refused(result.bodyBytes);
    if (status.health === 'up') status.lastError = this.#limitError;
    const all = refusedSamples(result, outcome);
    const refused = result.timestampMs === this.#sharedMs ? { ...all, ...storedByFormerOwner } : all;
    loop().noteRefused(refused);
    const target = loop().target.url;
    const warn = (samples: number, text: string): void => {
      if (samples > 0) context.log.warn({ target, samples }, text);
    };
    if (outcome.limited > 0)
      context.log.warn(
        { target, samples: outcome.limited, reason: outcome.firstError },
        'Samples were refused by a limit',
      );
    warn(refused.outOfOrder, 'Error on ingesting out-of-order samples');
    warn(
      refused.duplicates + result.counts.duplicates,
      'Error on ingesting samples with different value but same timestamp',
    );
    warn(
      refused.outOfBounds + result.counts.outOfBounds,
      'Error on ingesting samples that are too old or are too far into the future',
    );
  }
}

function uncachedText({ growth }: ScrapeResult): string {
  if (!growth?.refused) return '';
  return `new series refused because the node is close to its memory limit: ${growth.refused} series, the first of metric ${JSON.stringify(growth.metric)}. Drop the metric or shorten its labels, or add memory or nodes`;
}

/** Resolves with the outcome of the scrape's own batch. */
function ingestScrape(
  { batch, reportAdded }: ScrapeResult,
  ingest: TargetDeps['ingest'],
): Promise<IngestOutcome> {
  if (reportAdded === undefined) return ingest(batch);
  return ingest(batch).then(async (outcome) => {
    const isRefused = (at: number): boolean => refusals.has(outcome.verdicts?.[at]);
    const { unavailable, unavailableReason } = await ingest(reportAdded(isRefused));
    if (unavailableReason === undefined) return outcome;
    return { unavailableReason, ...outcome, unavailable: outcome.unavailable + unavailable };
  });
}

/** Counts the refused samples that the target exposed. Refused markers, report series and added zeros are ignored. */
export function refusedSamples(
  { exposedSamples, zeros }: Pick<ScrapeResult, 'exposedSamples' | 'zeros'>,
  { verdicts, exemplarsOutOfOrder }: Pick<IngestOutcome, 'verdicts' | 'exemplarsOutOfOrder'>,
): RefusedSamples {
  const refused = { outOfOrder: 0, duplicates: 0, outOfBounds: 0, exemplarsOutOfOrder };
  if (verdicts === undefined) return refused;
  for (let i = 0; i < exposedSamples; i++) {
    const verdict = verdicts[i];
    if (verdict === SampleVerdict.ok || zeros.includes(i)) continue;
    if (verdict === SampleVerdict.outOfOrder) refused.outOfOrder++;
    else if (verdict === SampleVerdict.conflict) refused.duplicates++;
    else if (verdict === SampleVerdict.tooOld || verdict === SampleVerdict.tooFarInFuture) {
      refused.outOfBounds++;
    }
  }
  return refused;
}

export function targetProps(deps: TargetDeps): ActorProps<TargetMessage> {
  const life: TargetLife = { isRetired: false, sinceMs: deps.sinceMs };
  return {
    kind: 'target',
    group: deps.admission.job,
    create: () => new TargetBehavior(deps, life),
    supervision: { restartsMax: 1_000 },
  };
}
