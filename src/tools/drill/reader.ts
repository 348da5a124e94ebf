/** Reads the acknowledged samples back: continuously during the drill, and all of them at every endpoint at its end. */
import { pause } from '../../lib/base/index.ts';
import { dataOf } from './connection.ts';
import { type Context, runEvery } from './context.ts';
import type { Endpoint } from './endpoints.ts';
import { type Batch, missingSamples, type RawSeries, readRequest } from './samples.ts';
import { type Audit, type QueryCounts, type QueryKind, queryKind } from './verdict.ts';

const intervalMs = 400;
const deadlineMs = 15_000;
const inFlightMax = 8;
const liveBatches = 60;
const auditBatches = 1_000;
const auditPauseMs = 2_000;

interface Reading {
  readonly missing: readonly number[];
  readonly warning: string | undefined;
}

export class Reader {
  readonly #context: Context;
  readonly #acknowledged: readonly Batch[];
  readonly counts: QueryCounts = { complete: 0, warned: 0, noted: 0, silent: 0, failed: 0 };
  readonly #lastKinds = new Map<Endpoint, QueryKind>();
  #turn = 0;
  #olderFrom = 0;

  /** `acknowledged` grows while the drill runs. */
  constructor(context: Context, acknowledged: readonly Batch[]) {
    this.#context = context;
    this.#acknowledged = acknowledged;
  }

  /** A slow query does not delay the next ones, which matter most during a failover. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, endpoints } = this.#context;
    const inFlight = new Set<Promise<unknown>>();
    await runEvery(clock, intervalMs, signal, () => {
      if (this.#acknowledged.length === 0 || inFlight.size >= inFlightMax) return;
      const isRecent = this.#turn++ % 3 !== 2;
      const batches = isRecent ? this.#acknowledged.slice(-liveBatches) : this.#nextOlder();
      const reading = this.#read(endpoints.next(isRecent ? 'recent' : 'older'), batches, signal);
      inFlight.add(reading);
      void reading.then(() => inFlight.delete(reading));
    });
    await Promise.all(inFlight);
  }

  #nextOlder(): Batch[] {
    const from = this.#olderFrom < this.#acknowledged.length ? this.#olderFrom : 0;
    this.#olderFrom = from + liveBatches;
    return this.#acknowledged.slice(from, this.#olderFrom);
  }

  async #read(
    endpoint: Endpoint,
    batches: readonly Batch[],
    signal?: AbortSignal,
  ): Promise<Reading | undefined> {
    const request = readRequest(this.#context.id, batches, deadlineMs);
    const response = await endpoint.send(signal === undefined ? request : { ...request, signal });
    const result = dataOf<{ result?: RawSeries[] }>(response)?.result;
    if (response === undefined || result === undefined) {
      if (signal?.aborted !== true) this.counts.failed++;
      return undefined;
    }
    const { warnings = [], infos = [] } = response.json as { warnings?: string[]; infos?: string[] };
    const missing = missingSamples(batches, result);
    const kind = queryKind(missing.length, warnings, infos);
    const warning = warnings[0] ?? infos[0];
    this.counts[kind]++;
    if (kind !== 'complete' && kind !== this.#lastKinds.get(endpoint)) {
      const how = kind === 'silent' ? 'without a warning' : `and says: ${warning}`;
      this.#context.tell(
        `A result from ${endpoint.name} lacks ${missing.length} acknowledged samples ${how}`,
      );
    }
    // Recent and older samples take turns, and often only one of them is affected.
    if (kind !== 'complete') this.#lastKinds.set(endpoint, kind);
    return { missing, warning };
  }

  /**
   * Repeats until every endpoint that responds returns everything, or `timeouts` is aborted. `reads` is how often each
   * endpoint is queried: a load balancer stands for several nodes.
   */
  async audit(reads: number, timeouts: AbortSignal): Promise<Audit> {
    const { clock, tell } = this.#context;
    for (let round = 0; ; round++) {
      const { audit, isSettled } = await this.#auditOnce(reads);
      if (isSettled || timeouts.aborted) return audit;
      if (round === 0) tell('Not all samples are readable everywhere; waiting for the cluster to recover');
      await pause(clock, auditPauseMs, timeouts);
    }
  }

  async #auditOnce(reads: number): Promise<{ audit: Audit; isSettled: boolean }> {
    let endpoints = this.#context.endpoints.all;
    let lost = 0;
    let warning: string | undefined;
    let isSettled = true;
    for (let from = 0; from < this.#acknowledged.length; from += auditBatches) {
      const batches = this.#acknowledged.slice(from, from + auditBatches);
      const byEndpoint = await Promise.all(endpoints.map((one) => this.#readRepeatedly(one, batches, reads)));
      endpoints = endpoints.filter((_, index) => byEndpoint[index]?.length !== 0);
      const readings = byEndpoint.flat();
      if (readings.length === 0) return { audit: { isComplete: false, lost, warning }, isSettled: false };
      const sets = readings.map(({ missing }) => new Set(missing));
      lost += readings[0]?.missing.filter((sample) => sets.every((set) => set.has(sample))).length ?? 0;
      const lacking = readings.filter(({ missing }) => missing.length > 0);
      warning ??= lacking.find((reading) => reading.warning !== undefined)?.warning;
      isSettled &&= lacking.length === 0;
    }
    return { audit: { isComplete: true, lost, warning }, isSettled };
  }

  async #readRepeatedly(endpoint: Endpoint, batches: readonly Batch[], reads: number): Promise<Reading[]> {
    const readings: Reading[] = [];
    for (let read = 0; read < reads; read++) {
      const reading = await this.#read(endpoint, batches);
      if (reading !== undefined) readings.push(reading);
      else if (!endpoint.isUp) break;
    }
    return readings;
  }
}
