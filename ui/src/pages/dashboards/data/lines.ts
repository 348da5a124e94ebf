/** Aligns the numeric fields of frames on one time axis, and stacks them. */
import { type DataFrame, type Field, FieldType } from '@grafana/data';
import { at, textOf } from '../../../../../src/server/dashboards/index.ts';
import { customOf } from './field_config.ts';

/** `null` is a gap; `undefined` is a time that only other series have. */
export type Column = (number | null | undefined)[];

export interface Line {
  field: Field;
  values: Column;
}

export interface Aligned {
  times: number[];
  lines: Line[];
}

export function align(frames: DataFrame[], stepMs: number): Aligned {
  const timed = frames.flatMap((frame) => {
    const time = frame.fields.find(({ type }) => type === FieldType.time);
    return time ? [{ frame, own: time.values as number[], step: time.config.interval ?? stepMs }] : [];
  });
  const all = new Set<number>();
  for (const { own, step } of timed) {
    for (const [row, time] of own.entries()) {
      all.add(time);
      // A gap in every series needs a time of its own.
      if ((own[row + 1] ?? time) - time > step) all.add(time + step);
    }
  }
  const times = [...all].sort((a, b) => a - b);
  const indexes = new Map(times.map((time, index) => [time, index]));
  const lines = timed.flatMap(({ frame, own, step }) =>
    frame.fields
      .filter(({ type }) => type === FieldType.number)
      .map((field) => {
        const values: Column = times.map((time) => ((time - (own[0] ?? 0)) % step === 0 ? null : undefined));
        for (const [row, time] of own.entries()) {
          const value = field.values[row];
          if (Number.isFinite(value)) values[indexes.get(time) ?? 0] = value;
        }
        return { field, values };
      }),
  );
  return { times, lines };
}

export interface Stacked {
  columns: Column[];
  /** For each line, the index of the line that it is stacked on. */
  below: (number | undefined)[];
}

export const stackingOf = (field: Field) => textOf(at(customOf(field), 'stacking.mode'));

function transformed({ field, values }: Line): Column {
  const { transform } = customOf(field);
  if (transform === 'negative-Y') return values.map((value) => value && -value);
  const first = values.find((value) => typeof value === 'number');
  return transform === 'constant' ? values.map(() => first) : values;
}

/** Lines stack within their group, axis and direction. */
export function stack(lines: Line[]): Stacked {
  const columns = lines.map(transformed);
  const below: Stacked['below'] = lines.map(() => undefined);
  const groups = Map.groupBy(lines.keys(), (index) => {
    const { field } = lines[index] as Line;
    const custom = customOf(field);
    const isDownward =
      columns[index]?.some((value) => value && value < 0) &&
      !columns[index]?.some((value) => value && value > 0);
    const parts = [
      at(custom, 'stacking.group') ?? 'A',
      field.config.unit,
      custom['axisPlacement'] === 'right',
      isDownward,
    ];
    return /^(normal|percent)$/.test(stackingOf(field)) ? [stackingOf(field), ...parts].join() : '';
  });
  groups.delete('');
  for (const [key, members] of groups) {
    const sums: number[] = [];
    for (const [position, index] of members.entries()) {
      below[index] = members[position - 1];
      columns[index] = (columns[index] ?? []).map((value, row) => {
        if (typeof value === 'number') sums[row] = (sums[row] ?? 0) + value;
        return value === undefined ? undefined : (sums[row] ?? null);
      });
    }
    if (!key.startsWith('percent')) continue;
    for (const index of members)
      columns[index] = (columns[index] ?? []).map((value, row) => value && value / Math.abs(sums[row] || 1));
  }
  return { columns, below };
}
