/**
 * Writes the staleness markers that no running writer knows about. A target or rule marks the series that
 * vanish between two of its own runs, and writes nothing when it stops. Each writer is listed in the shard
 * that places it. That shard's owner marks the series that the writer has left behind, either after the
 * successor's first run or once it is clear that there is no successor. See docs/design/ingestion.md.
 */
import { setMaxListeners } from 'node:events';
import { CodedError, delay, errorText } from '../../lib/base/index.ts';
import { type KnownGap, Labels, metricNameLabel, missedBetween } from '../../lib/model/index.ts';
import {
  abandonedSeries,
  expiredSeries,
  type ReadSeries,
  readAll,
  replacedSeries,
  type Successor,
  scrapeTimes,
} from './ended_series.ts';
import { type MarkerDeps, MarkerJobs } from './marker_jobs.ts';
import { changedGroups, type PushWriterChange, pushedWriter, pushHeartbeatName } from './pushed_groups.ts';
import { ConfiguredRules, type GroupOutput, gapSeriesOf } from './rule_writers.ts';
import { decodeWriter, type RuleWriter, type TargetWriter, type Writer } from './writer.ts';

/** The writers that are listed in this worker's shards, as texts by ID. */
export interface WriterLists {
  /** Whether this node owns the shard and this worker hosts it. */
  owns(shard: number): boolean;
  /** The shard of the target that has these labels. */
  shardOfTarget(labels: Labels): number;
  /** The owned shards that have data. */
  shards(): readonly number[];
  get(shard: number, id: string): string | undefined;
  entries(shard: number): Iterable<readonly [id: string, text: string]>;
  remove(shard: number, ids: readonly string[]): Promise<void>;
  set(shard: number, entries: readonly (readonly [id: string, text: string])[]): Promise<void>;
}

export interface WriterSpec extends Pick<Successor, 'exposes' | 'isUp'> {
  readonly id: string;
  /** A split changes it. */
  readonly shard: number;
  readonly describe: () => Writer;
  /** For a target that this node scrapes whichever node owns the shard. It is not listed. */
  readonly isLocal?: boolean;
}

/** Held by a writer for as long as it runs in this worker. */
export interface WriterLease {
  /**
   * All samples of a run are stored. May be called after `close`, for a run that was in progress. If the run is followed
   * by a search for leftovers, returns a promise of the first attempt, which never rejects.
   */
  wrote(timestampMs: number): Promise<unknown> | undefined;
  /** Call when `describe` returns something new. */
  changed(): void;
  close(): void;
}

interface Instance {
  readonly spec: WriterSpec;
  lastMs: number | undefined;
}

interface Running {
  /** Targets with equal labels are one writer, as are a group's rules with the same name. */
  instances: Instance[];
  /** The predecessor, whose description may differ. */
  former: Writer | undefined;
  isListed: boolean;
  /** Runs that are still to be followed by a search for leftovers. */
  searchesLeft: number;
  firstMs: number | undefined;
}

interface Ending {
  readonly isLocal?: boolean;
  readonly hasVanished?: boolean;
  /** The last scrape, if this worker has scraped the target until its removal. An incomplete read then hides no later one. */
  readonly scrapedMs?: number | undefined;
}

/** A target's former owner may still be scraping it during the first run. */
const searchesAfterStart = { target: 2, rule: 1 } as const;
const notStarted = Number.POSITIVE_INFINITY;
/** Another writer that continues the series has its first run within one interval, and needs time for it. */
const sharedGraceIntervals = 1.5;
/** Prometheus writes a removed target's markers so long after its last scrape. Its alerts must end at the same evaluation. */
const removedTargetIntervals = 2.1;
/** Ended writers are collected for this long and listed in one write, since discovery may remove thousands of targets at once. */
const listPauseMs = 100;
/** Nodes load a changed rule file at different times. */
const renameWaitMs = 90_000;

