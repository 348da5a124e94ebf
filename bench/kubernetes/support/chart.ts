/** The headline figures, and an SVG image with a bar chart of each. */
import { barChart } from '../../peers/bar_chart.ts';
import { type Measurement, mean } from './measure.ts';

interface Headline {
  readonly title: string;
  readonly unit: string;
  readonly of: (measurement: Measurement) => number;
}

export const headlines: readonly Headline[] = [
  { title: 'CPU for scrapes and rules', unit: 's/min', of: (one) => one.cpuSecondsPerMinute },
  { title: 'One round of all rules', unit: 's', of: (one) => one.ruleRoundSeconds },
  { title: 'Loading the dashboards', unit: 's', of: (one) => mean(one.dashboardSeconds) },
  { title: 'Peak memory', unit: 'MB', of: (one) => one.peakMegabytes },
];

const isOurs = (name: string): boolean => /(workers?|nodes)$/.test(name);

export function chartOf(caption: string, measurements: Readonly<Record<string, Measurement>>): string {
  const rows = Object.entries(measurements).sort(([a], [b]) => Number(isOurs(b)) - Number(isOurs(a)));
  const panels = headlines.map(({ title, unit, of }) => ({
    title,
    unit,
    bars: rows.map(([name, one]) => ({
      name: isOurs(name) ? `Torchring, ${name}` : name,
      value: of(one),
      isOurs: isOurs(name),
    })),
  }));
  return barChart(caption, panels);
}
