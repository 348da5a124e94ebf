import { parseDuration } from '../../lib/model/index.ts';
import { parseSwitch } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

export interface ScrapeFlags {
  /** A scrape gets its scheduled timestamp if it is late by no more than the tolerance. */
  readonly scrapeAdjustTimestamps: boolean;
  readonly scrapeTimestampToleranceMs: number;
}

export const scrapeFlags: FlagsOf<ScrapeFlags> = {
  scrapeAdjustTimestamps: {
    name: 'scrape.adjust-timestamps',
    group: 'Scraping',
    help: 'Align scrape timestamps to the schedule, within the tolerance. A scrape that two nodes make is then stored once.',
    initial: true,
    parse: parseSwitch,
  },
  scrapeTimestampToleranceMs: {
    name: 'scrape.timestamp-tolerance',
    group: 'Scraping',
    help: 'Maximum adjustment of a scrape timestamp; at most a tenth of the interval.',
    value: 'duration',
    initial: 10_000,
    parse: parseDuration,
  },
};
