/** Reduces a failing schedule to what its failure needs. */
import type { HistoryOptions } from './history.ts';

const withoutOne = <T>(all: readonly T[] = []): T[][] => all.map((_, i) => all.toSpliced(i, 1));

function simpler({
  features = [],
  aimed,
  rounds,
  pace,
  workers = 1,
  liftsPolicy,
}: HistoryOptions): Partial<HistoryOptions>[] {
  return [
    ...withoutOne(rounds).map((rest) => ({ rounds: rest })),
    ...withoutOne(aimed).map((rest) => ({ aimed: rest })),
    ...withoutOne(features).map((rest) => ({ features: rest })),
    ...rounds.flatMap((round, i) => withoutOne(round).map((rest) => ({ rounds: rounds.with(i, rest) }))),
    ...(['copyMs', 'diskMs', 'threadMs'] as const).flatMap((name) =>
      pace?.[name] ? { pace: { ...pace, [name]: 0 } } : [],
    ),
    ...(workers > 1 ? [{ workers: 1 }] : []),
    ...(liftsPolicy ? [{ liftsPolicy: false }] : []),
  ];
}

/** Tries each simplification once, and keeps those with which the schedule still fails. */
export async function shrink(
  failing: HistoryOptions,
  fails: (schedule: HistoryOptions) => Promise<boolean>,
): Promise<HistoryOptions> {
  let smallest = failing;
  for (let at = 0; at < simpler(smallest).length;) {
    const candidate = { ...smallest, ...simpler(smallest)[at] };
    if (await fails(candidate)) smallest = candidate;
    else at++;
  }
  return smallest;
}
