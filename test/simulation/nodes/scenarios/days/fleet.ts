/** All that is outside the servers on a day: targets, discovery, senders and receivers. It records what it served and received. */
import { encodeRemoteWrite } from '../../../../../src/formats/remote/testing/encode_write.ts';
import { type Clock, delay } from '../../../../../src/lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import { Chance } from '../../simulator/chance.ts';
import { type Day, isWithin, type Job, type Source } from './day.ts';
import { type AddressOf, targetGroups } from './files.ts';

/** One scrape of a target, or the samples of a sender at one time. */
export interface Reading {
  timeMs: number;
  /** When the response ended or timed out, or when the sender's request began. */
  sentMs: number;
  /** The same, except that a sender's request may take until its acknowledgement. */
  doneMs: number;
  /** By `id`. Undefined if the scrape failed. */
  readonly levels: Uint8Array | undefined;
}

export interface PagedAlert {
  readonly status: 'firing' | 'resolved';
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAt: string;
  readonly endsAt: string;
}

/** A webhook's request that was accepted. */
export interface Page {
  readonly atMs: number;
  readonly receiver: string;
  readonly groupLabels: Readonly<Record<string, string>>;
  readonly alerts: readonly PagedAlert[];
  readonly idempotencyKey: string | undefined;
}

export interface FleetRequest {
  readonly path: string;
  readonly body: string;
  readonly idempotencyKey: string | undefined;
}

export interface FleetResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Infinite if the response never comes. */
  readonly afterMs: number;
}

/** Connections that several nodes attempt within this time belong to one scrape. */
const attemptsMs = 500;
/** Prometheus' `max_samples_per_send`. */
const samplesPerRequest = 2_000;
const floodIntervalMs = 30_000;

export class Fleet {
  readonly day: Day;
  /** By instance, in order of time. */
  readonly readings: Map<string, Reading[]> = new Map();
  readonly pages: Page[] = [];
  /** The wall time at which the day began. */
  startMs = 0;
  readonly #clock: Clock;
  readonly #addressOf: AddressOf;
  readonly #sources = new Map<string, readonly [Job, Source]>();
  /** The failed scrapes in which no node has connected. */
  readonly #unconnected = new WeakSet<Reading>();

  constructor(day: Day, clock: Clock, addressOf: AddressOf) {
    this.day = day;
    this.#clock = clock;
    this.#addressOf = addressOf;
    for (const job of day.jobs)
      for (const source of job.sources) {
        this.#sources.set(source.instance, [job, source]);
        this.readings.set(source.instance, []);
      }
  }

  get nowMs(): number {
    return this.#clock.nowMs() - this.startMs;
  }

