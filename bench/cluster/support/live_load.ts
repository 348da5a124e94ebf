/** The usual data set over remote write: first its past as fast as it is taken, then each round at its time, beside a query a second. */
import { setTimeout as sleep } from 'node:timers/promises';
import { send } from '../../peers/measure.ts';
import { bodies, Templates } from '../../peers/requests.ts';
import { DataSet } from '../../workload/data_set.ts';

/**
 * As many as three hours have at 15 seconds, but closer together: none is flushed yet, and a round comes during every
 * move.
 */
const pastRounds = 720;
const intervalMs = 3_000;
const pauseMs = 1_000;
const waitMaxMs = 60_000;

interface Reply {
  readonly data: { readonly result: readonly { readonly value: readonly [number, string] }[] };
  readonly warnings?: readonly string[];
}

export class LiveLoad {
  readonly #url: string;
  readonly #set: DataSet;
  readonly #templates = new Templates();
  /** Counts whole rounds. */
  #written = { samples: 0, throughMs: 0 };
  #longest = { write: 0, query: 0 };
  #isOver = false;
  #failure: unknown;

  constructor(url: string, series: number) {
    this.#url = url;
    this.#set = new DataSet({ series, intervalMs, startMs: Date.now() - pastRounds * intervalMs });
  }

  /** Resolves, with the number of samples, when the present is reached. */
  async start(): Promise<number> {
    while (this.#set.nowMs + intervalMs < Date.now()) await this.#round();
    void this.#repeat(() => this.#round());
    void this.#repeat(async () => {
      await this.#timed('query', () => ask(this.#url, 'count(up)', Date.now()));
      await sleep(pauseMs);
    });
    return this.#written.samples;
  }

  stop(): void {
    this.#isOver = true;
  }

  /** Milliseconds, since the last call. A write includes its repetitions. */
  takeLongest(): { readonly write: number; readonly query: number } {
    const longest = this.#longest;
    this.#longest = { write: 0, query: 0 };
    return longest;
  }

  /** Rejects when a write or query has failed, or one of these nodes counts other samples than were written. */
  async assertAllAt(urls: readonly string[]): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const { samples, throughMs } = this.#written;
    const names = new Set(
      this.#set.targets.flatMap(({ series }) => series.map(({ metricName }) => metricName)),
    );
    for (const url of urls) {
      let count = 0;
      // Without their names series would be the same ones.
      for (const name of names) {
        const { data, warnings } = await ask(url, `sum(count_over_time(${name}[1d]))`, throughMs);
        if (warnings !== undefined) throw new Error(`${url}: ${warnings.join('; ')}`);
        count += Number(data.result[0]?.value[1]);
      }
      if (count !== samples) throw new Error(`${url} counts ${count} of ${samples} samples`);
    }
  }

  async #repeat(run: () => Promise<void>): Promise<void> {
    try {
      while (!this.#isOver) await run();
    } catch (error) {
      this.#failure ??= error;
    }
  }

  async #round(): Promise<void> {
    await sleep(Math.max(0, this.#set.nowMs + intervalMs - Date.now()));
    const round = [...bodies(this.#set, 1, this.#templates)];
    await Promise.all(
      round.map(({ bytes }) => this.#timed('write', () => this.#write(new Uint8Array(bytes)))),
    );
    const samples = round.reduce((sum, body) => sum + body.samples, this.#written.samples);
    this.#written = { samples, throughMs: this.#set.nowMs - 1 };
  }

  async #write(body: Uint8Array<ArrayBuffer>): Promise<void> {
    for (const endMs = Date.now() + waitMaxMs; ; await sleep(pauseMs)) {
      try {
        return await send(`${this.#url}/api/v1/write`, body);
      } catch (error) {
        if (this.#isOver || Date.now() > endMs) throw error;
      }
    }
  }

  async #timed(what: 'write' | 'query', run: () => Promise<unknown>): Promise<void> {
    const beganMs = performance.now();
    await run();
    this.#longest[what] = Math.max(this.#longest[what], performance.now() - beganMs);
  }
}

async function ask(url: string, query: string, timeMs: number): Promise<Reply> {
  const response = await fetch(
    `${url}/api/v1/query?${new URLSearchParams({ query, time: `${timeMs / 1000}` })}`,
  );
  if (!response.ok) throw new Error(`${url}: ${query}: ${await response.text()}`);
  return (await response.json()) as Reply;
}
