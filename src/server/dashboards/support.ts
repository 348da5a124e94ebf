/** Names the features of a dashboard that the UI does not show. The UI implements exactly the lists below. */
import { at, type Fields, listOf, textOf } from './json.ts';
import type { Dashboard, Panel } from './model.ts';

export const panelTypes = [
  'timeseries',
  'stat',
  'gauge',
  'bargauge',
  'table',
  'heatmap',
  'piechart',
  'state-timeline',
  'status-history',
  'text',
  'dashlist',
  'alertlist',
  'barchart',
  'histogram',
] as const;

export const transformationIds = [
  'calculateField',
  'concatenate',
  'convertFieldType',
  'filterByRefId',
  'filterByValue',
  'filterFieldsByName',
  'formatString',
  'formatTime',
  'groupBy',
  'groupingToMatrix',
  'joinByField',
  'joinByLabels',
  'labelsToFields',
  'limit',
  'merge',
  'organize',
  'reduce',
  'renameByRegex',
  'seriesToColumns',
  'seriesToRows',
  'sortBy',
  'transpose',
] as const;

export const matcherIds = [
  'byName',
  'byNames',
  'byRegexp',
  'byRegexpOrNames',
  'byType',
  'byTypes',
  'byFrameRefID',
  'byValue',
] as const;

const cellTypes = ['auto', 'color-text', 'color-background', 'gauge', 'json-view'];
const variableTypes = ['query', 'custom', 'interval', 'constant', 'textbox', 'datasource', 'switch'];

export const isOneOf = <T extends string>(list: readonly T[], value: unknown): value is T =>
  list.includes(value as T);

/** Every value that the panel gives to a field setting, by default or in an override. */
function settings({ defaults, overrides }: Panel, path: string): unknown[] {
  const overridden = overrides
    .flatMap(({ properties }) => listOf(properties))
    .filter(({ id }) => id === path);
  return [at(defaults, path), ...overridden.map(({ value }) => value)].filter((value) => value !== undefined);
}

/** Query results already have the form that this transformation would give them. */
const isRedundant = ({ id, options }: Fields): boolean =>
  id === 'prepareTimeSeries' && /^(many|multi)$/.test(textOf(at(options, 'format')));

export function unsupportedInPanel(panel: Panel): string[] {
  if (panel.isMissing) return ['library panel that is not in the file'];
  const unknown = (kind: string, names: readonly unknown[], known: readonly string[]): string[] =>
    names.filter((name) => !isOneOf(known, name)).map((name) => `${kind} "${textOf(name)}"`);
  const transformations = panel.transformations.filter((one) => !isRedundant(one)).map(({ id }) => id);
  const matchers = panel.overrides.map(({ matcher }) => at(matcher, 'id'));
  const cells = settings(panel, 'custom.cellOptions').map((cell) => at(cell, 'type') ?? 'auto');
  const found = [
    ...unknown('panel type', [panel.type], panelTypes),
    ...unknown('data source', panel.otherSources, []),
    ...unknown('transformation', transformations, transformationIds),
    ...unknown('override matcher', matchers, matcherIds),
    ...unknown('cell type', panel.type === 'table' ? cells : [], cellTypes),
  ];
  return [...new Set(found)];
}

/** What is unsupported outside the panels. */
export function unsupportedInDashboard({ variables, annotations }: Dashboard): string[] {
  return [
    ...variables.flatMap(({ name, type, isPrometheus }) => {
      if (!variableTypes.includes(type)) return [`variable $${name} of type "${type}"`];
      return type === 'query' && !isPrometheus ? [`variable $${name} from another data source`] : [];
    }),
    ...annotations.flatMap(({ options, otherSources }) =>
      otherSources.map((type) => `annotation "${textOf(options['name'])}" from data source "${type}"`),
    ),
  ];
}
