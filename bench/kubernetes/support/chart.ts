/** The headline figures, and an SVG image with a bar chart of each. */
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

const [margin, panelWidth, nameWidth, barWidthMax, rowHeight, captionHeight] = [20, 440, 165, 180, 24, 50];

const isOurs = (name: string): boolean => /(workers?|nodes)$/.test(name);

export function chartOf(caption: string, measurements: Readonly<Record<string, Measurement>>): string {
  const rows = Object.entries(measurements).sort(([a], [b]) => Number(isOurs(b)) - Number(isOurs(a)));
  const panelHeight = (rows.length + 2) * rowHeight;
  const panels = headlines.flatMap(({ title, unit, of }, i) => {
    const largest = Math.max(...rows.map(([, one]) => of(one)));
    const bars = rows.map(([name, one], row) => {
      const [y, width] = [(row + 1) * rowHeight, Math.round((of(one) / largest) * barWidthMax)];
      const value = of(one).toLocaleString('en', { maximumFractionDigits: of(one) < 100 ? 1 : 0 });
      return [
        `<text y="${y + 13}">${isOurs(name) ? `Torchring, ${name}` : name}</text>`,
        `<rect x="${nameWidth}" y="${y}" width="${width}" height="17" rx="2" fill="${isOurs(name) ? '#e8590c' : '#adb5bd'}"/>`,
        `<text x="${nameWidth + width + 6}" y="${y + 13}">${value} ${unit}</text>`,
      ].join('');
    });
    const place = `${margin + (i % 2) * panelWidth} ${captionHeight + (i >> 1) * panelHeight}`;
    return [
      `<g transform="translate(${place})">`,
      `<text y="12" font-weight="bold">${title}</text>`,
      ...bars,
      '</g>',
    ];
  });
  const [width, height] = [margin + 2 * panelWidth, captionHeight + 2 * panelHeight];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#212529">`,
    `<title>${caption}</title>`,
    '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
    `<text x="${margin}" y="28">${caption} Lower is better.</text>`,
    ...panels,
    '</svg>\n',
  ].join('\n');
}
