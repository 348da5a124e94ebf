/**
 * Decides when a worker looks for damage: daily in the background, on request, after a failed read, and when a
 * replica's raised retention limit has room for samples that it has expired. Confirmed damage
 * is repaired by restarting the worker, because all repairs happen while a store opens.
 */
import { CodedError, errorText, Gauge, type Registry } from '../../../lib/base/index.ts';
import type { GuardedStore } from '../../shards/index.ts';
import type { CheckScope } from '../../tsdb/index.ts';
import { Scrub, type ScrubDeps, type ScrubKind } from './scrub.ts';

const firstScrubAfterMs = 30 * 60_000;
const scrubIntervalMs = 24 * 3_600_000;
/** Limits the reads and restarts that a disk which keeps failing can cause. */
const suspicionIntervalMs = 30_000;
/** Between scrubs for a refill, while they have to skip shards. */
const refillRetryMs = 60_000;
const refillAttemptsMax = 10;

export interface ScrubStatus {
  readonly state: 'idle' | 'running' | 'done' | 'failed';
  readonly progress: number;
  readonly comparedShards: number;
  readonly bucketBlocks: number;
  readonly skippedShards: number;
  readonly findings: readonly string[];
}

export interface ScrubberDeps extends Omit<ScrubDeps, 'checkStore'> {
  readonly registry: Registry;
  readonly signal: AbortSignal;
  readonly onRepairNeeded?: () => void;
}

/** The last scrub for a refill. */
interface Refill {
  readonly key: string;
  readonly scrub: Scrub;
  readonly owned: ReadonlySet<number>;
  readonly attempts: number;
  readonly atMs: number;
}

export class Scrubber {
  readonly #deps: ScrubberDeps;
  readonly #completed: Gauge;
  #scrub: Scrub | undefined;
  #cancel: AbortController | undefined;
  #state: ScrubStatus['state'] = 'idle';
  #nextScrubMs: number;
  #nextSuspicionMs = 0;
  #refill: Refill | undefined;

