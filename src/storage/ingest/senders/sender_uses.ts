/** Which redundant senders a site has, and which is in use. */

export interface SenderUse {
  readonly site: Readonly<Record<string, string>>;
  readonly sender: string;
  /** The series that it sends, and those for which it is in use. */
  series: number;
  seriesInUse: number;
  newestMs: number;
}

/** One entry per site and sender, sorted. */
export function mergeUses(uses: readonly SenderUse[]): SenderUse[] {
  const groups = Map.groupBy(uses, ({ site, sender }) => JSON.stringify([site, sender]));
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) =>
      same.reduce((a, b) => ({
        site: a.site,
        sender: a.sender,
        series: a.series + b.series,
        seriesInUse: a.seriesInUse + b.seriesInUse,
        newestMs: Math.max(a.newestMs, b.newestMs),
      })),
    );
}
