/** Finds the moments at which a node served a class of work while it refused a more important one for lack of memory. */

/** The most important comes first. */
export const workClasses = ['stored series', 'rules', 'new series', 'large queries'] as const;
export type WorkClass = (typeof workClasses)[number];

/** A request that was served, or refused for lack of memory. */
export interface Outcome {
  readonly work: WorkClass;
  readonly isServed: boolean;
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Memory that runs out refuses one request while another is just finishing. So a request counts only if it began after a refusal
 * of an earlier class, and ended before that class's next request, which was refused too.
 */
export function inversions(outcomes: readonly Outcome[]): string[] {
  const found: string[] = [];
  for (const [rank, work] of workClasses.entries()) {
    const own = outcomes.filter((one) => one.work === work).sort((a, b) => a.startMs - b.startMs);
    const later = outcomes.filter((one) => one.isServed && workClasses.indexOf(one.work) > rank);
    for (const [i, first] of own.entries()) {
      const next = own[i + 1];
      if (first.isServed || next === undefined || next.isServed) continue;
      const served = later.find(({ startMs, endMs }) => startMs >= first.endMs && endMs <= next.endMs);
      if (served !== undefined) found.push(`${served.work} before ${work}`);
    }
  }
  return found;
}
