/**
 * Passes the state that a former leader or stand-in could not commit to the next leader, which would otherwise repeat
 * notifications.
 */

import { type Clock, errorText, type Logger, retry } from '../../lib/base/index.ts';
import type { LateSend, Outcome, StoredAlert } from '../alertmanager/index.ts';
import type { PostedAlert } from '../rules/index.ts';
import { UncommittedOutcomes } from './uncommitted_outcomes.ts';

const alertsPerPostMax = 1_000;
const lateSendsMax = 10_000;
const lateSendsPerReportMax = 16;
const attemptsMax = 10;
const retryMs = 500;

interface Deps {
  readonly hasLeader: () => boolean;
  readonly sendOutcome: (outcome: Outcome) => Promise<void>;
  readonly sendLate: (sends: readonly LateSend[]) => Promise<void>;
  readonly sendAlerts: (alerts: readonly PostedAlert[], consumer?: string) => Promise<void>;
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

export class LeaderHandoff {
  readonly #deps: Deps;
  readonly #outcomes = new UncommittedOutcomes();
  readonly #alerts = new Map<string, StoredAlert>();
  readonly #late: LateSend[] = [];
  #sending: Promise<void> = Promise.resolve();

  #runs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  add(outcomes: readonly Outcome[], alerts: readonly StoredAlert[]): void {
    for (const outcome of outcomes) this.#outcomes.add(outcome);
    for (const alert of alerts) this.#alerts.set(alert.fingerprint, alert);
    this.send();
  }

  addLate(sends: readonly LateSend[]): void {
    if (sends.length === 0) return;
    const isQueued = this.#runs > 1;
    this.#late.push(...sends.slice(0, lateSendsMax - this.#late.length));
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
    const { hasLeader, sendOutcome, sendLate, clock, log } = this.#deps;
    await retry(clock, { pauseMs: retryMs, attemptsMax }, async () => {
      if (!hasLeader()) return;
      await this.#sendAlerts();
      await this.#outcomes.bring(sendOutcome);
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

  async #sendAlerts(): Promise<void> {
    while (this.#alerts.size > 0) {
      const batch = [...this.#alerts.values()].slice(0, alertsPerPostMax);
      for (const [consumer, alerts] of Map.groupBy(batch, (alert) => alert.consumer)) {
        await this.#deps.sendAlerts(alerts.map(posted), consumer);
        for (const { fingerprint } of alerts) this.#alerts.delete(fingerprint);
      }
    }
  }
}
