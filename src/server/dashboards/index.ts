export { filterParameter } from './ad_hoc.ts';
export { withDefaults } from './defaults.ts';
export { interpolate, layered, rawValue, referencesIn, type Value, type Values } from './interpolate.ts';
export { builtIns, intervalMs, type Period, roundStepMs } from './intervals.ts';
export { at, type Fields, fieldsOf, listOf, numberOf, regexOf, textOf, textsOf } from './json.ts';
export {
  layOut,
  type PlacedPanel,
  type PlacedRow,
  placedMax,
  repeatsMax,
  truncatedRepeats,
} from './layout.ts';
export { currentMappings } from './legacy_panels.ts';
export { type Dashboard, type Panel, panelsOf, type Variable } from './model.ts';
export { isDashboard, parseDashboardJson, readDashboard, uidFrom } from './read.ts';
export { expressionOf, type PanelRequest, requestsOf } from './requests.ts';
export {
  isOneOf,
  matcherIds,
  panelTypes,
  transformationIds,
  unsupportedInDashboard,
  unsupportedInPanel,
} from './support.ts';
export {
  allOption,
  dependentsOf,
  repeatValues,
  type Selection,
  VariableResolver,
  type VariableSource,
  variablesOf,
} from './variables.ts';
