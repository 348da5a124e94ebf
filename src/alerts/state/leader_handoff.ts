/**
 * Passes the state that a former leader or stand-in could not commit to the next leader, which would otherwise repeat
 * notifications.
 */

import { type Clock, errorText, type Logger, retry } from '../../lib/base/index.ts';
import { entryKey, type LateSend, type Outcome, type StoredAlert } from '../alertmanager/index.ts';
import type { PostedAlert } from '../rules/index.ts';

const alertsPerPostMax = 1_000;
/**
 * At most this many outcomes, and as many late sends, wait for the leader. Further ones are dropped, so their receivers
 * may be notified twice.
 */
const reportsMax = 10_000;
/** The next leader waits only seconds before it repeats them, too short for a round trip each. */
const concurrentOutcomesMax = 128;
const lateSendsPerReportMax = 16;
const attemptsMax = 10;
const retryMs = 500;

interface Deps {
  readonly hasLeader: () => boolean;
  readonly sendOutcome: (outcome: Outcome) => Promise<void>;
  readonly sendLate: (sends: readonly LateSend[]) => Promise<void>;
  readonly sendAlerts: (alerts: readonly PostedAlert[], consumer?: string) => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
}

const posted = (alert: StoredAlert): PostedAlert => ({
  labels: alert.labels.toRecord(),
  annotations: alert.annotations,
  startsAt: new Date(Math.min(alert.startsAtMs, alert.endsAtMs)).toISOString(),
  endsAt: new Date(alert.endsAtMs).toISOString(),
  generatorURL: alert.generatorUrl,
});

/** Sends the queue's items in batches. If `send` rejects, the rest stay, as does an item that is replaced meanwhile. */
async function drain<T>(queue: Map<string, T>, size: number, send: (batch: T[]) => Promise<unknown>) {
  while (queue.size > 0) {
    const batch = [...queue].slice(0, size);
    await send(batch.map(([, item]) => item));
    for (const [key, item] of batch) if (queue.get(key) === item) queue.delete(key);
  }
}

export class LeaderHandoff {
  readonly #deps: Deps;
  /** The latest delivery of each integration and group. */
  readonly #outcomes = new Map<string, Outcome>();
  readonly #alerts = new Map<string, StoredAlert>();
  readonly #late: LateSend[] = [];
  #sending: Promise<void> = Promise.resolve();
  #runs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  add(outcomes: readonly Outcome[], alerts: readonly StoredAlert[]): void {
    for (const outcome of outcomes) {
      const key = outcome.entry && entryKey(outcome.entry);
      if (key && (this.#outcomes.has(key) || this.#outcomes.size < reportsMax))
        this.#outcomes.set(key, outcome);
    }
    for (const alert of alerts) this.#alerts.set(alert.fingerprint, alert);
    this.send();
  }

  addLate(sends: readonly LateSend[]): void {
    if (sends.length === 0) return;
    const isQueued = this.#runs > 1;
    this.#late.push(...sends.slice(0, reportsMax - this.#late.length));
    if (!isQueued) this.send();
  }

  /** Call whenever the leader changes. */
  send(): void {
    this.#runs++;
    this.#sending = this.#sending.then(() => this.#sendWithRetries()).finally(() => this.#runs--);
  }

  get isSending(): boolean {
    return this.#runs > 0;
  }

  async #sendWithRetries(): Promise<void> {
    const { hasLeader, sendAlerts, sendOutcome, sendLate, clock, log } = this.#deps;
    await retry(clock, { pauseMs: retryMs, attemptsMax }, async () => {
      if (!hasLeader()) return;
      await drain(this.#alerts, alertsPerPostMax, async (batch) => {
        for (const [consumer, alerts] of Map.groupBy(batch, (alert) => alert.consumer))
          await sendAlerts(alerts.map(posted), consumer);
      });
      await drain(this.#outcomes, concurrentOutcomesMax, (batch) => Promise.all(batch.map(sendOutcome)));
      while (this.#late.length > 0) {
        const sends = this.#late.slice(0, lateSendsPerReportMax);
        await sendLate(sends);
        this.#late.splice(0, sends.length);
      }
    }).catch((error: unknown) =>
      log.warn(
        { err: errorText(error) },
        'Failed to tell the leader about notifications sent without a quorum',
      ),
    );
  }
}