export class Staleness {
  /** Whether this worker has been given all targets of a job in a shard. */
  hasAllTargets: (job: string, shard: number) => boolean = () => false;
  /** The configuration may lack jobs and rules that still exist, or has not arrived yet. */
  isConfigPartial = true;
  /** Called for a listed target that has disappeared while it was not running in this worker. */
  onVanished: (writer: TargetWriter) => void = () => undefined;
  /** Called with the steps that a rule missed in the outage during which it was removed. */
  onGap: (gap: KnownGap) => void = () => undefined;
  readonly #lists: WriterLists;
  readonly #deps: MarkerDeps;
  readonly #jobs: MarkerJobs;
  readonly #running = new Map<string, Running>();
  readonly #ending = new Map<string, AbortController>();
  /** By shard: the ended writers that wait for `listPauseMs`. */
  readonly #unlisted = new Map<number, Writer[]>();
  readonly #stop = new AbortController();
  #rules: ConfiguredRules | undefined;
  /** On the monotonic clock. */
  #configuredSinceMs: number | undefined;

  constructor(lists: WriterLists, deps: MarkerDeps) {
    this.#lists = lists;
    this.#deps = deps;
    setMaxListeners(0, this.#stop.signal);
    this.#jobs = new MarkerJobs(deps, (...args) => this.#rules?.isResult(...args) === true);
  }

  stop(): void {
    this.#stop.abort();
    for (const ending of this.#ending.values()) ending.abort();
  }

  /** All configured groups, wherever they run. */
  setRules(groups: readonly GroupOutput[]): void {
    this.#rules = new ConfiguredRules(groups, this.#rules);
    this.#configuredSinceMs ??= this.#deps.clock.monotonicMs();
    this.review();
  }

  open(spec: WriterSpec): WriterLease {
    const { id } = spec;
    this.#ending.get(id)?.abort();
    this.#ending.delete(id);
    const instance: Instance = { spec, lastMs: undefined };
    const running = this.#running.get(id) ?? {
      instances: [],
      former: undefined,
      isListed: false,
      searchesLeft: notStarted,
      firstMs: undefined,
    };
    running.instances = [...running.instances, instance];
    this.#running.set(id, running);
    return {
      wrote: (timestampMs) => {
        if (running.instances.includes(instance)) return this.#wrote(running, instance, timestampMs);
        this.#wroteAfterClose(spec);
        return undefined;
      },
      changed: () => {
        running.isListed = false;
      },
      close: () => this.#close(running, instance),
    };
  }

  listedTarget(shard: number, id: string): TargetWriter | undefined {
    const writer = decodeWriter(this.#lists.get(shard, id));
    return writer?.kind === 'target' ? writer : undefined;
  }

  /** Ends the listed writers that are not configured any more. Call when that may have changed. */
  review(): void {
    for (const shard of this.#lists.shards()) this.#review(shard);
  }

  #review(shard: number): void {
    const foreign: string[] = [];
    for (const [id, text] of this.#lists.entries(shard)) {
      if (this.#running.has(id) || this.#ending.has(id)) continue;
      const writer = decodeWriter(text);
      if (writer?.id !== id) continue;
      if (!this.#belongsTo(writer, shard)) {
        foreign.push(id);
        continue;
      }
      const isKnown = writer.kind === 'rule' ? !this.isConfigPartial : this.hasAllTargets(writer.job, shard);
      if (!isKnown) continue;
      if (writer.kind === 'target') this.onVanished(writer);
      this.#end(writer, shard, { hasVanished: true });
    }
    if (foreign.length > 0) this.#lists.remove(shard, foreign).catch(() => undefined);
  }

  /** Both halves of a split shard inherit its list, but only one can tell whether a target has ended. */
  #belongsTo(writer: Writer, shard: number): boolean {
    return (
      writer.kind === 'rule' || this.#lists.shardOfTarget(Labels.fromSortedFlat(writer.heartbeat)) === shard
    );
  }

  /** Call when samples that another node wrote to this owned shard have arrived, as after a network partition. */
  received(shard: number): void {
    if (this.#lists.owns(shard)) this.#review(shard);
    for (const running of this.#running.values()) {
      if (running.instances.some(({ spec }) => spec.shard === shard)) expectLeftovers(running);
    }
  }

  /** Call when this node has begun to store the pushed groups. Never rejects. */
  markPushed(change: PushWriterChange): Promise<void> {
    const { signal } = this.#stop;
    const heartbeat = Labels.fromRecord({ [metricNameLabel]: pushHeartbeatName });
    return this.#jobs.run(
      pushedWriter(heartbeat, change.intervalMs),
      async (search) => {
        for (const group of changedGroups(await readAll(heartbeat, search), change))
          this.#markReplaced(group, change).catch(() => undefined);
        return undefined;
      },
      signal,
    );
  }

  #close(running: Running, instance: Instance): void {
    if (!running.instances.includes(instance)) return;
    running.instances = running.instances.filter((other) => other !== instance);
    if (running.instances.length > 0) {
      if (instance.lastMs !== undefined) running.former = instance.spec.describe();
      expectLeftovers(running);
      return;
    }
    const { id, shard, describe, isLocal = false } = instance.spec;
    this.#running.delete(id);
    if (!isLocal && !this.#lists.owns(shard)) return;
    // A writer that has not run yet does not know its series.
    const listed = instance.lastMs === undefined ? decodeWriter(this.#lists.get(shard, id)) : undefined;
    if (listed?.kind === 'target') this.onVanished(listed);
    const writer = listed ?? describe();
    // No node has scraped it. Discovery may withdraw thousands of such targets at once.
    if (writer.kind === 'target' && !isLocal && listed === undefined && running.firstMs === undefined) return;
    const scrapedMs = writer.kind === 'target' && !writer.isShared ? instance.lastMs : undefined;
    const removed = this.#asRemoved(writer);
    if (!isLocal && removed !== writer) this.#listEndedSoon(removed, shard);
    this.#end(removed, shard, { isLocal, hasVanished: listed !== undefined, scrapedMs });
  }

  /** A shared target's wait restarts at a new owner, since a failover may also delay the writer that continues its series. */
  #asRemoved(writer: Writer): Writer {
    if (writer.kind === 'rule' || writer.isShared) return writer;
    return { ...writer, removedMs: Math.floor(this.#deps.clock.nowMs()) };
  }

  /** For the shard's next owner. A failure is not retried, since this owner is about to write the markers itself. */
  #listEnded(writers: readonly Writer[], shard: number): void {
    const entries = writers.map((writer) => [writer.id, JSON.stringify(writer)] as const);
    if (entries.length > 0) this.#lists.set(shard, entries).catch(() => undefined);
  }

  /** Only for a writer that is listed already, because a stop or a move during the pause loses the write. */
  #listEndedSoon(writer: Writer, shard: number): void {
    const isFirst = !this.#unlisted.has(shard);
    const writers = this.#unlisted.getOrInsertComputed(shard, () => []);
    writers.push(writer);
    if (!isFirst) return;
    this.#deps.clock.after(listPauseMs, () => {
      this.#unlisted.delete(shard);
      // The others are running again, or have their markers.
      const ended = writers.filter(({ id }) => this.#ending.has(id));
      this.#listEnded(ended, shard);
    });
  }

  #wrote(running: Running, instance: Instance, timestampMs: number): Promise<unknown> | undefined {
    instance.lastMs = timestampMs;
    running.firstMs ??= timestampMs;
    if (running.isListed && running.searchesLeft === 0) return undefined;
    const writer = instance.spec.describe();
    if (!running.isListed) this.#list(running, instance.spec, writer);
    const rescheduled = writer.kind === 'rule' ? this.#rules?.onFormerSchedule(writer) : undefined;
    const { former = rescheduled ?? writer } = running;
    const writers = searchText(former) === searchText(writer) ? [writer] : [writer, former];
    const untilMs = completedMs(running);
    if (running.searchesLeft === 0 || untilMs === undefined) return undefined;
    // A rule that fills in missed steps may start before its predecessor's last step, so the current step counts instead.
    const isPast =
      writer.kind === 'rule' && untilMs + writer.queryOffsetMs + writer.intervalMs < this.#deps.clock.nowMs();
    if (isPast && running.searchesLeft !== notStarted) return undefined;
    running.searchesLeft = Math.min(running.searchesLeft, searchesAfterStart[writer.kind]) - (isPast ? 0 : 1);
    if (running.searchesLeft === 0) running.former = undefined;
    const { exposes, isUp } = instance.spec;
    const isAlone = exposes !== undefined && running.instances.length === 1;
    const successor = { completedMs: untilMs, firstMs: running.firstMs, ...(isAlone && { exposes, isUp }) };
    return Promise.allSettled(writers.map((one) => this.#markReplaced(one, successor)));
  }

  /** Rejects only when stopped. */
  async #markReplaced(writer: Writer, successor: Successor): Promise<void> {
    const { signal } = this.#stop;
    // Another target may match the selector and have the same timestamps. Its samples must arrive first.
    if (writer.kind === 'target' && writer.isShared)
      await delay(this.#deps.clock, writer.intervalMs / 2, signal);
    await this.#jobs.start(writer, (search) => replacedSeries(search, successor), signal);
  }

  #list(running: Running, { id, shard, isLocal }: WriterSpec, writer: Writer): void {
    running.isListed = true;
    const [listed, text] = [this.#lists.get(shard, id), JSON.stringify(writer)];
    if (isLocal === true || listed === text) return;
    if (listed !== undefined && running.searchesLeft > 0) running.former ??= decodeWriter(listed);
    this.#lists.set(shard, [[id, text]]).catch((error: unknown) => {
      running.isListed = false;
      this.#deps.log.debug({ shard, err: errorText(error) }, 'Failed to list a writer; retrying');
    });
  }

