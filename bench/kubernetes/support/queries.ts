/** Sends queries as Grafana does, and compares their results. */
import { conditionOperands } from '../../../src/tools/compare/expressions.ts';
import { columnsOf, type Result } from '../../../src/tools/compare/results.ts';
import { judge } from '../../../src/tools/compare/values.ts';
import { dashboardRangeMs, type Query, type RuleGroup } from './inputs.ts';

/** A browser's connections to one server. */
const queriesAtOnce = 6;

export interface Response {
  readonly body: string;
  readonly ms: number;
}

function periodOf({ stepMs }: Query, timeMs: number): { startMs: number; endMs: number; stepMs: number } {
  if (stepMs === undefined) return { startMs: timeMs, endMs: timeMs, stepMs: 1 };
  const endMs = timeMs - (timeMs % stepMs);
  return { startMs: endMs - dashboardRangeMs, endMs, stepMs };
}

async function send(url: string, query: Query, timeMs: number): Promise<Response> {
  const { startMs, endMs, stepMs } = periodOf(query, timeMs);
  const times = query.stepMs === undefined ? { time: endMs } : { start: startMs, end: endMs, step: stepMs };
  const form = new URLSearchParams({ query: query.expr, nocache: '1' });
  for (const [name, ms] of Object.entries(times)) form.set(name, String(ms / 1000));
  const beganMs = performance.now();
  const response = await fetch(`${url}/api/v1/${'time' in times ? 'query' : 'query_range'}`, {
    method: 'POST',
    body: form,
  });
  const body = await response.text();
  if (!response.ok || body.includes('incomplete answer:'))
    throw new Error(`Query ${query.expr} failed with status ${response.status}: ${body.slice(-300)}`);
  return { body, ms: performance.now() - beganMs };
}

export async function sendAll(url: string, queries: readonly Query[], timeMs: number): Promise<Response[]> {
  const responses: Response[] = [];
  const waiting = queries.entries();
  const client = async (): Promise<void> => {
    for (const [i, query] of waiting) responses[i] = await send(url, query, timeMs);
  };
  await Promise.all(Array.from({ length: queriesAtOnce }, client));
  return responses;
}

const resultOf = (body: string): Result => (JSON.parse(body) as { data: Result }).data;

export async function instant(url: string, expr: string, timeMs: number): Promise<Result['result']> {
  return resultOf((await send(url, { expr, stepMs: undefined }, timeMs)).body).result;
}

/** Each rule's expression. Most alerts have an empty result, so the operands of their conditions are added. */
export function ruleQueries(groups: readonly RuleGroup[]): Query[] {
  const texts = groups
    .flatMap(({ rules }) => rules)
    .flatMap(({ expr, alert }) => [expr, ...(alert === undefined ? [] : conditionOperands(expr))]);
  return Array.from(new Set(texts), (expr) => ({ expr, stepMs: undefined }));
}

/** Describes the first difference that is more than rounding, if there is one. */
export function difference(query: Query, timeMs: number, expected: string, got: string): string | undefined {
  if (expected === got) return undefined;
  const setting = { ...periodOf(query, timeMs), isExact: true, ignored: [], tolerance: 0, lagSteps: 0 };
  const [first] = judge(
    columnsOf(resultOf(expected), setting),
    columnsOf(resultOf(got), setting),
    setting,
  ).mismatches;
  return (
    first &&
    `${query.expr}: ${first.series} is ${first.values[1]} instead of ${first.values[0]} at step ${first.step}`
  );
}
