/** An SVG image with one curve for each load: the CPU of the busiest node by the number of nodes. */
const margin = 20;
const panelWidth = 215;
const plot = { left: 24, width: 140, top: 112, height: 110 };
const caption = 'CPU time of the busiest node, for the same work. Lower is better.';

export interface Curve {
  readonly title: string;
  readonly unit: string;
  /** By the number of nodes. */
  readonly busiest: ReadonlyMap<number, number>;
}

export function chartOf(curves: readonly Curve[]): string {
  // The caption is as wide as two panels.
  const width = 2 * margin + Math.max(2, curves.length) * panelWidth;
  const height = plot.top + plot.height + 2 * margin;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#212529">`,
    `<title>${caption}</title>`,
    '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
    `<text x="${margin}" y="28">${caption}</text>`,
    ...curves.map((curve, index) => panelOf(curve, margin + index * panelWidth)),
    '</svg>\n',
  ].join('\n');
}

function panelOf({ title, unit, busiest: curve }: Curve, left: number): string {
  const bottom = plot.top + plot.height;
  const highest = Math.max(...curve.values());
  const points = Array.from(curve, ([nodes, cpu], index) => ({
    nodes,
    cpu,
    x: plot.left + (index * plot.width) / Math.max(1, curve.size - 1),
    y: Math.round(bottom - (cpu / highest) * plot.height),
  }));
  return [
    `<g transform="translate(${left})" text-anchor="middle">`,
    `<text y="60" font-weight="bold" text-anchor="start">${title}</text>`,
    `<text y="78" text-anchor="start">${unit}</text>`,
    `<path d="M0 ${bottom}h${2 * plot.left + plot.width}" stroke="#adb5bd"/>`,
    `<polyline points="${points.map(({ x, y }) => `${x},${y}`).join(' ')}" fill="none" stroke="#e8590c" stroke-width="2"/>`,
    ...points.flatMap(({ nodes, cpu, x, y }) => [
      `<circle cx="${x}" cy="${y}" r="4" fill="#e8590c"/>`,
      `<text x="${x}" y="${y - 10}">${cpu.toFixed(1)}</text>`,
      `<text x="${x}" y="${bottom + 18}">${nodes} nodes</text>`,
    ]),
    '</g>',
  ].join('\n');
}
