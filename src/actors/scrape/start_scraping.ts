/** Creates a worker's scrape manager, and the staleness module that it shares with the rule groups. */
import type { Staleness } from '../../collect/staleness/index.ts';
import { createStaleness, type StalenessParts } from '../worker/writer_storage.ts';
import { type ScrapeDeps, ScrapeManager } from './scrape_manager.ts';

type Settings = Pick<ScrapeDeps, 'version' | 'clusterName'> & {
  readonly limits: { readonly lookbackMs: number };
};

export function startScraping(
  parts: Omit<StalenessParts & ScrapeDeps, keyof Settings | 'staleness' | 'lookbackMs'>,
  { version, clusterName, limits }: Settings,
): { readonly scrapes: ScrapeManager; readonly staleness: Staleness } {
  const { view, hosted, router } = parts;
  const staleness = createStaleness({ ...parts, lookbackMs: limits.lookbackMs });
  const scrapes = new ScrapeManager(view, hosted, router, { ...parts, staleness, version, clusterName });
  return { scrapes, staleness };
}