  constructor(deps: ScrubberDeps) {
    this.#deps = deps;
    this.#nextScrubMs = deps.clock.monotonicMs() + firstScrubAfterMs;
    this.#completed = new Gauge({
      name: 'torchring_scrub_last_completed_timestamp_seconds',
      help: 'When the last scrub of all data on this node ended; 0 before the first one since the start.',
      aggregator: 'min',
      registers: [deps.registry],
    });
    const repaired = deps.hosted.damage.stores
      .map(({ integrity }) => integrity)
      .filter(({ request }) => request);
    if (repaired.length > 0) this.#nextSuspicionMs = deps.clock.monotonicMs() + suspicionIntervalMs;
    if (!repaired.some(({ request }) => request?.resumesVerification)) return;
    const { findings } = this.#start('verify');
    for (const { files, assessed } of repaired)
      findings.push(
        assessed === undefined
          ? `${files.name}: a read returned damaged data, which was gone when the store was opened again; check the disk and the memory`
          : `${files.name}: ${assessed.causes[0]}; the damaged data is quarantined`,
      );
  }

  status(): ScrubStatus {
    const {
      progress = 0,
      comparedShards = 0,
      bucketBlocks = 0,
      skippedShards,
      findings = [],
    } = this.#scrub ?? {};
    return {
      state: this.#state,
      progress,
      comparedShards,
      bucketBlocks,
      skippedShards: skippedShards?.size ?? 0,
      findings,
    };
  }

  /** Starts a pass at full speed, unless one is running. */
  verify(): ScrubStatus {
    if (!this.#isVerifying || this.#scrub?.readsBucket !== true) this.#start('verify');
    return this.status();
  }

  get #isVerifying(): boolean {
    return this.#state === 'running' && this.#scrub?.isRequested === true;
  }

  /** To be called regularly, one call at a time. */
  async tick(): Promise<void> {
    const { clock, hosted, signal } = this.#deps;
    this.#refillExpired();
    if (this.#state !== 'running' && clock.monotonicMs() >= this.#nextScrubMs) this.#start('background');
    if (clock.monotonicMs() < this.#nextSuspicionMs) return;
    for (const store of hosted.damage.stores) {
      const { suspects, unassessed } = store.integrity;
      if (suspects.size === 0 && unassessed === undefined) continue;
      const shards = store.shards.filter((shard) => suspects.has(shard) || suspects.has('files'));
      suspects.clear();
      await this.#checkStore(store, { shards, pause: async () => signal.throwIfAborted() }).finally(() => {
        this.#nextSuspicionMs = clock.monotonicMs() + suspicionIntervalMs;
      });
    }
  }

  #refillExpired(): void {
    const { clock, hosted, view, log } = this.#deps;
    const refillable = hosted.unevenRetention.filter(({ refillMark }) => refillMark !== undefined);
    if (refillable.length === 0 || this.#isVerifying) return;
    const key = refillable
      .map(({ nodeId, refillMark }) => `${nodeId}/${refillMark}`)
      .sort()
      .join();
    // Only owners reconcile, and a node that has restarted with the new limit gets its shards back later.
    const owned = hosted.hosted.filter((shard) => view.owns(shard));
    const isCovered = owned.every((shard) => this.#refill?.owned.has(shard));
    const last = this.#refill?.key === key && isCovered ? this.#refill : undefined;
    const atMs = clock.monotonicMs();
    if (last !== undefined) {
      const isComplete = last.scrub.progress === 1 && last.scrub.skippedShards.size === 0;
      if (
        isComplete ||
        last.attempts >= refillAttemptsMax ||
        atMs < last.atMs + refillRetryMs * last.attempts
      )
        return;
    }
    const nodes = refillable.map(({ nodeId }) => nodeId);
    log.info({ nodes }, 'A retention limit was raised; restoring expired samples from other replicas');
    const attempts = (last?.attempts ?? 0) + 1;
    this.#refill = { key, owned: new Set(owned), scrub: this.#start('refill'), attempts, atMs };
  }

  #start(kind: ScrubKind): Scrub {
    const { clock, log } = this.#deps;
    this.#cancel?.abort(new CodedError('canceled', 'another scrub has started'));
    this.#cancel = new AbortController();
    const signal = AbortSignal.any([this.#cancel.signal, this.#deps.signal]);
    const scrub = new Scrub(kind, { ...this.#deps, checkStore: this.#checkStore }, signal);
    this.#scrub = scrub;
    this.#state = 'running';
    this.#nextScrubMs = clock.monotonicMs() + scrubIntervalMs;
    scrub.run().then(
      () => {
        if (signal.aborted) return;
        this.#state = 'done';
        this.#completed.set(clock.nowMs() / 1000);
        const { comparedShards, skippedShards, findings } = this.status();
        log.info({ comparedShards, skippedShards, findings: findings.length }, 'Scrub completed');
      },
      (error: unknown) => {
        if (signal.aborted) return;
        this.#state = 'failed';
        this.#nextScrubMs = clock.monotonicMs() + firstScrubAfterMs;
        scrub.findings.push(`the scrub failed: ${errorText(error)}`);
        log.warn({ err: errorText(error) }, 'Scrub failed; retrying in 30 minutes');
      },
    );
    return scrub;
  }

  readonly #checkStore = async ({ directory, integrity }: GuardedStore, scope: CheckScope): Promise<void> => {
    const { log, onRepairNeeded, signal } = this.#deps;
    const { files, unassessed } = integrity;
    // An interrupted check, or a shard that opened late, may have recorded damage, which only a start assesses.
    const request = (await directory.check(scope)) ?? (unassessed && { tables: [], shards: [] });
    if (request === undefined) return;
    // On a full disk the store could not be opened again.
    await files.probeWrite().catch((cause: unknown) => {
      throw new Error(
        `${files.name} has damaged data, and its repair needs a writable disk: ${errorText(cause)}`,
        { cause },
      );
    });
    signal.throwIfAborted();
    await files.writeNote('repair', { ...request, resumesVerification: this.#isVerifying });
    log.error(
      { store: files.name, ...request },
      'Found damaged data; restarting the shard worker to repair it',
    );
    onRepairNeeded?.();
  };
}
