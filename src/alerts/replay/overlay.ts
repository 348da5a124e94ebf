/** Lets a query read the results of recording rules that are not stored, in place of those that are. */
import {
  type Labels,
  matchesAll,
  type SeriesColumns,
  type SeriesScope,
  scopeTest,
  seriesWithin,
} from '../../lib/model/index.ts';
import type { ExternalSeries } from '../../query/distributed/index.ts';
import { outputMatchers, type ReplayedRule } from './replayed_rules.ts';

export function overlayOf(
  results: ReadonlyMap<ReplayedRule, readonly SeriesColumns[]>,
  scope: SeriesScope | undefined,
  remote: ExternalSeries | undefined,
): ExternalSeries {
  const isReadable = scopeTest(scope ?? [[]]);
  const outputs = Array.from(results.keys(), (rule) => ({
    matchers: outputMatchers(rule),
    isOwn: scopeTest(rule.group.confinement?.writes ?? [[]]),
  }));
  const hides = (labels: Labels): boolean =>
    outputs.some(({ matchers, isOwn }) => matchesAll(matchers, labels) && isOwn(labels));
  return {
    hides,
    warnings: remote?.warnings ?? new Set(),
    async select(request, signal) {
      const own = Array.from(results.values(), (series) =>
        series
          .filter(({ labels }) => matchesAll(request.matchers, labels) && isReadable(labels))
          .map((one) => seriesWithin(one, request.fromMs, request.toMs))
          .filter(({ timestamps }) => timestamps.length > 0),
      );
      const others = (await remote?.select(request, signal)) ?? [];
      return [...own, ...others.map((series) => series.filter(({ labels }) => !hides(labels)))];
    },
  };
}
