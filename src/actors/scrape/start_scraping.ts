/** Creates a worker's scrape manager, and the staleness module that it shares with the rule groups. */
import type { Staleness } from '../../collect/staleness/index.ts';
import type { KnownGap } from '../../lib/model/index.ts';
import { createStaleness, markerAccess, type StalenessParts } from '../worker/writer_storage.ts';
import { ScrapeGaps } from './scrape_gaps.ts';
import { type ScrapeDeps, ScrapeManager } from './scrape_manager.ts';

type Settings = Pick<ScrapeDeps, 'version' | 'clusterName'> & {
  readonly limits: { readonly lookbackMs: number };
};

export function startScraping(
  parts: Omit<StalenessParts & ScrapeDeps, keyof Settings | 'staleness' | 'lookbackMs'> & {
    readonly reportGap: (gap: KnownGap) => void;
  },
  { version, clusterName, limits }: Settings,
): { readonly scrapes: ScrapeManager; readonly staleness: Staleness } {
  const { view, hosted, router } = parts;
  const storage = { ...parts, lookbackMs: limits.lookbackMs };
  const staleness = createStaleness(storage);
  const { read } = markerAccess(storage);
  const gaps = new ScrapeGaps({ ...parts, staleness, read, shardOf: (labels) => router.shardOf(labels) });
  staleness.onVanished = (writer) => gaps.interrupted(writer, parts.clock.nowMs());
  staleness.onGap = parts.reportGap;
  const scrapes = new ScrapeManager(view, hosted, router, {
    ...parts,
    staleness,
    gaps,
    version,
    clusterName,
  });
  return { scrapes, staleness };
}
