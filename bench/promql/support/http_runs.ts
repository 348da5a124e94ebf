/** Queries over HTTP; what an empty query takes is taken off. */
import { type BenchQuery, chosenQueries, rangeMs } from './queries.ts';
import { type Run, repeatInTurn, type Timed } from './repeat.ts';

/** A server, or one of several that work together, and what they have used. */
export interface Asked {
  readonly url: string;
  readonly cpuSeconds: () => number;
}

/** For each query, one result per server. */
export async function* askInTurn(all: readonly Asked[], endMs: number): AsyncGenerator<Timed[]> {
  const idle = await askOften(all, { name: 'empty', text: 'nothing' }, endMs);
  for (const query of chosenQueries()) {
    const timed = await askOften(all, query, endMs);
    yield timed.map((one, i) => ({ ...one, medianMs: one.medianMs - (idle[i]?.medianMs ?? 0) }));
  }
}

function askOften(all: readonly Asked[], query: BenchQuery, endMs: number): Promise<Timed[]> {
  return repeatInTurn(
    query,
    all.map((asked) => ({ run: () => ask(asked, query, endMs), cpuSeconds: asked.cpuSeconds })),
  );
}

/** Rejects unless it is answered. */
export async function ask({ url }: Asked, query: BenchQuery, endMs: number): Promise<Run> {
  const { text, stepMs } = query;
  const parameters =
    stepMs === undefined
      ? { query: text, time: String(endMs / 1000) }
      : {
          query: text,
          start: String((endMs - rangeMs) / 1000),
          end: String(endMs / 1000),
          step: String(stepMs / 1000),
        };
  // VictoriaMetrics would answer from what it has computed before; others know no such parameter.
  const asked = new URLSearchParams({ ...parameters, nocache: '1' });
  const path = stepMs === undefined ? 'query' : 'query_range';
  const response = await fetch(`${url}/api/v1/${path}?${asked}`);
  const body = await response.text();
  if (!response.ok) throw new Error(`${text}: ${response.status} ${body.slice(0, 300)}`);
  return { bytes: body.length };
}