  /** The successor may have searched before these samples arrived. */
  #wroteAfterClose({ id, shard, describe, isLocal }: WriterSpec): void {
    const running = this.#running.get(id);
    const writer = describe();
    if (running !== undefined) expectLeftovers(running);
    else if (this.#lists.owns(shard)) {
      // This may have been its first run here. The shard's next owner ends only the writers that are listed.
      if (isLocal !== true && this.#lists.get(shard, id) === undefined)
        this.#listEnded([this.#asRemoved(writer)], shard);
      this.#end(writer, shard, {});
    } else if (writer.kind === 'target') this.#searchBehindSuccessor(writer).catch(() => undefined);
  }

  /** Rejects only when stopped. */
  async #searchBehindSuccessor(writer: TargetWriter): Promise<void> {
    const { signal } = this.#stop;
    await delay(this.#deps.clock, 2 * writer.intervalMs, signal);
    await this.#jobs.run(
      writer,
      async (search) => {
        const times = await scrapeTimes(writer, search);
        const completedMs = times.findLast((timeMs) => timeMs <= search.nowMs - writer.intervalMs) ?? 0;
        return replacedSeries(search, { completedMs, firstMs: completedMs });
      },
      signal,
    );
  }

  #end(writer: Writer, shard: number, { isLocal = false, hasVanished = false, scrapedMs }: Ending): void {
    const { id } = writer;
    const isEnded = (): boolean =>
      (isLocal || (this.#lists.owns(shard) && this.#belongsTo(writer, shard))) &&
      !(writer.kind === 'rule' && this.#rules?.has(writer) !== false);
    if (this.#stop.signal.aborted || this.#ending.has(id) || !isEnded()) return;
    const ending = new AbortController();
    this.#ending.set(id, ending);
    const end = async (): Promise<void> => {
      const { clock, lookbackMs } = this.#deps;
      const endMs = Math.floor(clock.nowMs());
      const mayFollowOutage =
        hasVanished && clock.monotonicMs() < (this.#configuredSinceMs ?? 0) + lookbackMs;
      await this.#markAbandoned(writer, isEnded, scrapedMs, ending.signal);
      if (writer.kind === 'rule' && mayFollowOutage)
        await this.#markExpired(writer, endMs - writer.queryOffsetMs, isEnded, ending.signal);
      if (!ending.signal.aborted && !isLocal && isEnded()) await this.#lists.remove(shard, [id]);
    };
    // After a failure the writer is still listed, and the next review finds it.
    end()
      .catch(() => undefined)
      .finally(() => this.#ending.get(id) === ending && this.#ending.delete(id));
  }

  #markExpired(
    writer: RuleWriter,
    endMs: number,
    isEnded: () => boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const read: ReadSeries = async (request) => {
      const { series, isIncomplete } = await this.#deps.read(request, signal);
      if (isIncomplete) throw new CodedError('unavailable', "the rule's results cannot be read in full");
      return series;
    };
    return this.#jobs.run(
      writer,
      async (search) => {
        if (!isEnded() || this.#rules?.successorIntervalMs(writer) !== undefined) return undefined;
        const { markers, lastMs = endMs } = await expiredSeries(writer, { ...search, read }, endMs);
        const range = missedBetween(lastMs, endMs, { intervalMs: writer.intervalMs, startedMs: endMs });
        if (range !== undefined) this.onGap({ cause: 'rule_steps', ...range, series: gapSeriesOf(writer) });
        return markers;
      },
      signal,
    );
  }

  /** Rejects when aborted. */
  async #markAbandoned(
    writer: Writer,
    isEnded: () => boolean,
    scrapedMs: number | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#deps;
    const { intervalMs } = writer;
    const startMs = clock.monotonicMs();
    const untilDueMs = (lastMs = 0): number =>
      Math.floor(lastMs + intervalMs * removedTargetIntervals - clock.nowMs());
    let waitMs: number | undefined = graceLeftMs(writer, clock.nowMs());
    // The clock may have been set back since the scrape.
    if (scrapedMs !== undefined)
      waitMs = Math.max(waitMs, Math.min(untilDueMs(scrapedMs), removedTargetIntervals * intervalMs));
    while (waitMs !== undefined) {
      await delay(clock, waitMs, signal);
      waitMs = undefined;
      const waitedMs = clock.monotonicMs() - startMs;
      await this.#jobs.run(
        writer,
        async (search) => {
          if (!isEnded()) return undefined;
          const times = writer.kind === 'target' ? await scrapeTimes(writer, search) : undefined;
          const earlyMs = untilDueMs(times?.at(-1));
          // The bound is for a former owner whose clock was ahead.
          if (earlyMs > 0 && waitedMs < 3 * intervalMs) {
            waitMs = Math.min(earlyMs, intervalMs);
            return 'later';
          }
          const { markers, isContinued } = await abandonedSeries(search, times);
          const successorMs = writer.kind === 'rule' ? this.#rules?.successorIntervalMs(writer) : undefined;
          const isExpected = successorMs !== undefined && waitedMs < renameWaitMs + successorMs;
          if (isExpected && !isContinued && markers.refs.length > 0) waitMs = intervalMs;
          return waitMs === undefined ? { ...markers, isProven: scrapedMs !== undefined } : 'later';
        },
        signal,
      );
    }
  }
}

/**
 * The time left for an ended writer's last run to be stored, or for a successor to start. It counts from a target's removal,
 * whichever owner saw that. A target that is merely absent gets all of it, because its discovery may lag after an outage.
 */
function graceLeftMs(writer: Writer, nowMs: number): number {
  const { intervalMs } = writer;
  if (writer.kind === 'rule' || writer.isShared) return intervalMs * sharedGraceIntervals;
  const passedMs = Math.max(0, Math.floor(nowMs - (writer.removedMs ?? nowMs)));
  return Math.max(0, intervalMs - passedMs);
}

/** The newest run that all instances have completed or passed. */
function completedMs({ instances }: Running): number | undefined {
  const oldestMs = Math.min(...instances.map(({ lastMs }) => lastMs ?? Number.NEGATIVE_INFINITY));
  return Number.isFinite(oldestMs) ? oldestMs : undefined;
}

function expectLeftovers(running: Running): void {
  running.searchesLeft = notStarted;
  running.firstMs = Number.POSITIVE_INFINITY;
  running.isListed = false;
}

/** Equal for writers whose series are found in the same way. */
const searchText = (writer: Writer): string =>
  JSON.stringify(
    writer.kind === 'target'
      ? { ...writer, job: '', intervalMs: 0, fetcher: undefined, removedMs: undefined }
      : writer,
  );