  waitUntil(timeMs: number): Promise<void> {
    return delay(this.#clock, Math.max(0, timeMs - this.nowMs));
  }

  /** Whether a connection for this path is refused, which is then recorded as a failed scrape. */
  refuses(path: string): boolean {
    const [job, source] = this.#sources.get(path.replace('/metrics/', '')) ?? [];
    if (job === undefined || source?.failure !== 'refused' || !this.#fails(job, source)) return false;
    if (this.#recentRefusal(source) === undefined) this.#unconnected.add(this.#record(source, 0, undefined));
    return true;
  }

  respond({ path, body, idempotencyKey }: FleetRequest): FleetResponse {
    const [, kind, name = ''] = path.split('/');
    if (kind === 'receivers') return this.#receive(name, body, idempotencyKey);
    if (kind === 'metrics') return this.#scrape(...(this.#sources.get(name) as [Job, Source]));
    const job = this.day.jobs.find((one) => one.name === name) as Job;
    const groups = JSON.stringify(targetGroups(job, this.nowMs, this.#addressOf));
    return { status: 200, headers: { 'content-type': 'application/json' }, body: groups, afterMs: 2 };
  }

  /** Runs the senders until the day ends. `write` resolves when the request is acknowledged. */
  async send(write: (body: Uint8Array) => Promise<void>): Promise<void> {
    const senders = [...this.#sources.values()].filter(([{ kind }]) => kind === 'pushed');
    await Promise.all(senders.map(([job, source]) => this.#send(job, source, write)));
  }

  /** Runs the tenant that exceeds its limit until the day ends. It does not repeat a request that is refused. */
  async flood(write: (body: Uint8Array) => Promise<unknown>): Promise<void> {
    const job = this.day.jobs.find(({ neighbourSeries }) => neighbourSeries);
    if (job === undefined) return;
    for (let timeMs = floodIntervalMs; timeMs < this.day.durationMs; timeMs += floodIntervalMs) {
      await this.waitUntil(timeMs);
      const builder = new WriteBatchBuilder();
      for (let id = 0; id < (job.neighbourSeries ?? 0); id++) {
        const labels = Labels.fromRecord({ __name__: 'level', job: job.name, tenant: 'loud', id: `${id}` });
        builder.add(labels, this.startMs + timeMs, 1);
      }
      await write(encodeRemoteWrite(builder.finish()));
    }
  }

  async #send(job: Job, source: Source, write: (body: Uint8Array) => Promise<void>): Promise<void> {
    const { instance, series, outages } = source;
    const tenant = job.neighbourSeries ? 'quiet' : '';
    const backlog: Reading[] = [];
    const firstMs = new Chance(this.day.seed, instance).random.below(job.intervalMs);
    for (let timeMs = firstMs; timeMs < this.day.durationMs; timeMs += job.intervalMs) {
      await this.waitUntil(timeMs);
      backlog.push({ timeMs, sentMs: 0, doneMs: 0, levels: this.#levels(job, source, timeMs) });
      while (backlog.length > 0 && !outages.some((outage) => isWithin(timeMs, outage))) {
        const readings = backlog.splice(0, Math.ceil(samplesPerRequest / series));
        const builder = new WriteBatchBuilder();
        for (const reading of readings)
          for (const [id, level] of reading.levels?.entries() ?? []) {
            const labels = Labels.fromRecord({
              __name__: 'level',
              job: job.name,
              tenant,
              instance,
              id: `${id}`,
            });
            builder.add(labels, this.startMs + reading.timeMs, level);
          }
        const sentMs = this.nowMs;
        await write(encodeRemoteWrite(builder.finish()));
        const doneMs = this.nowMs;
        this.readings.get(instance)?.push(...readings.map((reading) => ({ ...reading, sentMs, doneMs })));
      }
    }
  }

  #scrape(job: Job, source: Source): FleetResponse {
    // The target came back between the attempts of two nodes, so the scrape has not failed.
    if (this.#recentRefusal(source) !== undefined) this.readings.get(source.instance)?.pop();
    const { failure, responseMs } = source;
    if (!this.#fails(job, source)) {
      const levels = this.#levels(job, source, this.nowMs);
      this.#record(source, responseMs, levels);
      const body = Array.from(levels, (level, id) => `level{id="${id}"} ${level}\n`).join('');
      const headers = { 'content-type': 'text/plain; version=0.0.4' };
      return { status: 200, headers, body, afterMs: responseMs };
    }
    if (failure === 'timeout') {
      this.#record(source, job.timeoutMs, undefined);
      return { status: 200, afterMs: Number.POSITIVE_INFINITY };
    }
    this.#record(source, responseMs, undefined);
    // A real server cannot record the connections that it refuses, so it responds with an error instead.
    return { status: failure === 'refused' ? 500 : failure, afterMs: responseMs };
  }

  #record({ instance }: Source, durationMs: number, levels: Uint8Array | undefined): Reading {
    const timeMs = this.nowMs;
    const reading = { timeMs, sentMs: timeMs + durationMs, doneMs: timeMs + durationMs, levels };
    this.readings.get(instance)?.push(reading);
    return reading;
  }

  #recentRefusal({ instance }: Source): Reading | undefined {
    const last = this.readings.get(instance)?.at(-1);
    return last && this.#unconnected.has(last) && this.nowMs - last.timeMs < attemptsMs ? last : undefined;
  }

  /** What is random depends on the interval that the time is in, and not on who asks. */
  #chanceAt({ intervalMs }: Job, { instance }: Source, timeMs: number): Chance {
    return new Chance(this.day.seed, `${instance} ${Math.floor(timeMs / intervalMs)}`);
  }

  #fails(job: Job, source: Source): boolean {
    const { nowMs } = this;
    if (source.outages.some((outage) => isWithin(nowMs, outage))) return true;
    // Every third scrape succeeds, so the others fail more often.
    const mayFail = source.flakiness > 0 && Math.floor(nowMs / job.intervalMs) % 3 !== 0;
    return mayFail && this.#chanceAt(job, source, nowMs).random.next() < source.flakiness * 1.5;
  }

  #levels(job: Job, source: Source, timeMs: number): Uint8Array {
    const { series, lateSeries, noise, incidents } = source;
    const levels = new Uint8Array(
      series + (lateSeries && timeMs >= lateSeries.fromMs ? lateSeries.count : 0),
    );
    if (noise > 0) {
      const { random } = this.#chanceAt(job, source, timeMs);
      for (const id of levels.keys()) levels[id] = Number(random.next() < noise);
    }
    for (const { firstId, count, level, ...span } of incidents)
      if (isWithin(timeMs, span)) levels.fill(level, firstId, firstId + count);
    return levels;
  }

  #receive(receiver: string, body: string, idempotencyKey: string | undefined): FleetResponse {
    const atMs = this.nowMs;
    const outage = this.day.receiverOutages.find((span) => isWithin(atMs, span));
    if (receiver === 'failing' && outage !== undefined) {
      const { retryAfterSeconds } = outage;
      const headers = retryAfterSeconds === undefined ? {} : { 'retry-after': `${retryAfterSeconds}` };
      return { status: 503, headers, afterMs: 10 };
    }
    const { groupLabels, alerts } = JSON.parse(body) as Page;
    this.pages.push({ atMs, receiver, groupLabels, alerts, idempotencyKey });
    return { status: 200, afterMs: 10 };
  }
}
