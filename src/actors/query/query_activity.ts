/** The queries that a node is running, and those that recently took the most time. */
import type { Clock } from '../../lib/base/index.ts';

export interface QueryIdentity {
  readonly query: string;
  /** 0 for an instant query. */
  readonly rangeSeconds: number;
  /** The client's address or the rule group. */
  readonly source: string;
  /** As the client names it. All but the UID may be empty. */
  readonly dashboard?: Readonly<Record<'uid' | 'title' | 'panelId' | 'panelTitle', string>>;
}

interface QueryCost extends QueryIdentity {
  readonly count: number;
  readonly errors: number;
  readonly totalSeconds: number;
  readonly maxSeconds: number;
  readonly samples: number;
}

export interface QueryActivityReport {
  readonly running: readonly (QueryIdentity & { readonly node: string; readonly elapsedSeconds: number })[];
  readonly top: readonly QueryCost[];
}

/** Costs cover the current period and the one before it. */
const periodMs = 30 * 60_000;
const trackedMax = 1_000;
const reportedMax = 100;
const leadersMax = 20;
const queryLengthMax = 4_096;

function addCost(costs: Map<string, QueryCost>, cost: QueryCost): void {
  const key = `${cost.rangeSeconds} ${cost.dashboard?.uid ?? ''} ${cost.query}`;
  const known = costs.get(key);
  costs.set(key, known === undefined ? cost : sum(known, cost));
}

function sum(a: QueryCost, b: QueryCost): QueryCost {
  return {
    // The source and the maximum are those of the slowest run.
    ...(a.maxSeconds >= b.maxSeconds ? a : b),
    count: a.count + b.count,
    errors: a.errors + b.errors,
    totalSeconds: a.totalSeconds + b.totalSeconds,
    samples: a.samples + b.samples,
  };
}

const otherMeasures: readonly ((cost: QueryCost) => number)[] = [
  ({ count }) => count,
  ({ errors }) => errors,
  ({ samples }) => samples,
  ({ maxSeconds }) => maxSeconds,
  ({ totalSeconds, count }) => totalSeconds / count,
];

/** The first `limit` by total time. The leaders by each other measure follow, so that the list can be sorted by it. */
function costliest(costs: Iterable<QueryCost>, limit: number): Map<string, QueryCost> {
  const sums = new Map<string, QueryCost>();
  for (const cost of costs) addCost(sums, cost);
  const byTotal = [...sums].sort(([, a], [, b]) => b.totalSeconds - a.totalSeconds);
  const leaders = new Set(
    otherMeasures.flatMap((measure) =>
      byTotal.toSorted(([, a], [, b]) => measure(b) - measure(a)).slice(0, leadersMax),
    ),
  );
  return new Map(byTotal.filter((entry, rank) => rank < limit || leaders.has(entry)));
}

export function mergeQueryActivity(reports: readonly QueryActivityReport[]): QueryActivityReport {
  const costs = reports.flatMap(({ top }) => top);
  return {
    running: reports.flatMap(({ running }) => running).sort((a, b) => b.elapsedSeconds - a.elapsedSeconds),
    top: [...costliest(costs, reportedMax).values()],
  };
}

/** Copies the text, because a slice would keep the whole of a long query in memory. */
export function shortened(query: string): string {
  return query.length > queryLengthMax ? `${Buffer.from(query.slice(0, queryLengthMax))}…` : query;
}

export class QueryActivity {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #startedMs = new Map<readonly QueryIdentity[], number>();
  #period = 0;
  #current = new Map<string, QueryCost>();
  #previous = new Map<string, QueryCost>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Lists the query as running until the returned function is called. Time in the queue is not part of its cost. */
  begin(
    query: QueryIdentity,
  ): (outcome: { samples: number; queueSeconds: number; hasFailed: boolean }) => void {
    const startedMs = this.#clock.monotonicMs();
    const running = this.listRunning([query]);
    return ({ samples, queueSeconds, hasFailed }) => {
      running.end();
      const seconds = (this.#clock.monotonicMs() - startedMs) / 1000 - queueSeconds;
      this.add(query, { seconds, samples, hasFailed });
    };
  }

  listRunning(queries: readonly QueryIdentity[]): { end(): void } {
    this.#startedMs.set(queries, this.#clock.monotonicMs());
    return { end: () => void this.#startedMs.delete(queries) };
  }

  /** Counts a query that has ended. */
  add(
    { query, rangeSeconds, source, dashboard }: QueryIdentity,
    { seconds, samples, hasFailed }: { seconds: number; samples: number; hasFailed: boolean },
  ): void {
    this.#rotate();
    addCost(this.#current, {
      query: shortened(query),
      rangeSeconds,
      source,
      ...(dashboard && { dashboard }),
      count: 1,
      errors: Number(hasFailed),
      totalSeconds: seconds,
      maxSeconds: seconds,
      samples,
    });
    if (this.#current.size > trackedMax) this.#current = costliest(this.#current.values(), trackedMax / 2);
  }

  report(node: string): QueryActivityReport {
    this.#rotate();
    const nowMs = this.#clock.monotonicMs();
    const running = [...this.#startedMs].flatMap(([queries, startedMs]) =>
      queries.map((one) => ({
        ...one,
        query: shortened(one.query),
        node,
        elapsedSeconds: (nowMs - startedMs) / 1000,
      })),
    );
    return mergeQueryActivity([{ running, top: [...this.#previous.values(), ...this.#current.values()] }]);
  }

  #rotate(): void {
    const period = Math.floor(this.#clock.monotonicMs() / periodMs);
    if (period === this.#period) return;
    this.#previous = period === this.#period + 1 ? this.#current : new Map();
    this.#current = new Map();
    this.#period = period;
  }
}
