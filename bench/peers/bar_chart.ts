/** An SVG image with four bar charts, in which lower is better. */

export interface Panel {
  readonly title: string;
  readonly unit: string;
  readonly bars: readonly { readonly name: string; readonly value: number; readonly isOurs: boolean }[];
}

const [margin, panelWidth, nameWidth, barWidthMax, rowHeight, captionHeight] = [20, 440, 165, 180, 24, 50];

export function barChart(caption: string, charts: readonly Panel[]): string {
  const panelHeight = (Math.max(...charts.map(({ bars }) => bars.length)) + 2) * rowHeight;
  const panels = charts.flatMap(({ title, unit, bars: rows }, i) => {
    const largest = Math.max(...rows.map(({ value }) => value)) || 1;
    const bars = rows.map(({ name, value, isOurs }, row) => {
      const [y, width] = [(row + 1) * rowHeight, Math.round((value / largest) * barWidthMax)];
      const text = value.toLocaleString('en', { maximumFractionDigits: value < 100 ? 1 : 0 });
      return [
        `<text y="${y + 13}">${name}</text>`,
        `<rect x="${nameWidth}" y="${y}" width="${width}" height="17" rx="2" fill="${isOurs ? '#e8590c' : '#adb5bd'}"/>`,
        `<text x="${nameWidth + width + 6}" y="${y + 13}">${text} ${unit}</text>`,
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
