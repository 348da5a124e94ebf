/**
 * How often "What changed?" names the guilty service of a recorded incident among its first one, three and five, for the four
 * minutes after the fault began. TORCHRING_RECORDINGS_DIR has the recordings: see bench/workload/recordings.ts.
 * The peer ranks services by their largest deviation from the mean of the same baseline, in standard deviations.
 */
import type { SeriesColumns } from '../../src/lib/model/index.ts';
import type { ChangesView } from '../../src/query/explore/index.ts';
import { exploreIn } from '../../src/query/explore/testing/in_memory.ts';
import type { Figure } from '../figure.ts';
import { type Fault, recordingsIn } from '../workload/recordings.ts';

const rangeMs = 240_000;

/** In the order of the page: the groups, the changes, and the slight ones behind "Show more". */
const namedServices = ({ groups, changes, slightChanges }: ChangesView): string[] => [
  ...groups.filter(({ label }) => label === 'service').map(({ value }) => value),
  ...[...changes, ...slightChanges].flatMap(({ labels }) => labels['service'] ?? []),
];

function byLargestDeviation(series: readonly SeriesColumns[], start: number, view: ChangesView): string[] {
  const mean = (values: Float64Array): number => values.reduce((sum, one) => sum + one, 0) / values.length;
  const scored = series.map(({ labels, timestamps, values }) => {
    const between = (from: number, to: number): Float64Array =>
      values.filter(
        (_, at) => (timestamps[at] as number) > 1000 * from && (timestamps[at] as number) <= 1000 * to,
      );
    const before = between(view.baselineStart - view.step, start);
    const usual = mean(before);
    const deviation = Math.sqrt(mean(before.map((value) => (value - usual) ** 2)));
    const largest = Math.max(0, ...between(start, view.end).map((value) => Math.abs(value - usual)));
    return { service: labels.get('service'), score: deviation > 1e-12 ? largest / deviation : 0 };
  });
  return scored.sort((a, b) => b.score - a.score).map(({ service }) => service);
}

async function ranksOf({ service, kind, startMs }: Fault, series: readonly SeriesColumns[]) {
  const task = {
    selector: '{job="recorded"}',
    startMs,
    endMs: startMs + rangeMs,
    limit: 20,
    types: new Map(),
  };
  const { data } = await exploreIn<ChangesView>(series, { kind: 'changes', ...task });
  const rankIn = (named: string[]): number =>
    [...new Set(named)].indexOf(service) + 1 || Number.POSITIVE_INFINITY;
  return {
    kind,
    standingOut: rankIn(namedServices({ ...data, slightChanges: [] })),
    own: rankIn(namedServices(data)),
    simple: rankIn(byLargestDeviation(series, startMs / 1000, data)),
  };
}

export default async function* recorded(): AsyncGenerator<Figure> {
  const directory = process.env['TORCHRING_RECORDINGS_DIR'];
  if (!directory) {
    process.stderr.write('  skipped: set TORCHRING_RECORDINGS_DIR to a directory of recorded incidents\n');
    return;
  }
  for (const { name, series, faults } of recordingsIn(directory)) {
    const all = await Promise.all(faults.map((fault) => ranksOf(fault, series)));
    yield {
      figure: `${name}, without slight changes: among the first 5`,
      value: all.filter(({ standingOut }) => standingOut <= 5).length,
      unit: `of ${all.length} incidents`,
    };
    const byKind = Map.groupBy(all, ({ kind }) => kind.replace(/_.*/, ''));
    for (const [kind, ranks] of [['all', all] as const, ...byKind])
      for (const first of [1, 3, 5])
        yield {
          figure: `${name}, ${kind}: among the first ${first}`,
          value: ranks.filter(({ own }) => own <= first).length,
          unit: `of ${ranks.length} incidents`,
          peer: 'largest deviation',
          peerValue: ranks.filter(({ simple }) => simple <= first).length,
        };
  }
}
