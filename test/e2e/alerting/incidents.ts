/**
 * A workload of alerts that fire and clear, and the checker of what the receiver gets. An alert changes only after its
 * last change was notified, so exactly one notification is due per change and any other one is a violation.
 */
import type { Random } from '../../../src/lib/base/index.ts';
import { Labels, type WriteBatch, WriteBatchBuilder } from '../../../src/lib/model/index.ts';

const forMs = 14_000;
const keepFiringMs = 6_000;
/** A sender that fails this close to a delivery may not have recorded it. */
const unrecordedMs = 1_000;

/** `steady` and `once` never clear; `posted` and `once` come from outside, and `once` is never renewed. */
const changingKinds = ['plain', 'for', 'keep', 'posted'] as const;
const mutedKinds = ['inhibited', 'silenced'] as const;
const kinds = [...changingKinds, ...mutedKinds, 'steady', 'once'] as const;
type Kind = (typeof kinds)[number];
const isOneOf = (list: readonly Kind[], kind: Kind): boolean => list.includes(kind);

export interface Notification {
  readonly id: string;
  readonly isFiring: boolean;
  readonly idempotencyKey: string;
  readonly sender: string;
}

interface Incident {
  readonly id: string;
  readonly kind: Kind;
  isActive: boolean;
  startedMs: number;
  changedMs: number;
  nextChangeMs: number;
  readonly received: Received[];
}

interface Received extends Notification {
  readonly atMs: number;
}

interface Fault {
  readonly node: string;
  readonly atMs: number;
  readonly isKill: boolean;
}

const interrupts = (fault: Fault, sent: Received): boolean =>
  fault.node === sent.sender && Math.abs(fault.atMs - sent.atMs) < unrecordedMs;

const isPaged = ({ received }: Incident): boolean => received.at(-1)?.isFiring === true;
const iso = (timeMs: number): string => new Date(timeMs).toISOString();

export function ruleFile(groups: number, intervalSeconds = 1): string {
  const holds = {
    plain: {},
    for: { for: `${forMs}ms` },
    keep: { keep_firing_for: `${keepFiringMs}ms` },
    steady: { for: `${forMs}ms` },
  };
  const group = (index: number): object => ({
    name: `group-${index}`,
    interval: `${intervalSeconds}s`,
    rules: [
      { record: `steps_${index}`, expr: 'vector(1)' },
      ...Object.entries(holds).map(([kind, hold]) => {
        // The next group's muted alerts ride on this group's plain rule, away from the alert that inhibits them.
        const muted = kind === 'plain' ? `|(inhibited|silenced)-${(index + 1) % groups}` : '';
        return { alert: `${kind}_${index}`, expr: `incident{id=~"${kind}-${index}${muted}"} == 1`, ...hold };
      }),
    ],
  });
  return JSON.stringify({ groups: Array.from({ length: groups }, (_, index) => group(index)) });
}

export function alertmanagerFile(url: string, repeatInterval = '24h'): string {
  return JSON.stringify({
    route: {
      receiver: 'pager',
      group_by: ['id'],
      group_wait: '1s',
      group_interval: '2s',
      repeat_interval: repeatInterval,
    },
    receivers: [{ name: 'pager', webhook_configs: [{ url }] }],
    inhibit_rules: [{ source_matchers: ['id="steady-0"'], target_matchers: ['id=~"inhibited-.*"'] }],
  });
}

export function silence(nowMs: number): object {
  const matchers = [{ name: 'id', value: 'silenced-.*', isRegex: true }];
  return {
    matchers,
    startsAt: iso(nowMs),
    endsAt: iso(nowMs + 86_400_000),
    createdBy: 'test',
    comment: 'test',
  };
}

export class Incidents {
  readonly violations: string[] = [];
  /**
   * `repeats`: sent again under the same idempotency key, because the sender failed just as it delivered.
   * `corrections`: the current state, sent again because that sender's request may have arrived after a newer one.
   */
  readonly counts = { pages: 0, resolves: 0, repeats: 0, corrections: 0 };
  readonly #incidents: Incident[];
  readonly #faults: Fault[] = [];
  readonly #corrected = new Set<Received>();
  readonly #random: Random;
  readonly #nowMs: () => number;
  #phase: 'starting' | 'changing' | 'ending' = 'starting';

