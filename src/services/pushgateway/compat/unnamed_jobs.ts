/** Release 0.3.0 names no job in its scrapes or in its record of them. The job with the longest interval stands in. */
export function presumedJob(intervalsMs: ReadonlyMap<string, number>): string {
  return [...intervalsMs].sort(([, a], [, b]) => b - a)[0]?.[0] ?? '';
}
