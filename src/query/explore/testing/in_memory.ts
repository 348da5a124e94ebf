/** Runs the requests of the Explore API with the real engine, over series in memory. */
import { systemClock } from '../../../lib/base/index.ts';
import { matchesAll, type SeriesColumns } from '../../../lib/model/index.ts';
import { plannedReads } from '../../distributed/index.ts';
import { Engine, parseSelector } from '../../promql/index.ts';
import { GivenStorage } from '../../promql/testing/storage.ts';
import type { LookupSpec, QueryLimits } from '../../serving/index.ts';
import { explore } from '../explore.ts';
import type { ExploreDeps } from '../reader.ts';
import type { ExploreSpec } from '../types.ts';

const defaults: QueryLimits = { samplesMax: 50_000_000, timeoutMs: 600_000, lookbackMs: 300_000 };

function lookUp(
  series: readonly SeriesColumns[],
  { what, label, selectors, fromMs, toMs, limit }: LookupSpec,
): unknown[] {
  const matchers = selectors.flatMap((text) => parseSelector(text));
  const found = series
    .filter(({ labels }) => matchesAll(matchers, labels))
    .filter(({ timestamps }) => timestamps.some((time) => time >= fromMs && time <= toMs))
    .map(({ labels }) => labels);
  if (what === 'series') return found.slice(0, limit).map((labels) => labels.toRecord());
  const texts = found.flatMap((labels) =>
    what === 'labelNames' ? Object.keys(labels.toRecord()) : labels.get(label) || [],
  );
  return [...new Set(texts)].sort().slice(0, limit);
}

interface Options {
  readonly limits?: Partial<QueryLimits>;
  readonly signal?: AbortSignal;
  /** Called before each query. Returns its warnings. */
  readonly onQuery?: (expr: string) => string[];
}

export async function exploreIn<T>(
  series: readonly SeriesColumns[],
  task: ExploreSpec['task'],
  { limits, signal = new AbortController().signal, onQuery }: Options = {},
): Promise<{ data: T; warnings: readonly string[] }> {
  const engine = new Engine({ limits: defaults, clock: systemClock });
  const storage = new GivenStorage(series);
  const deps: ExploreDeps = {
    clock: systemClock,
    signal,
    queries: {
      parse: (text) => engine.parse(text),
      plannedReads: (spec) => plannedReads(engine, engine.parse(spec.expr), spec, {}),
      async run(spec) {
        const warnings = onQuery?.(spec.expr) ?? [];
        const result = await engine.evaluate(spec.expr, spec, { storage }, signal, { limits: spec.limits });
        return { ...result, warnings: [...result.warnings, ...warnings], isUnsettled: false };
      },
    },
    lookups: {
      answer: async (spec) => ({
        data: Buffer.from(JSON.stringify(lookUp(series, spec))),
        warnings: [],
        infos: [],
      }),
    },
  };
  const { data, warnings } = await explore(
    { task, limits: { ...defaults, ...limits }, partialResponse: true },
    deps,
  );
  return { data: JSON.parse(Buffer.from(data).toString()), warnings };
}
