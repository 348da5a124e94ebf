/** An SVG image of accepted against offered load. */

export interface Point {
  readonly offered: number;
  readonly accepted: number;
}

const [left, top, width, height] = [70, 50, 560, 260];
const colours = ['#e8590c', '#1c7ed6', '#868e96'];

/** Both are in samples a second. The offered load has a logarithmic scale. */
export function chartOf(curves: ReadonlyMap<string, readonly Point[]>): string {
  const points = [...curves.values()].flat();
  const offers = [...new Set(points.map(({ offered }) => offered))];
  const [least, most] = [Math.min(...offers), Math.max(...offers)];
  const highest = Math.ceil(Math.max(...points.map(({ accepted }) => accepted)) / 4e5) * 4e5;
  const x = (offered: number): number =>
    Math.round(left + (width * Math.log(offered / least)) / Math.log(most / least));
  const y = (accepted: number): number => Math.round(top + height * (1 - accepted / highest));
  const grid = [0, 1, 2, 3, 4]
    .map((quarter) => (highest * quarter) / 4)
    .map(
      (rate) =>
        `<path d="M${left} ${y(rate)}h${width}" stroke="#dee2e6"/><text x="${left - 10}" y="${y(rate) + 4}" text-anchor="end">${rate / 1e6}</text>`,
    );
  const lines = [...curves].map(([name, curve], i) => {
    const path = curve.map(({ offered, accepted }) => `${x(offered)},${y(accepted)}`).join(' ');
    return `<polyline points="${path}" fill="none" stroke="${colours[i]}" stroke-width="3"/><text x="${left + width + 12}" y="${top + 20 * (i + 1)}" fill="${colours[i]}">${name}</text>`;
  });
  const size = { width: left + width + 110, height: top + height + 60 };
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${size.width}" height="${size.height}" viewBox="0 0 ${size.width} ${size.height}" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#212529">`,
    '<title>Accepted against offered load</title>',
    '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
    '<text x="20" y="28" font-weight="bold">Accepted, million samples a second</text>',
    ...grid,
    ...offers.map(
      (rate) => `<text x="${x(rate)}" y="${top + height + 20}" text-anchor="middle">${rate / 1e6}</text>`,
    ),
    `<text x="${left + width / 2}" y="${top + height + 44}" text-anchor="middle" font-weight="bold">Offered, million samples a second</text>`,
    ...lines,
    '</svg>\n',
  ].join('\n');
}
