/** Gives each field its settings from the panel's defaults and overrides, its name, and its formatter. */
import {
  type DataFrame,
  type DisplayValue,
  type Field,
  type FieldConfig,
  FieldType,
  formattedValueToString,
  type GrafanaTheme2,
  getDisplayProcessor,
  getFieldDisplayName,
  getFieldMatcher,
  getMinMaxAndDelta,
  type MatcherConfig,
} from '@grafana/data';
import {
  at,
  currentMappings,
  type Fields,
  fieldsOf,
  interpolate,
  isOneOf,
  layered,
  listOf,
  matcherIds,
  numberOf,
  type Panel,
  rawValue,
  textOf,
  type Values,
} from '../../../../../src/server/dashboards/index.ts';

export interface Styling {
  theme: GrafanaTheme2;
  zone: string;
  values: Values;
}

export const nameOf = (field: Field) => field.state?.displayName ?? field.name;
export const customOf = (field: Field) => fieldsOf(field.config.custom);
export const displayOf = (field: Field, value: unknown, decimals?: number): DisplayValue =>
  field.display?.(value, decimals) ?? { text: String(value), numeric: Number(value) };
export const formatted = (field: Field, value: unknown, decimals?: number) =>
  formattedValueToString(displayOf(field, value, decimals));

/** The variables that describe a field and one of its rows, such as `${__field.labels.job}`. */
export function dataValues(frame: DataFrame, field: Field, row?: number): Values {
  const cell = (one: Field | undefined, part = 'raw') => {
    if (one === undefined || row === undefined) return undefined;
    return part === 'text' ? formatted(one, one.values[row]) : String(one.values[row] ?? '');
  };
  const lookUp = (name: string) => {
    const [, label] = /^__(?:field|series)\.labels\.(.+)$/.exec(name) ?? [];
    if (label !== undefined) return field.labels?.[label] ?? '';
    if (name === '__field.name') return field.name;
    if (name === '__field.displayName' || name === '__series.name') return nameOf(field);
    if (name === '__cell' || name.startsWith('__value.')) return cell(field, name.split('.')[1]);
    const [, dotted, quoted, index, part] =
      /^__(?:data\.fields(?:\.(.+?)|\["?(.+?)"?\])|cell_(\d+))(?:\.(text|numeric|raw))?$/.exec(name) ?? [];
    const key = dotted ?? quoted ?? index;
    const named = frame.fields.find((one) => one.name === key || nameOf(one) === key);
    return key === undefined ? undefined : cell(named ?? frame.fields[Number(key)], part);
  };
  return {
    get(name) {
      const text = lookUp(name);
      return text === undefined ? undefined : rawValue(text);
    },
  };
}

function defaultsFor(field: Field, { defaults }: Panel): Record<string, unknown> {
  const { unit, decimals, min, max, displayName, ...common } = defaults;
  const given = Object.entries(field.config).filter(([, value]) => value !== undefined);
  return {
    ...(field.type !== FieldType.time && { ...common, displayName }),
    ...(field.type === FieldType.number && { unit, decimals, min, max }),
    ...Object.fromEntries(given),
    custom: { ...fieldsOf(defaults['custom']) },
  };
}

const defaultSteps = [
  { value: null, color: 'green' },
  { value: 80, color: 'red' },
];
const coloredByPalette = ['timeseries', 'piechart', 'barchart', 'histogram'];

/** Files hold these settings in any type, and leave out what Grafana fills in. */
function normalized(config: Fields, panel: Panel): FieldConfig {
  const given = listOf(at(config, 'thresholds.steps'));
  const steps = (given.length > 0 ? given : defaultSteps).map(({ value, color }, index) => ({
    value: index === 0 ? -Infinity : (numberOf(value) ?? -Infinity),
    color: textOf(color),
  }));
  const mode = coloredByPalette.includes(panel.type) ? 'palette-classic' : 'thresholds';
  const decimals = numberOf(config['decimals']);
  return {
    ...config,
    unit: textOf(config['unit']) || undefined,
    displayName: textOf(config['displayName']) || undefined,
    noValue: textOf(config['noValue']) || undefined,
    min: numberOf(config['min']),
    max: numberOf(config['max']),
    decimals: decimals === undefined || decimals < 0 ? undefined : Math.min(20, decimals),
    color: { mode, ...fieldsOf(config['color']) },
    mappings: currentMappings(config['mappings']),
    thresholds: { mode: at(config, 'thresholds.mode') ?? 'absolute', steps },
  } as unknown as FieldConfig;
}

function overridesOf({ overrides }: Panel, values: Values) {
  return overrides
    .filter(({ matcher }) => isOneOf(matcherIds, at(matcher, 'id')))
    .map(({ matcher, properties, isExclusive }) => {
      const { id, options } = matcher as MatcherConfig;
      const filled = typeof options === 'string' ? interpolate(options, values, 'raw') : options;
      return {
        matches: getFieldMatcher({ id, options: filled }),
        properties: listOf(properties),
        isExclusive,
      };
    });
}

/** Sets `state.range`, which gauges and color scales use: the configured limits, or else those of all fields. */
function setRanges(fields: Field[]) {
  const ranges = fields.map((field) => getMinMaxAndDelta({ ...field, config: {} }));
  const all = (end: 'min' | 'max') => ranges.flatMap((range) => numberOf(range[end]) ?? []);
  const lowest = all('min').reduce((a, b) => Math.min(a, b), 0);
  const highest = all('max').reduce((a, b) => Math.max(a, b), lowest);
  for (const [index, field] of fields.entries()) {
    const { unit, fieldMinMax } = field.config;
    const full = unit === 'percent' ? 100 : unit === 'percentunit' ? 1 : undefined;
    const min = field.config.min ?? lowest;
    const max = field.config.max ?? full ?? (fieldMinMax ? (ranges[index]?.max ?? highest) : highest);
    field.state = { ...field.state, seriesIndex: index, range: { min, max, delta: max - min } };
  }
}

export function applyFieldConfig(
  input: DataFrame[],
  panel: Panel,
  { theme, zone, values }: Styling,
): DataFrame[] {
  const overrides = overridesOf(panel, values);
  const frames = input.map((frame) => ({
    ...frame,
    fields: frame.fields.map((field): Field => ({ ...field, state: {} })),
  }));
  const output = frames.map((frame) => {
    const fields = frame.fields.map((field) => {
      const name = getFieldDisplayName(field, frame, frames);
      const config = defaultsFor(field, panel);
      const shownName = () =>
        interpolate(textOf(config['displayName']), layered(dataValues(frame, field), values), 'text') || name;
      let isTaken = false;
      for (const { matches, properties, isExclusive } of overrides) {
        const renamed = { ...field, state: { ...field.state, displayName: shownName() } };
        if ((isExclusive && isTaken) || !(matches(field, frame, frames) || matches(renamed, frame, frames)))
          continue;
        isTaken ||= isExclusive === true;
        for (const { id, value } of properties) {
          const [first = '', second] = textOf(id).split('.');
          config[first] = second === undefined ? value : { ...fieldsOf(config[first]), [second]: value };
        }
      }
      return {
        ...field,
        config: normalized(config, panel),
        state: { ...field.state, displayName: shownName() },
      };
    });
    return { ...frame, fields };
  });
  const fields: Field[] = output.flatMap((frame) => frame.fields);
  setRanges(fields.filter(({ type }) => type === FieldType.number));
  for (const field of fields) field.display = getDisplayProcessor({ field, theme, timeZone: zone });
  return output;
}
