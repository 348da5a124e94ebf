import { useVirtualizer } from '@tanstack/react-virtual';
import { ChevronsUpDown } from 'lucide-react';
import { type CSSProperties, memo, type ReactNode, useMemo, useRef, useState } from 'react';
import { NoMatches } from './feedback.tsx';

export interface Column<T> {
  title: string;
  /** Pixels, or a CSS grid track size. By default the column shares the remaining space. */
  width?: number | string;
  numeric?: boolean;
  cell: (row: T) => ReactNode;
  sortBy?: (row: T) => string | number;
}

interface Props<T> {
  label: string;
  rows: T[];
  columns: Column<T>[];
  /** An estimate; rows are measured when they come into view. */
  rowHeight?: number;
  maxHeight?: number | string;
  empty?: ReactNode;
  /** The rows start in descending order of this column. */
  largestFirst?: Column<T>;
}

interface Sort<T> {
  column: Column<T>;
  direction: 1 | -1;
}

const arrows = { 1: '↑', [-1]: '↓' };
const collator = new Intl.Collator('en', { numeric: true });

function sortRows<T>(rows: T[], { column, direction }: Sort<T>): T[] {
  const keyed = rows.map((row) => ({ row, key: column.sortBy?.(row) ?? 0 }));
  keyed.sort(({ key: a }, { key: b }) => {
    if (typeof a === 'string' || typeof b === 'string')
      return direction * collator.compare(String(a), String(b));
    return Number(Number.isNaN(a)) - Number(Number.isNaN(b)) || direction * (a - b);
  });
  return keyed.map(({ row }) => row);
}

/** A sortable table that renders only the rows in view. */
export function DataTable<T>({
  label,
  rows,
  columns,
  rowHeight = 36,
  maxHeight = 'max(400px, 100dvh - 180px)',
  empty = <NoMatches />,
  largestFirst,
}: Props<T>) {
  const scroller = useRef<HTMLElement>(null);
  const [sort, setSort] = useState<Sort<T> | undefined>(
    largestFirst && { column: largestFirst, direction: -1 },
  );
  const sorted = useMemo(() => (sort ? sortRows(rows, sort) : rows), [rows, sort]);
  const virtualizer = useVirtualizer({
    count: rows.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    overscan: 6,
  });
  if (rows.length === 0) return empty;
  const tracks = columns.map(({ width = '1fr' }) =>
    typeof width === 'number' ? `${width}px` : `minmax(120px, ${width})`,
  );
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
    <section ref={scroller} className="table-scroll" style={{ maxHeight }} tabIndex={0} aria-label={label}>
      <table
        className="data-table"
        aria-rowcount={rows.length + 1}
        data-wide={columns.length > 2}
        style={{ '--columns': tracks.join(' ') } as CSSProperties}
      >
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading key={column.title} column={column} sort={sort} onSort={setSort} />
            ))}
          </tr>
        </thead>
        <tbody style={{ height: virtualizer.getTotalSize() }}>
          {virtualizer.getVirtualItems().map(({ index, start }) => {
            const row = sorted[index] as T;
            return (
              <tr
                key={index}
                ref={virtualizer.measureElement}
                data-index={index}
                aria-rowindex={index + 2}
                style={{ transform: `translateY(${start}px)` }}
              >
                <MemoizedCells row={row} columns={columns} />
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}

function Cells<T>({ row, columns }: { row: T; columns: Column<T>[] }): ReactNode {
  return columns.map(({ title, numeric, width, cell }) => (
    <td key={title} data-numeric={numeric} data-label={typeof width === 'number' ? title : undefined}>
      {cell(row)}
    </td>
  ));
}

const MemoizedCells = memo(Cells) as typeof Cells;

function Heading<T>({
  column,
  sort,
  onSort,
}: {
  column: Column<T>;
  sort?: Sort<T>;
  onSort: (sort: Sort<T>) => void;
}) {
  const direction = sort?.column.title === column.title ? sort.direction : undefined;
  const descendsNext = direction === undefined ? column.numeric : direction === 1;
  return (
    <th data-numeric={column.numeric} aria-sort={direction && (direction === 1 ? 'ascending' : 'descending')}>
      {column.sortBy ? (
        <button
          type="button"
          className="plain"
          title="Sort"
          onClick={() => onSort({ column, direction: descendsNext ? -1 : 1 })}
        >
          {column.title} {direction ? arrows[direction] : <ChevronsUpDown className="sort-hint" />}
        </button>
      ) : (
        column.title
      )}
    </th>
  );
}

/** A right-aligned, sortable column of numbers. */
export function numberColumn<T>(
  title: string,
  value: (row: T) => number,
  format: (value: number) => ReactNode,
  width = 84,
): Column<T> {
  return { title, width, numeric: true, sortBy: value, cell: (row) => format(value(row)) };
}

export function textColumn<T>(title: string, value: (row: T) => string, width?: number | string): Column<T> {
  return { title, width, sortBy: value, cell: value };
}
