/** Reports work that waits or is refused at an entrance, and the source that takes most: in the status, the log and metrics. */
import type { Clock } from '../clock.ts';
import type { Logger } from '../log.ts';
import { Counter, Gauge, type Registry } from '../metrics.ts';
import { Problems } from '../problems.ts';
import type { EntranceObserver, Work } from './entrance.ts';

/** Each kind of work, and what its sources are. */
const sourceKinds = {
  writes: 'sender',
  uploads: 'client',
  pushes: 'client',
  alerts: 'client',
  transfers: 'client',
  federations: 'client',
  reads: 'client',
  scrapes: 'job',
  rules: 'rule group',
  queries: 'query',
} as const;
export type WorkKind = keyof typeof sourceKinds;

/** An overload is reported only after work has been delayed for this long, so that a short burst is not. */
const lastingMs = 3_000;
/** An overload ends after this long without a delay or a refusal. The reported shares of sources cover the last one or two such periods. */
const periodMs = 5_000;
const namesMax = 1_000;
const nameLengthMax = 200;

interface Deps {
  readonly registry: Registry;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
}

class Load implements EntranceObserver {
  readonly #kind: WorkKind;
  readonly #deps: Deps & { readonly waits: Counter; readonly refusals: Counter };
  /** The cost by name, in this period and the one before. */
  #costs: [Map<string, number>, Map<string, number>] = [new Map(), new Map()];
  #period = 0;
  #episode = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY, refused: 0, isReported: false };

  constructor(kind: WorkKind, deps: Deps & { readonly waits: Counter; readonly refusals: Counter }) {
    this.#kind = kind;
    this.#deps = deps;
  }

  entered(work: Work, waitedMs: number): void {
    this.#add(work);
    if (waitedMs > 0) this.#deps.waits.inc({ work: this.#kind }, waitedMs / 1000);
  }

  delayed(work: Work): void {
    this.#add(work);
    this.#strain(0);
  }

  refused(work: Work): void {
    this.#add(work);
    this.#deps.refusals.inc({ work: this.#kind });
    this.#strain(1);
  }

  /** Undefined unless this kind of work is overloaded. */
  get overload(): { readonly source: string; readonly message: string } | undefined {
    const { lastMs, refused, isReported } = this.#episode;
    if (!isReported || this.#deps.clock.monotonicMs() - lastMs > periodMs) return undefined;
    const [current, previous] = this.#costs;
    const costOf = (name: string): number => (current.get(name) ?? 0) + (previous.get(name) ?? 0);
    const names = [...new Set([...current.keys(), ...previous.keys()])];
    const [largest = ''] = names.sort((a, b) => costOf(b) - costOf(a));
    const share = Math.round((100 * costOf(largest)) / names.reduce((sum, name) => sum + costOf(name), 0));
    const source = `${sourceKinds[this.#kind]} ${largest}`;
    const effect = refused > 0 ? `are delayed or refused (${refused} so far)` : 'are delayed';
    return {
      source,
      message: `The node is overloaded, and ${this.#kind} ${effect}. The largest share, ${share}%, is that of ${source}`,
    };
  }

  #add({ source, name = source, cost }: Work): void {
    const period = Math.floor(this.#deps.clock.monotonicMs() / periodMs);
    if (period !== this.#period)
      this.#costs = [new Map(), period === this.#period + 1 ? this.#costs[0] : new Map()];
    this.#period = period;
    const [[costs], key] = [this.#costs, name.slice(0, nameLengthMax)];
    costs.set(key, (costs.get(key) ?? 0) + Math.max(1, cost));
    if (costs.size > namesMax)
      this.#costs[0] = new Map([...costs].sort(([, a], [, b]) => b - a).slice(0, namesMax / 2));
  }

  #strain(refused: number): void {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs - this.#episode.lastMs > periodMs)
      this.#episode = { firstMs: nowMs, lastMs: nowMs, refused: 0, isReported: false };
    const episode = this.#episode;
    episode.lastMs = nowMs;
    episode.refused += refused;
    if (episode.isReported || (refused === 0 && nowMs - episode.firstMs < lastingMs)) return;
    episode.isReported = true;
    this.#deps.log.warn({ work: this.#kind }, this.overload?.message);
  }
}

const reporters = new WeakMap<Registry, (kind: WorkKind) => Load>();

/** There is one for each registry and kind. */
export function overloadReporter(kind: WorkKind, deps: Deps): EntranceObserver {
  const reporter = reporters.get(deps.registry) ?? newReporter(deps);
  reporters.set(deps.registry, reporter);
  return reporter(kind);
}

function newReporter({ registry, clock, log }: Deps): (kind: WorkKind) => Load {
  const loads = new Map<WorkKind, Load>();
  const byWork = { labelNames: ['work'], registers: [registry] };
  const waits = new Counter({
    name: 'torchring_admission_wait_seconds_total',
    help: 'Time that work waited before it was admitted.',
    ...byWork,
  });
  const refusals = new Counter({
    name: 'torchring_admission_refusals_total',
    help: 'Requests, queries and scrapes that were refused or skipped because the node was overloaded.',
    ...byWork,
  });
  new Gauge({
    name: 'torchring_overload_info',
    help: 'A constant 1 for each kind of work that is overloaded, with the source that takes most.',
    labelNames: ['work', 'source'],
    aggregator: 'max',
    registers: [registry],
    collect(): void {
      this.reset();
      for (const [work, { overload }] of loads) if (overload) this.set({ work, source: overload.source }, 1);
    },
  });
  Problems.of(registry).watch(() =>
    [...loads.values()].flatMap(({ overload }) =>
      overload ? [{ code: 'overloaded', severity: 'warning', message: overload.message }] : [],
    ),
  );
  return (kind) => {
    const load = loads.get(kind) ?? new Load(kind, { registry, clock, log, waits, refusals });
    loads.set(kind, load);
    for (const counter of [waits, refusals]) counter.inc({ work: kind }, 0);
    return load;
  };
}
