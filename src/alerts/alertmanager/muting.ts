/**
 * Everything that keeps an alert from being notified: inhibition, time intervals of its route, silences. A rule,
 * interval or silence that cannot be evaluated mutes nothing.
 */

import { Labels } from '../../lib/model/index.ts';
import { Acknowledgements } from './acknowledgements.ts';
import type { StoredAlert } from './alert.ts';
import type { AlertmanagerConfig, NamedTimeInterval } from './config.ts';
import type { OnFault } from './faults.ts';
import { Inhibitor } from './inhibit.ts';
import type { RouteOptions } from './route.ts';
import { type Silence, Silencer, silenceMatchesOr } from './silence.ts';
import { inTimeInterval } from './time_interval.ts';

export type SuppressionReason = 'inhibition' | 'active_time_interval' | 'mute_time_interval' | 'silence';

export class Muting {
  readonly inhibitor: Inhibitor;
  acknowledgements: Acknowledgements = new Acknowledgements([]);
  #silencer = new Silencer([]);
  #silences: readonly Silence[] = [];
  /** By silence ID. It is built on first use, since only the view of deliveries needs it. */
  #authors: ReadonlyMap<string, string> | undefined;
  readonly #intervals: ReadonlyMap<string, NamedTimeInterval>;
  readonly #onFault: OnFault;

  constructor(config: AlertmanagerConfig, silences: readonly Silence[], onFault: OnFault) {
    this.#onFault = onFault;
    this.inhibitor = new Inhibitor(config.inhibitRules, onFault);
    this.setSilences(silences);
    this.#intervals = new Map(config.timeIntervals.map((interval) => [interval.name, interval]));
  }

  setSilences(silences: readonly Silence[]): void {
    this.#silences = silences;
    this.#authors = undefined;
    this.#silencer = new Silencer(
      silences.filter(({ acknowledges }) => acknowledges === undefined),
      this.#onFault,
    );
    this.acknowledgements = new Acknowledgements(
      silences.filter(
        (silence) =>
          silence.acknowledges && silenceMatchesOr(this.#onFault, silence, Labels.empty) !== undefined,
      ),
    );
  }

  silencedBy(labels: Labels, nowMs: number): string[] {
    return this.#silencer.silencedBy(labels, nowMs);
  }

  /** A silence without an author is named by its ID. */
  authorOf(id: string): string {
    this.#authors ??= new Map(this.#silences.map((silence) => [silence.id, silence.createdBy]));
    return this.#authors.get(id) || id;
  }

  /** Undefined if the interval cannot be evaluated. */
  #isActive(name: string, nowMs: number): boolean | undefined {
    try {
      return (this.#intervals.get(name)?.timeIntervals ?? []).some((interval) =>
        inTimeInterval(interval, nowMs),
      );
    } catch (error) {
      this.#onFault(`Failed to evaluate the time interval "${name}", so it mutes nothing`, error);
      return undefined;
    }
  }

  /** The names of the intervals that mute a route now; empty when it may notify. */
  routeMutedBy(options: RouteOptions, nowMs: number): string[] {
    const { activeTimeIntervals, muteTimeIntervals } = options;
    if (
      activeTimeIntervals.length > 0 &&
      activeTimeIntervals.every((name) => this.#isActive(name, nowMs) === false)
    ) {
      return [...activeTimeIntervals];
    }
    return muteTimeIntervals.filter((name) => this.#isActive(name, nowMs));
  }

  /** Returns the alerts that may be notified, and reports how many were muted and why. */
  filter(
    alerts: readonly StoredAlert[],
    options: RouteOptions,
    nowMs: number,
    suppressed: (reason: SuppressionReason, count: number) => void,
  ): StoredAlert[] {
    const uninhibited = alerts.filter(
      (alert) => this.inhibitor.inhibitedBy(alert.labels, nowMs, options.team?.id) === undefined,
    );
    if (uninhibited.length < alerts.length) suppressed('inhibition', alerts.length - uninhibited.length);
    if (this.routeMutedBy(options, nowMs).length > 0) {
      const inMute = options.muteTimeIntervals.some((name) => this.#isActive(name, nowMs));
      suppressed(inMute ? 'mute_time_interval' : 'active_time_interval', uninhibited.length);
      return [];
    }
    const heard = uninhibited.filter((alert) => this.silencedBy(alert.labels, nowMs).length === 0);
    if (heard.length < uninhibited.length) suppressed('silence', uninhibited.length - heard.length);
    return heard;
  }
}
