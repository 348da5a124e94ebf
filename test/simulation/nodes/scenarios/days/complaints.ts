/** The warnings, problems and moves of a cluster that its day does not explain. */
import type { ShardEntry } from '../../../../../src/cluster/index.ts';
import { secondMs } from './day.ts';
import type { Fleet } from './fleet.ts';

/** How often an operator looks at the status and a dashboard. */
export const watchIntervalMs: number = 15 * secondMs;

const ofFailingReceiver = [
  'notifications_failing',
  'notify attempt failed, will retry later',
  'notification failed',
];
const ofRefusals = ['series_refused', 'Samples were refused by a limit'];
/** A group must be near its series limit for this long before that pages. */
const nearLimitMs = 600 * secondMs;
const codesOfAlerts: Readonly<Record<string, string>> = {
  TorchringNotificationsFailing: 'notifications_failing',
  TorchringSamplesRefused: 'series_refused',
};

export class Complaints {
  readonly #fleet: Fleet;
  /** The first of each kind. */
  readonly #texts = new Map<string, string>();
  #firstTable: string | undefined;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  get all(): string[] {
    return [...this.#texts.values()];
  }

  /** `kind` is a problem's code, or the message of a warning. */
  add(kind: string, details: string): void {
    const { startMs, nowMs } = this.#fleet;
    if (startMs === 0 || this.#isExplained(kind) || this.#texts.has(kind)) return;
    this.#texts.set(kind, `at ${(nowMs / secondMs).toFixed(3)} s, ${kind}: ${details}`);
  }

  /** The epochs also show a change of owner that was undone before this look. */
  noteTable(shards: readonly Pick<ShardEntry, 'owner' | 'epoch' | 'replicas' | 'inSync'>[]): void {
    const table = shards
      .map(
        ({ owner, epoch, replicas, inSync }) =>
          `${owner} in epoch ${epoch}, of ${replicas} (${inSync.length} in sync)`,
      )
      .join('; ');
    this.#firstTable ??= table;
    if (table !== this.#firstTable) this.add('a new shard table', table);
  }

  /** Only a fault explains a built-in alert. A restart or a join does not. */
  noteOwnPages(): void {
    const { day, pages } = this.#fleet;
    for (const { atMs, alerts } of pages) {
      if (day.events.some((event) => ['kill', 'crashes'].includes(event.kind) && event.atMs <= atMs))
        continue;
      for (const { labels } of alerts.filter((alert) => alert.labels['alertname']?.startsWith('Torchring'))) {
        const { alertname = '', code = codesOfAlerts[alertname] ?? alertname } = labels;
        if (!this.#followsFromDay(code, atMs))
          this.#texts.set(alertname, `at ${atMs / secondMs} s, a page for ${JSON.stringify(labels)}`);
      }
    }
  }

  #isExplained(kind: string): boolean {
    const { day, nowMs } = this.#fleet;
    return day.events.some(({ atMs }) => atMs <= nowMs) || this.#followsFromDay(kind, nowMs);
  }

  #followsFromDay(kind: string, nowMs: number): boolean {
    const { day } = this.#fleet;
    // The nodes of a test have no secret.
    if (kind === 'cluster_unauthenticated') return true;
    if (kind === 'config_mismatch') return day.oddFiles !== undefined;
    if (ofFailingReceiver.includes(kind)) return day.receiverOutages.some(({ fromMs }) => fromMs <= nowMs);
    const hasLimitedJob = day.jobs.some(({ seriesMax }) => seriesMax !== undefined);
    if (kind === 'rules_lack_data') return hasLimitedJob;
    const reachesLimit = hasLimitedJob || day.jobs.some(({ neighbourSeries }) => neighbourSeries);
    if (kind === 'TorchringSeriesLimitNear') return reachesLimit && nowMs >= nearLimitMs;
    return ofRefusals.includes(kind) && reachesLimit;
  }
}
