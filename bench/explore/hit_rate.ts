/**
 * How often "What changed?" has the cause of a generated incident among its first five results, in a job of 3,000 series.
 * It runs the engine in this process. Seeds below 1,000 are for working on the measure, and are not used here.
 */
import type { ChangesView } from '../../src/query/explore/index.ts';
import { exploreIn } from '../../src/query/explore/testing/in_memory.ts';
import type { Figure } from '../figure.ts';
import { generateIncident, type IncidentKind, incidentKinds } from '../workload/incidents.ts';

const [firstSeed, seedsPerKind, series, endMs] = [1_000, 25, 3_000, 1_800_000_000_000];

export interface Outcome {
  /** From 1, or infinite if the cause is not listed. */
  readonly rank: number;
  /** Whether its label values are exactly those of the incident. */
  readonly isExact: boolean;
  readonly description: string;
  readonly view: ChangesView;
}

export async function rankOfCause(seed: number, kind: IncidentKind | 'none'): Promise<Outcome> {
  const incident = generateIncident(seed, kind, series, endMs);
  const task = { selector: '{job="app"}', startMs: incident.startMs, endMs, limit: 20, types: new Map() };
  const { data: view } = await exploreIn<ChangesView>(incident.series, { kind: 'changes', ...task });
  const at = view.changes.findIndex(
    ({ metric }) => metric.replace(/_(total|count|sum|bucket)$/, '') === incident.family,
  );
  const text = (labels: object = {}): string => String(Object.entries(labels).sort());
  return {
    rank: at < 0 ? Number.POSITIVE_INFINITY : at + 1,
    isExact: at >= 0 && text(view.changes[at]?.labels) === text(incident.labels),
    description: incident.description,
    view,
  };
}

const topScore = (outcomes: readonly Outcome[]): number =>
  Float64Array.from(outcomes, ({ view }) => view.changes[0]?.score ?? 0).sort()[
    outcomes.length >> 1
  ] as number;

export default async function* hitRate(): AsyncGenerator<Figure> {
  for (const [index, kind] of incidentKinds.entries()) {
    const outcomes: Outcome[] = [];
    for (let at = 0; at < seedsPerKind; at++)
      outcomes.push(await rankOfCause(firstSeed + index * seedsPerKind + at, kind));
    const share = (name: string, test: (outcome: Outcome) => boolean): Figure => ({
      figure: `${kind}: ${name}`,
      unit: '%',
      value: (100 * outcomes.filter(test).length) / outcomes.length,
    });
    yield share('among the first five', ({ rank }) => rank <= 5);
    yield share('first', ({ rank }) => rank === 1);
    yield share('with exactly its label values', ({ isExact }) => isExact);
    yield { figure: `${kind}: median of the top scores`, unit: '', value: topScore(outcomes) };
  }
  const quiet: Outcome[] = [];
  for (let at = 0; at < seedsPerKind; at++) quiet.push(await rankOfCause(firstSeed + at, 'none'));
  const empty = quiet.filter(({ view }) => view.changes.length === 0);
  yield { figure: 'no incident: nothing listed', unit: '%', value: (100 * empty.length) / quiet.length };
  yield { figure: 'no incident: median of the top scores', unit: '', value: topScore(quiet) };
}
