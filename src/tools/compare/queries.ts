/** Runs the queries of rules and dashboards on both servers. */
import { formatDuration, formatFloat, type Labels } from '../../lib/model/index.ts';
import { traitsOf } from './expressions.ts';
import { type Counterparts, counterpartsOf, exampleOf } from './label_differences.ts';
import { columnsOf, type Result, ranked } from './results.ts';
import { both, type Pair, type Reply, sideNames, timeParameter } from './server.ts';
import { type Difference, isIgnored, labelsOf, type Period, type Setting, timeText } from './setting.ts';
import { judge, type Mismatch, type Strictness } from './values.ts';

export interface Query {
  readonly expr: string;
  /** The rule or panel. */
  readonly source: string;
}

/** `empty` and `failed`: on both servers. `history`: differs, but one server lacks older samples that the query reads. */
export type Outcome = 'equal' | 'close' | 'different' | 'empty' | 'failed' | 'history';

export interface QueryReport extends Difference {
  readonly expr: string;
  readonly outcome: Outcome;
  readonly ms: Pair<number>;
  /** Present if the results differ only in labels, for example `label "cluster" is only on A`. */
  readonly labelDifference?: string;
}

const examplesMax = 2;

/** Both servers returned data, and it matched. */
export const hasAgreed = ({ outcome }: QueryReport): boolean => outcome === 'equal' || outcome === 'close';

export const isMuchSlower = ([a, b]: Pair<number>): boolean => b > 2 * a && b > a + 100;

/** The lines that say which server failed or returned an incomplete result. */
export function troubleOf(replies: Pair<Reply<unknown>>): string[] {
  return replies.flatMap(({ data, error, warnings }, side) => {
    const incomplete = warnings.filter((warning) => warning.startsWith('incomplete answer:'));
    return data === undefined
      ? [`${sideNames[side]} failed: ${error}`]
      : incomplete.map((text) => `${sideNames[side]}: ${text}`);
  });
}

function mismatchText({ series, step, values, onlyOn }: Mismatch, { startMs, stepMs }: Period): string {
  if (onlyOn !== undefined) return `${series} is only on ${sideNames[onlyOn]}`;
  const [a, b] = values.map((value) => (value === undefined ? 'no value' : formatFloat(value)));
  return `${series} at ${timeText(startMs + step * stepMs)}: A ${a}, B ${b}`;
}

export class QueryComparer {
  readonly #setting: Setting;
  readonly #recorded: ReadonlyMap<string, string>;
  readonly #lackingHistory = new Map<number, string | undefined>();

  /** `recorded`: the expressions of recording rules by name. */
  constructor(setting: Setting, recorded: ReadonlyMap<string, string>) {
    this.#recorded = recorded;
    this.#setting = setting;
  }

