import {
  type DataFrame,
  type Field,
  FieldType,
  formattedValueToString,
  getFrameDisplayName,
} from '@grafana/data';
import { type UIEvent, useMemo, useState } from 'react';
import {
  at,
  listOf,
  numberOf,
  textOf,
  textsOf,
  type Values,
} from '../../../../../src/server/dashboards/index.ts';
import { customOf, displayOf, formatted, nameOf } from '../data/field_config.ts';
import { reduced, shareOf } from '../data/reduce.ts';
import { Bar } from './bar_gauge.tsx';
import { colored, DataLink, type PanelProps } from './common.tsx';

/** More rows are rendered as the user scrolls. */
const pageRows = 100;
const collator = new Intl.Collator('en', { numeric: true });

function sortedRows({ length }: DataFrame, field: Field | undefined, isDescending: boolean): number[] {
  const rows = Array.from({ length }, (_, row) => row);
  if (field === undefined) return rows;
  const isEmpty = (value: unknown) => Number(value === null || value === undefined || Number.isNaN(value));
  return rows.sort((first, second) => {
    const [a, b] = [field.values[first], field.values[second]];
    const order = field.type === FieldType.string ? collator.compare(a, b) : a - b;
    return isEmpty(a) - isEmpty(b) || (isDescending ? -order : order);
  });
}

function alignmentOf(field: Field): string {
  const align = textOf(customOf(field)['align']);
  return /^(left|center|right)$/.test(align) ? align : field.type === FieldType.number ? 'right' : 'left';
}

function Cell({
  frame,
  field,
  row,
  values,
}: {
  frame: DataFrame;
  field: Field;
  row: number;
  values: Values;
}) {
  const custom = customOf(field);
  const given = textOf(at(custom, 'cellOptions.type')).replace('auto', '') || textOf(custom['displayMode']);
  const display = displayOf(field, field.values[row]);
  const text = formattedValueToString(display);
  const type = text === '' ? '' : given;
  const color = type.startsWith('color-background')
    ? 'background'
    : type === 'color-text'
      ? 'value'
      : undefined;
  const content = (
    <DataLink frame={frame} field={field} row={row} values={values}>
      <span className="reading">{text}</span>
    </DataLink>
  );
  return (
    <td
      data-align={alignmentOf(field)}
      data-color={color}
      style={colored(display.color)}
      title={text.length > 30 ? text : undefined}
    >
      {/gauge|basic/.test(type) ? (
        <div className="cell-gauge">
          <Bar share={shareOf(field, display.numeric)} mode={textOf(at(custom, 'cellOptions.mode'))} />
          {content}
        </div>
      ) : (
        content
      )}
    </td>
  );
}

export function Table({ panel: { options }, frames, values }: PanelProps) {
  const [frameIndex, setFrameIndex] = useState(numberOf(options['frameIndex']) ?? 0);
  const [saved = {}] = listOf(options['sortBy']);
  const [sort, setSort] = useState({
    by: textOf(saved['displayName']),
    isDescending: saved['desc'] === true,
  });
  const [count, setCount] = useState(pageRows);
  const frame = (frames[frameIndex] ?? frames[0]) as DataFrame;
  const fields = frame.fields.filter(
    (field) => !customOf(field)['hidden'] && !at(customOf(field), 'hideFrom.viz'),
  );
  const sortField = frame.fields.find((field) => nameOf(field) === sort.by);
  const rows = useMemo(() => sortedRows(frame, sortField, sort.isDescending), [frame, sortField, sort]);
  const onScroll = ({ currentTarget: box }: UIEvent) => {
    if (count < rows.length && box.scrollTop + 2 * box.clientHeight > box.scrollHeight)
      setCount(count + pageRows);
  };
  return (
    <div className="table-panel">
      <div className="panel-scroll" onScroll={onScroll}>
        <table aria-rowcount={rows.length + 1}>
          <thead hidden={options['showHeader'] === false}>
            <tr>
              {fields.map((field, index) => (
                <th
                  key={index}
                  data-align={alignmentOf(field)}
                  style={{ width: numberOf(customOf(field)['width']) }}
                >
                  <button
                    type="button"
                    className="plain"
                    onClick={() =>
                      setSort({
                        by: nameOf(field),
                        isDescending:
                          field === sortField ? !sort.isDescending : field.type === FieldType.number,
                      })
                    }
                  >
                    {nameOf(field)}
                    {field === sortField && (sort.isDescending ? ' ↓' : ' ↑')}
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, count).map((row) => (
              <tr key={row}>
                {fields.map((field, index) => (
                  <Cell key={index} frame={frame} field={field} row={row} values={values} />
                ))}
              </tr>
            ))}
          </tbody>
          {at(options, 'footer.show') === true && <Footer fields={fields} footer={options['footer']} />}
        </table>
      </div>
      {frames.length > 1 && (
        <select
          aria-label="Result"
          value={frameIndex}
          onChange={(event) => setFrameIndex(Number(event.target.value))}
        >
          {frames.map((one, index) => (
            <option key={index} value={index}>
              {getFrameDisplayName(one, index)}
            </option>
          ))}
        </select>
      )}
    </div>
  );
}

function Footer({ fields, footer }: { fields: Field[]; footer: unknown }) {
  const [reducer = 'sum'] = textsOf(at(footer, 'reducer'));
  const names = textsOf(at(footer, 'fields'));
  const isReduced = (field: Field) =>
    field.type === FieldType.number &&
    (names.length === 0 || names.includes(field.name) || names.includes(nameOf(field)));
  return (
    <tfoot>
      <tr>
        {fields.map((field, index) => (
          <td key={index} data-align={alignmentOf(field)}>
            {isReduced(field)
              ? formatted(field, reduced(field, reducer))
              : index === 0 && (reducer === 'sum' ? 'Total' : reducer)}
          </td>
        ))}
      </tr>
    </tfoot>
  );
}
