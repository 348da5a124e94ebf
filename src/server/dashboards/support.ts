/** Names the features of a dashboard that the UI does not show. The UI implements exactly the lists below. */
import { unknownConditions } from './conditions.ts';
import { referencesIn, unknownFormatsIn } from './interpolate.ts';
import { builtIns } from './intervals.ts';
import { at, type Fields, listOf, numberOf, textOf, textsOf } from './json.ts';
import type { Dashboard, Panel, Variable } from './model.ts';
import { variablesOf } from './variables.ts';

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
const builtInNames = [
  ...builtIns({ startMs: 0, endMs: 0, stepMs: 1, scrapeIntervalMs: 1 }).keys(),
  '__dashboard',
  '__dashboard.uid',
];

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

/** The options that are set, change which values the panel shows, and are not implemented. */
function ignoredOptions(panel: Panel): string[] {
  const option = (path: string): unknown => at(panel.options, path);
  const byType: Record<string, Fields> = {
    heatmap: {
      'calculation.xBuckets': option('calculate') && option('calculation.xBuckets.value'),
      'calculation.yBuckets':
        option('calculate') &&
        option('calculation.yBuckets.mode') !== 'count' &&
        option('calculation.yBuckets.value'),
      filterValues: (numberOf(option('filterValues.le')) ?? 0) > 1e-9 || option('filterValues.ge'),
      'rowsFrame.layout': !option('calculate') && option('rowsFrame.layout') === 'ge',
    },
    histogram: { bucketOffset: option('bucketOffset') },
    table: {
      'footer.countRows': option('footer.show') && option('footer.countRows'),
      'custom.footer': [
        ...settings(panel, 'custom.footer').map((footer) => at(footer, 'reducers')),
        ...settings(panel, 'custom.footer.reducers'),
      ].flatMap(textsOf).length,
    },
    alertlist: {
      folder: option('folder.uid') || option('folder.id'),
      dashboardAlerts: option('dashboardAlerts'),
      viewMode: option('viewMode') === 'stat',
    },
  };
  return Object.entries(byType[panel.type] ?? {}).flatMap(([name, isSet]) => (isSet ? name : []));
}

const unsupportedVariables = (variables: readonly Variable[]): string[] =>
  variables.flatMap(({ name, unsupported }) =>
    unsupported === '' ? [] : `variable $${name} ${unsupported}`,
  );

/** `$1` and the names of capture groups belong to `label_replace`. */
function undefinedVariables(expr: string, variables: readonly Variable[]): string[] {
  return referencesIn(expr.replace(/^\s*#.*/gm, ''))
    .filter((name) => !/^\d/.test(name) && !expr.includes(`<${name}>`) && !builtInNames.includes(name))
    .filter((name) => !variables.some((variable) => variable.name === name))
    .map((name) => `undefined variable $${name}`);
}

export function unsupportedInPanel(panel: Panel, variables: readonly Variable[]): string[] {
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
    ...unknown('option', ignoredOptions(panel), []),
    ...unknown('condition', panel.conditions.flatMap(unknownConditions), []),
    ...unknown(
      'variable format',
      panel.targets.flatMap(({ expr }) => unknownFormatsIn(expr)),
      [],
    ),
    ...panel.targets.flatMap(({ expr }) => undefinedVariables(expr, variables)),
    ...unsupportedVariables(variablesOf(panel, variables)),
    ...panel.ignored,
  ];
  return [...new Set(found)];
}

/** What is unsupported outside the panels. */
export function unsupportedInDashboard({ variables, annotations }: Dashboard): string[] {
  return [
    ...unsupportedVariables(variables),
    ...annotations.flatMap(({ options, otherSources }) =>
      otherSources.map((type) => `annotation "${textOf(options['name'])}" from data source "${type}"`),
    ),
  ];
}