  /** One at a time, so that the load stays low and the timings are comparable. Equal expressions run once. */
  async compareAll(queries: readonly Query[]): Promise<QueryReport[]> {
    const distinct = [...Map.groupBy(queries, ({ expr }) => expr.trim()).values()];
    const reports: QueryReport[] = [];
    for (const same of distinct) {
      this.#setting.progress('queries', reports.length, distinct.length);
      const { expr, source } = same[0] as Query;
      const subject = same.length === 1 ? source : `${source} (and ${same.length - 1} more)`;
      const replies = await this.#run(expr);
      const ms = await this.#time(expr, replies);
      reports.push({ subject, expr, ...(await this.#judge(expr, replies)), ms });
    }
    return reports;
  }

  /** A query that seems much slower on B gets a second run on both: one measurement is easily disturbed. */
  async #time(expr: string, first: Pair<Reply<unknown>>): Promise<Pair<number>> {
    const isDoubtful = isMuchSlower([first[0].ms, first[1].ms]) && troubleOf(first).length === 0;
    const second = isDoubtful ? await this.#run(expr) : first;
    const best = (side: 0 | 1): number => Math.round(Math.min(first[side].ms, second[side].ms) * 10) / 10;
    return [best(0), best(1)];
  }

  #run(query: string): Promise<Pair<Reply<Result>>> {
    const { servers, startMs, endMs, stepMs } = this.#setting;
    const range = { start: timeParameter(startMs), end: timeParameter(endMs), step: timeParameter(stepMs) };
    return both(servers, (server) => server.query<Result>('query_range', { query, ...range }));
  }

  async #judge(
    expr: string,
    replies: Pair<Reply<Result>>,
  ): Promise<Pick<QueryReport, 'outcome' | 'details' | 'labelDifference'>> {
    const setting = this.#setting;
    const [{ data: first }, { data: second }] = replies;
    const trouble = troubleOf(replies);
    if (first === undefined || second === undefined || trouble.length > 0)
      return { outcome: (first ?? second) === undefined ? 'failed' : 'different', details: trouble };
    const [a, b] = [columnsOf(first, setting), columnsOf(second, setting)];
    const strictness = { ...setting, lagSteps: Math.ceil(setting.lagMs / setting.stepMs) };
    const { series, isEqual, mismatches } = judge(a, b, strictness);
    if (series === 0) return { outcome: 'empty', details: [] };
    if (mismatches.length === 0) return { outcome: isEqual ? 'equal' : 'close', details: [] };
    const { reachMs, hasTies } = traitsOf(expr, this.#recorded);
    if (hasTies && judge(ranked(a), ranked(b), strictness).mismatches.length === 0)
      return { outcome: 'close', details: ['The values agree, but belong to other series'] };
    const lacking = setting.isExact ? undefined : await this.#sideWithoutHistory(reachMs);
    if (lacking !== undefined)
      return {
        outcome: 'history',
        details: [`${lacking} has no samples ${formatDuration(reachMs)} before the start`],
      };
    return { outcome: 'different', ...this.#describe(first, second, strictness) };
  }

  /** Series that differ in a label are compared with each other, so that the label is named once. */
  #describe(
    first: Result,
    second: Result,
    strictness: Strictness,
  ): Pick<QueryReport, 'details' | 'labelDifference'> {
    const setting = this.#setting;
    const labelsIn = ({ result }: Result): Labels[] =>
      result.map(({ metric }) => labelsOf(metric)).filter((labels) => !isIgnored(setting, labels));
    const pairs = counterpartsOf([labelsIn(first), labelsIn(second)]);
    const onA = new Map(pairs.map(({ labels: [a, b] }) => [b.key(), a.toRecord()]));
    const result = second.result.map((one) => ({
      ...one,
      metric: onA.get(labelsOf(one.metric).key()) ?? one.metric,
    }));
    const { series, mismatches } = judge(
      columnsOf(first, setting),
      columnsOf({ result }, setting),
      strictness,
    );
    const byDifference = Map.groupBy(pairs, ({ difference }) => difference);
    const details = [...byDifference].flatMap(([difference, all]) => [
      `In ${all.length} of ${series} series, ${difference}`,
      `For example: ${exampleOf(all[0] as Counterparts)}`,
    ]);
    if (mismatches.length === 0)
      return { details, labelDifference: [...byDifference.keys()].sort().join('; ') };
    const examples = mismatches.slice(0, examplesMax).map((one) => mismatchText(one, setting));
    return { details: [...details, `${mismatches.length} of ${series} series differ`, ...examples] };
  }

  /** The server that began to scrape later than the other, if it did so within `reachMs` before the start. */
  async #sideWithoutHistory(reachMs: number): Promise<string | undefined> {
    if (reachMs === 0) return undefined;
    if (!this.#lackingHistory.has(reachMs)) {
      const { servers, startMs } = this.#setting;
      const stepMs = Math.max(1_000, Math.ceil(reachMs / 100));
      const range = {
        start: timeParameter(startMs - reachMs),
        end: timeParameter(startMs),
        step: timeParameter(stepMs),
      };
      const [a = 0, b = 0] = await both(servers, async (server) => {
        const { data } = await server.query<Result>('query_range', { query: 'count(up)', ...range });
        return data?.result[0]?.values?.[0]?.[0] ?? Number.POSITIVE_INFINITY;
      });
      this.#lackingHistory.set(
        reachMs,
        Math.abs(a - b) * 1000 > this.#setting.lagMs ? sideNames[a > b ? 0 : 1] : undefined,
      );
    }
    return this.#lackingHistory.get(reachMs);
  }
}
