import { type CSSProperties, type MouseEvent, type ReactNode, useState } from 'react';
import { type Fields, fieldsOf, textOf } from '../../../../../src/server/dashboards/index.ts';
import { Swatch } from './common.tsx';

export interface LegendEntry {
  name: string;
  color: string | undefined;
  cells: { text: string; value: number }[];
}

/** The names selected in a legend: a click isolates one, and a click with Ctrl, Cmd or Shift adds or removes one. */
export function useIsolation(names: string[]) {
  const [chosen, setChosen] = useState<string[]>([]);
  const selected = chosen.some((name) => names.includes(name)) ? chosen : undefined;
  const onSelect = (name: string, { ctrlKey, metaKey, shiftKey }: MouseEvent) => {
    const current = selected ?? names;
    if (ctrlKey || metaKey || shiftKey)
      setChosen(current.includes(name) ? current.filter((one) => one !== name) : [...current, name]);
    else setChosen(selected?.length === 1 && selected[0] === name ? [] : [name]);
  };
  return { selected, onSelect };
}

interface Props extends Partial<ReturnType<typeof useIsolation>> {
  options: Fields;
  width: number;
  columns: string[];
  entries: LegendEntry[];
  /** The chart. */
  children: ReactNode;
}

/** Narrower panels have their legend below, wherever the file puts it. */
const sideLegendWidthMin = 380;

export function WithLegend({ options, width, columns, entries, selected, onSelect, children }: Props) {
  const legend = fieldsOf(options['legend']);
  const [sort, setSort] = useState({
    by: textOf(legend['sortBy']),
    isDescending: legend['sortDesc'] === true,
  });
  const isShown = legend['showLegend'] !== false && legend['displayMode'] !== 'hidden' && entries.length > 0;
  const column = columns.indexOf(sort.by);
  const key = ({ cells }: LegendEntry) => cells[column]?.value || 0;
  const sorted = entries.toSorted((a, b) => (key(a) - key(b)) * (sort.isDescending ? -1 : 1));
  const label = ({ name, color }: LegendEntry) => (
    <button
      type="button"
      className="plain legend-name"
      title={name}
      aria-pressed={selected?.includes(name) ?? true}
      onClick={(event) => onSelect?.(name, event)}
    >
      <Swatch color={color} />
      <span>{name}</span>
    </button>
  );
  const table = () => (
    <table style={{ '--columns': columns.length } as CSSProperties}>
      <thead hidden={columns.length === 0}>
        <tr>
          <td />
          {columns.map((title, index) => (
            <th key={index}>
              <button
                type="button"
                className="plain"
                onClick={() => setSort({ by: title, isDescending: sort.by !== title || !sort.isDescending })}
              >
                {title}
                {index === column && (sort.isDescending ? ' ↓' : ' ↑')}
              </button>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {sorted.map((entry, row) => (
          <tr key={row}>
            <td>{label(entry)}</td>
            {entry.cells.map(({ text }, index) => (
              <td key={index}>{text}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
  const list = () =>
    sorted.map((entry, row) => (
      <div key={row} className="legend-item">
        {label(entry)}
        {entry.cells.map(({ text }, index) => (
          <span key={index} className="muted">
            {columns.length > 1 && columns[index]} {text}
          </span>
        ))}
      </div>
    ));
  return (
    <div className="with-legend" data-side={legend['placement'] === 'right' && width >= sideLegendWidthMin}>
      {children}
      {isShown && <div className="legend">{legend['displayMode'] === 'table' ? table() : list()}</div>}
    </div>
  );
}