  constructor(groups: number, random: Random, nowMs: () => number) {
    this.#random = random;
    this.#nowMs = nowMs;
    const times = { startedMs: nowMs(), changedMs: nowMs(), nextChangeMs: 0 };
    this.#incidents = kinds.flatMap((kind) =>
      Array.from({ length: groups }, (_, index) => ({
        id: `${kind}-${index}`,
        kind,
        isActive: !isOneOf(mutedKinds, kind),
        received: [],
        ...times,
      })),
    );
  }

  /** Call once the first pages have arrived: the inhibiting alert fires by then. */
  startChanging(): void {
    this.#phase = 'changing';
    for (const incident of this.#incidents) incident.isActive = true;
  }

  /** From now on alerts only clear. */
  end(): void {
    this.#phase = 'ending';
  }

  noteFault(node: string, isKill: boolean): void {
    this.#faults.push({ node, atMs: this.#nowMs(), isKill });
  }

  /** The notifications that are still due. */
  get outstanding(): string[] {
    return this.#incidents.flatMap((incident) => {
      const { id, kind, isActive } = incident;
      if (isOneOf(mutedKinds, kind)) return [];
      if (isActive !== isPaged(incident)) return [`${id} is not ${isActive ? 'paged' : 'resolved'}`];
      return isActive && this.#phase === 'ending' && isOneOf(changingKinds, kind)
        ? [`${id} is yet to clear`]
        : [];
    });
  }

  /** Advances the workload; returns the samples to write and the alerts to post. */
  step(): { readonly batch: WriteBatch; readonly posted: readonly object[] } {
    const nowMs = Math.floor(this.#nowMs());
    const builder = new WriteBatchBuilder();
    const posted: object[] = [];
    for (const incident of this.#incidents) {
      this.#change(incident, nowMs);
      const { id, kind, isActive, startedMs, changedMs } = incident;
      const alert = { labels: { alertname: kind, id }, startsAt: iso(startedMs) };
      if (kind === 'posted') posted.push({ ...alert, endsAt: iso(isActive ? nowMs + 240_000 : changedMs) });
      else if (kind !== 'once')
        builder.add(Labels.fromRecord({ __name__: 'incident', id }), nowMs, Number(isActive));
      else if (this.#phase === 'starting') posted.push({ ...alert, endsAt: iso(startedMs + 86_400_000) });
    }
    return { batch: builder.finish(), posted };
  }

  #change(incident: Incident, nowMs: number): void {
    const mayChange =
      this.#phase === 'changing'
        ? nowMs >= incident.nextChangeMs
        : this.#phase === 'ending' && incident.isActive;
    if (!mayChange || !isOneOf(changingKinds, incident.kind) || incident.isActive !== isPaged(incident))
      return;
    incident.isActive = !incident.isActive;
    incident.changedMs = nowMs;
    if (incident.isActive) incident.startedMs = nowMs;
  }

  receive(notification: Notification): void {
    const atMs = this.#nowMs();
    const incident = this.#incidents.find(({ id }) => id === notification.id) as Incident;
    const last = incident.received.at(-1);
    if (
      last?.idempotencyKey === notification.idempotencyKey &&
      this.#faults.some((fault) => interrupts(fault, last))
    ) {
      this.counts.repeats++;
      return;
    }
    const doubted = this.#correctedBy(notification, incident);
    if (doubted !== undefined) {
      this.#corrected.add(doubted);
      this.counts.corrections++;
      return;
    }
    const violation = violationOf(incident, notification.isFiring, atMs);
    const previous = JSON.stringify({ last, fault: this.#faults.at(-1), key: notification.idempotencyKey });
    if (violation !== undefined)
      this.violations.push(
        `${iso(atMs)} ${incident.id}: ${violation} from ${notification.sender} ${previous}`,
      );
    incident.received.push({ ...notification, atMs });
    incident.nextChangeMs = atMs + 2_000 + this.#random.below(25_000);
    this.counts[notification.isFiring ? 'pages' : 'resolves']++;
  }

  /**
   * A node that is paused or cut off during a request cannot know when it arrived. If the next leader has sent the opposite
   * meanwhile, the receiver may be left with the wrong state. So one repeat of the last notification is due for such a request.
   */
  #correctedBy({ isFiring }: Notification, incident: Incident): Received | undefined {
    if (isFiring !== isPaged(incident)) return undefined;
    const fault = this.#faults.at(-1);
    if (fault === undefined || fault.isKill) return undefined;
    return incident.received.find(
      (sent) => sent.isFiring !== isFiring && interrupts(fault, sent) && !this.#corrected.has(sent),
    );
  }
}

function violationOf(incident: Incident, isFiring: boolean, nowMs: number): string | undefined {
  const { kind, isActive, changedMs } = incident;
  if (isOneOf(mutedKinds, kind)) return 'muted alert sent';
  if (isFiring === isPaged(incident)) return isFiring ? 'second page' : 'second resolve';
  if (isFiring !== isActive) return isFiring ? 'page after the resolve' : 'false resolve';
  if (kind === 'for' && isFiring && nowMs < changedMs + forMs) return 'page before `for` had passed';
  return kind === 'keep' && !isFiring && nowMs < changedMs + keepFiringMs
    ? 'resolve within keep_firing_for'
    : undefined;
}
