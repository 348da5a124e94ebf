/** Writes the canary samples in order, and repeats each write until it is acknowledged, as a remote write sender does. */
import { pause } from '../../lib/base/index.ts';
import { failureText } from './connection.ts';
import { type Context, runEvery, seconds } from './context.ts';
import { type Batch, writeRequest } from './samples.ts';

const intervalMs = 250;
/**
 * After this time without a response, a write is also sent to the next endpoint, so that one paused node does
 * not count as an outage.
 */
const hedgeMs = 1_000;
const retryMs = 100;
/** Longer than a node waits for its replicas. */
const deadlineMs = 20_000;

type Outcome = 'acknowledged' | 'rejected';

export class Writer {
  readonly #context: Context;
  readonly acknowledged: Batch[] = [];
  #number = 0;
  #longestMs = 0;
  /** When the first write since the last acknowledgement began. */
  #waitingSinceMs: number | undefined;
  /** The last reason that a server gave for not taking a write. */
  refusal = '';

  constructor(context: Context) {
    this.#context = context;
  }

  /** Includes the current wait. */
  get longestOutageMs(): number {
    const { nowMs } = this.#context;
    return Math.max(this.#longestMs, nowMs() - (this.#waitingSinceMs ?? Number.POSITIVE_INFINITY));
  }

  async run(signal: AbortSignal): Promise<void> {
    await runEvery(this.#context.clock, intervalMs, signal, () => this.#writeNext(signal));
    this.#longestMs = this.longestOutageMs;
    this.#waitingSinceMs = undefined;
  }

  async #writeNext(signal: AbortSignal): Promise<void> {
    const { nowMs, tell } = this.#context;
    const batch = { number: ++this.#number, timeMs: nowMs() };
    this.#waitingSinceMs ??= batch.timeMs;
    if ((await this.#deliver(batch, signal)) !== 'acknowledged') return;
    const waitedMs = nowMs() - this.#waitingSinceMs;
    if (waitedMs >= 2 * hedgeMs) tell(`Writes resumed after ${seconds(waitedMs)}`);
    this.#longestMs = this.longestOutageMs;
    this.#waitingSinceMs = undefined;
    this.acknowledged.push(batch);
  }

  async #deliver(batch: Batch, stop: AbortSignal): Promise<Outcome | undefined> {
    const { id, endpoints, clock } = this.#context;
    const settled = new AbortController();
    const signal = AbortSignal.any([stop, settled.signal]);
    const request = { ...writeRequest(id, [batch], deadlineMs), signal };
    let outcome: Outcome | undefined;
    while (!signal.aborted) {
      const endpoint = endpoints.next('write');
      const attempt = endpoint.send(request).then((response) => {
        if (response === undefined || signal.aborted) return;
        if (response.status < 300) outcome = 'acknowledged';
        else this.refusal = failureText(response);
        // Some of its samples may be stored, but none is acknowledged, and a repetition would fail again.
        if (response.status === 400) outcome = 'rejected';
        if (outcome !== undefined) settled.abort();
      });
      const isLate = await Promise.race([attempt, pause(clock, hedgeMs, signal).then(() => !signal.aborted)]);
      if (isLate === true) endpoint.isUp = false;
      else await pause(clock, retryMs, signal);
    }
    return outcome;
  }
}
