/** The single values that stat, gauge, bar gauge and pie panels show. */
import { type DataFrame, type DisplayValue, type Field, FieldType, reduceField } from '@grafana/data';
import {
  at,
  type Fields,
  numberOf,
  type Panel,
  regexOf,
  textOf,
  textsOf,
} from '../../../../../src/server/dashboards/index.ts';
import { applyFieldConfig, displayOf, formatted, nameOf, type Styling } from './field_config.ts';

export interface Reading {
  name: string;
  field: Field;
  frame: DataFrame;
  row: number;
  display: DisplayValue;
  /** Where the value lies between the field's minimum and maximum, from 0 to 1. */
  share: number;
}

export const reduced = (field: Field, reducer: string): unknown =>
  reduceField({ field, reducers: [reducer] })[reducer];

export function shareOf({ state }: Field, value: number): number {
  const share = (value - (state?.range?.min ?? 0)) / (state?.range?.delta ?? 1);
  return Math.min(1, Math.max(0, share || 0));
}

function rowName(frame: DataFrame, field: Field, row: number): string {
  const labels = frame.fields.filter((other) => other !== field && other.type === FieldType.string);
  const isAlone = frame.fields.every((other) => other === field || other.type !== FieldType.number);
  const parts = labels.map((label) => formatted(label, label.values[row])).filter(Boolean);
  return [...parts, ...(isAlone && parts.length > 0 ? [] : [nameOf(field)])].join(' ');
}

export function readingsOf(frames: DataFrame[], options: Fields): Reading[] {
  const wanted = textOf(at(options, 'reduceOptions.fields'));
  const isShown = (field: Field) =>
    wanted === ''
      ? field.type === FieldType.number
      : wanted === nameOf(field) || [nameOf(field), field.name].some((name) => regexOf(wanted).test(name));
  const [reducer = 'lastNotNull'] = textsOf(at(options, 'reduceOptions.calcs'));
  const isEachRow = at(options, 'reduceOptions.values') === true;
  const limit = numberOf(at(options, 'reduceOptions.limit')) || 25;
  const readings = frames.flatMap((frame) =>
    frame.fields.filter(isShown).flatMap((field) => {
      const reading = (name: string, value: unknown, row: number) => {
        const display = displayOf(field, value);
        return { name, field, frame, row, display, share: shareOf(field, display.numeric) };
      };
      if (isEachRow)
        return field.values
          .slice(0, limit)
          .map((value, row) => reading(rowName(frame, field, row), value, row));
      const isNumeric = !/^(first|last|count|distinct|unique|all|change)/.test(reducer);
      const value =
        field.type === FieldType.string && isNumeric ? field.values.at(-1) : reduced(field, reducer);
      return [reading(nameOf(field), value, frame.length - 1)];
    }),
  );
  return isEachRow ? readings.slice(0, limit) : readings;
}

/** Without data, the one reading that the panel's mapping of null or its "no value" text gives, if it has either. */
export function panelReadings(props: Styling & { panel: Panel; frames: DataFrame[] }): Reading[] {
  const { panel, frames } = props;
  const readings = readingsOf(frames, panel.options);
  if (readings.length > 0) return readings;
  const empty = {
    length: 1,
    fields: [{ name: 'Value', type: FieldType.number, values: [null], config: {} }],
  };
  return readingsOf(applyFieldConfig([empty], { ...panel, overrides: [] }, props), {})
    .filter(({ display }) => display.text !== '')
    .map((reading) => ({
      ...reading,
      name: panel.options['textMode'] === 'name' ? reading.display.text : '',
    }));
}
