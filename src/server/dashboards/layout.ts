/** Expands repeated rows and panels, and places the panels of each row in the grid. */
import { interpolate, layered, type Values } from './interpolate.ts';
import { type Dashboard, type GridPosition, gridColumns, type Panel } from './model.ts';
import { repeatValues } from './variables.ts';

export interface PlacedPanel {
  /** The panel's ID, with a suffix in every copy but the first. */
  readonly key: string;
  readonly panel: Panel;
  readonly grid: GridPosition;
  readonly values: Values;
}

export interface PlacedRow {
  readonly key: string;
  readonly title: string | undefined;
  readonly isCollapsed: boolean;
  readonly panels: readonly PlacedPanel[];
}

export const repeatsMax = 100;

function copiesOf(name: string, values: Values): { suffix: string; values: Values }[] {
  const copies = repeatValues(values.get(name))
    .slice(0, repeatsMax)
    .map((value, index) => ({
      suffix: index === 0 ? '' : `-clone-${index}`,
      values: layered(new Map([[name, value]]), values),
    }));
  return copies.length > 0 ? copies : [{ suffix: '', values }];
}

/** The variables that have more values than are shown by the rows and panels repeated for them. */
export function truncatedRepeats({ rows }: Dashboard, values: Values): string[] {
  const names = new Set(rows.flatMap((row) => [row, ...row.panels]).map(({ repeat }) => repeat));
  return [...names].filter((name) => repeatValues(values.get(name)).length > repeatsMax);
}

/** Each panel moves up until it meets another, so overlapping positions and repeats push later panels down. */
function place(panels: readonly Panel[], rowValues: Values, rowSuffix: string): PlacedPanel[] {
  const bottoms = new Array<number>(gridColumns).fill(0);
  return panels
    .toSorted((a, b) => a.grid.y - b.grid.y || a.grid.x - b.grid.x)
    .flatMap((panel) => {
      const copies = copiesOf(panel.repeat, rowValues);
      const perLine = Math.min(copies.length, panel.repeatsPerLine);
      return copies.map(({ suffix, values }, index) => {
        const edge = (column: number): number => Math.round((column * gridColumns) / perLine);
        const [left, right] = [edge(index % perLine), edge((index % perLine) + 1)];
        const { x, w } = perLine > 1 ? { x: left, w: right - left } : panel.grid;
        const y = Math.max(...bottoms.slice(x, x + w));
        bottoms.fill(y + panel.grid.h, x, x + w);
        return { key: panel.id + suffix + rowSuffix, panel, values, grid: { x, y, w, h: panel.grid.h } };
      });
    });
}

export function layOut({ rows }: Dashboard, dashboardValues: Values): PlacedRow[] {
  return rows.flatMap((row, index) =>
    copiesOf(row.repeat, dashboardValues).map(({ suffix, values }) => ({
      key: index + suffix,
      title: row.title && interpolate(row.title, values, 'text'),
      isCollapsed: row.isCollapsed,
      panels: place(row.panels, values, suffix.replace('clone', 'row')),
    })),
  );
}
