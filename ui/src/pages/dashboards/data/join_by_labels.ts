/** The transformation "Join by labels", which @grafana/data does not include. */
import { type DataFrame, FieldType } from '@grafana/data';
import { type Fields, textOf, textsOf } from '../../../../../src/server/dashboards/index.ts';

/** One row for each combination of the `join` labels, and one column for each value of the `value` label. */
export function joinByLabels(frames: DataFrame[], options: Fields): DataFrame[] {
  const series = frames
    .flatMap(({ fields }) => fields)
    .filter(({ type }) => type === FieldType.number)
    .map(({ name, labels, values }) => ({
      labels: { __name__: name, ...labels } as Record<string, string>,
      value: values.at(-1),
    }));
  const columnLabel = textOf(options['value']);
  const given = textsOf(options['join']);
  const others = [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))].filter(
    (name) => name !== columnLabel && name !== '__name__',
  );
  const keys = given.length > 0 ? given : others;
  const rows = [
    ...Map.groupBy(series, ({ labels }) => JSON.stringify(keys.map((key) => labels[key]))).values(),
  ];
  const columns = [...new Set(series.flatMap(({ labels }) => labels[columnLabel] ?? []))].sort();
  const fields = [
    ...keys.map((name) => ({
      name,
      type: FieldType.string,
      config: {},
      values: rows.map(([first]) => first?.labels[name] ?? ''),
    })),
    ...columns.map((name) => ({
      name,
      type: FieldType.number,
      config: {},
      values: rows.map((row) => row.find(({ labels }) => labels[columnLabel] === name)?.value ?? null),
    })),
  ];
  return [{ length: rows.length, fields }];
}
