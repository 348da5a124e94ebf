/** Expands repeated rows and panels, and places the panels of each row in the grid. */
import { isShown } from './conditions.ts';
import { interpolate, layered, type Values } from './interpolate.ts';
import { type Dashboard, type GridPosition, gridColumns, type Panel, type Row } from './model.ts';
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
  readonly variables: readonly string[];
  readonly panels: readonly PlacedPanel[];
}

export const repeatsMax = 100;
/**
 * A dashboard shows at most this many rows and panels together. Repeats multiply, and the browser creates even the
 * panels that are out of sight.
 */
export const placedMax = 1_000;

/** What is left of `placedMax`. Negative once something was left out. */
interface Allowance {
  left: number;
}

interface Copy {
  readonly suffix: string;
  readonly values: Values;
}

function copiesOf(name: string, values: Values): Copy[] {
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
  const countOf = (name: string): number => repeatValues(values.get(name)).length || 1;
  const repeats = rows.flatMap((row) => [row.repeats, ...row.panels.map(({ repeat }) => [repeat])]);
  return [
    ...new Set(
      repeats.filter((names) => names.reduce((count, name) => count * countOf(name), 1) > repeatsMax).flat(),
    ),
  ];
}

function rowCopies({ repeats }: Row, values: Values): Copy[] {
  let copies: Copy[] = [{ suffix: '', values }];
  for (const [depth, name] of repeats.entries()) {
    copies = copies
      .flatMap((outer) =>
        copiesOf(name, outer.values).map((inner) => ({
          ...inner,
          suffix: outer.suffix + inner.suffix.replace('clone', `row${depth || ''}`),
        })),
      )
      .slice(0, repeatsMax);
  }
  return copies;
}

/** The place of item `index` when each line is divided among `perLine` items. */
function columnOf(index: number, perLine: number): Pick<GridPosition, 'x' | 'w'> {
  const edge = (column: number): number => Math.round((column * gridColumns) / perLine);
  const x = edge(index % perLine);
  return { x, w: edge((index % perLine) + 1) - x };
}

/** Each panel moves up until it meets another, so overlapping positions and repeats push later panels down. */
function place({ panels, columns }: Row, row: Copy, allowance: Allowance): PlacedPanel[] {
  const bottoms = new Array<number>(gridColumns).fill(0);
  const shown = panels
    .toSorted((a, b) => a.grid.y - b.grid.y || a.grid.x - b.grid.x)
    .flatMap((panel) =>
      (allowance.left < 0 ? [] : copiesOf(panel.repeat, row.values))
        .filter(() => --allowance.left >= 0)
        .filter(({ values }) => panel.conditions.every((group) => isShown(group, values)))
        .map((copy, index, { length }) => {
          const perLine = panel.repeat === '' ? undefined : panel.repeatsPerLine;
          return {
            ...copy,
            panel,
            column: perLine ? columnOf(index, Math.min(length, perLine)) : panel.grid,
          };
        }),
    );
  return shown.map(({ panel, suffix, values, column }, index) => {
    const { x, w } = columns ? columnOf(index, Math.min(shown.length, columns)) : column;
    const y = Math.max(...bottoms.slice(x, x + w));
    bottoms.fill(y + panel.grid.h, x, x + w);
    return { key: panel.id + suffix + row.suffix, panel, values, grid: { x, y, w, h: panel.grid.h } };
  });
}

/** A row whose panels are all hidden is left out, unless it has the variables that could show them again. */
export function layOut({ rows }: Dashboard, values: Values): { rows: PlacedRow[]; isTruncated: boolean } {
  const allowance = { left: placedMax };
  const placed: PlacedRow[] = [];
  for (const [index, row] of rows.entries())
    for (const copy of rowCopies(row, values)) {
      if (--allowance.left < 0) return { rows: placed, isTruncated: true };
      const { title, isCollapsed, variables } = row;
      const panels = place(row, copy, allowance);
      if (panels.length > 0 || row.panels.length === 0 || variables.length > 0)
        placed.push({
          key: index + copy.suffix,
          title: title && interpolate(title, copy.values, 'text'),
          isCollapsed,
          variables,
          panels,
        });
    }
  return { rows: placed, isTruncated: allowance.left < 0 };
}
