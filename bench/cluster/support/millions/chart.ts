/** Keeps the figures of each run in a directory, and draws all runs that it has into one chart. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { barChart } from '../../../peers/bar_chart.ts';

export interface Result {
  readonly system: string;
  readonly series: number;
  /** By step and name. */
  readonly figures: Readonly<Record<string, number>>;
}

const panels = [
  ['Memory of the largest process', 'GB', 'steady: peak memory of a process'],
  ['Memory of all processes', 'GB', 'steady: memory'],
  ['CPU for scraping', 's/min', 'steady: CPU a minute'],
  ['Scrapes missed when a process is killed', '', 'scrapes missed from the kill on'],
] as const;

/** Replaces an earlier result of the same system and size. */
export function record(directory: string, result: Result): void {
  const file = join(directory, 'millions.json');
  const earlier = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Result[]) : [];
  const results = earlier
    .filter(({ system, series }) => system !== result.system || series !== result.series)
    .concat(result)
    .sort((a, b) => a.series - b.series || a.system.localeCompare(b.system));
  writeFileSync(file, `${JSON.stringify(results, undefined, 2)}\n`);
  const drawn = panels.map(([title, unit, figure]) => ({
    title,
    unit,
    bars: results.flatMap(({ system, series, figures }) => {
      const value = figures[figure];
      const name = `${system}, ${series / 1e6} million`;
      return value === undefined ? [] : [{ name, value, isOurs: system.endsWith('nodes') }];
    }),
  }));
  const caption = 'Millions of scraped series. Three Torchring nodes store every sample twice.';
  writeFileSync(join(directory, 'millions.svg'), barChart(caption, drawn));
}
