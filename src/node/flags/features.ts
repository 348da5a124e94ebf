/** The names of --enable-feature: those that change the query engine, and those that are always on. */

import { scrapeFeatureNames } from '../../collect/scrape/settings.ts';
import type { EngineFeatures } from '../../query/promql/index.ts';

const engineFlags: Readonly<Record<string, keyof EngineFeatures>> = {
  'promql-experimental-functions': 'experimentalFunctions',
  'promql-binop-fill-modifiers': 'fillModifiers',
  'promql-delayed-name-removal': 'delayedNameRemoval',
  'use-start-timestamps': 'useStartTimestamps',
  'type-and-unit-labels': 'typeAndUnitLabels',
};

/** Always on here, or the default in Prometheus 3. */
const alwaysOn: ReadonlySet<string> = new Set([
  'promql-at-modifier',
  'promql-negative-offset',
  'promql-duration-expr',
  'promql-extended-range-selectors',
  'zstd-scrape',
  'expand-external-labels',
  'utf8-names',
  'remote-write-receiver',
  'exemplar-storage',
  'no-default-scrape-port',
  'new-service-discovery-manager',
]);

/** Features of the remote write and OTLP receivers. */
const remoteFeatures: ReadonlySet<string> = new Set([
  'created-timestamp-zero-ingestion',
  'otlp-native-delta-ingestion',
]);

const autoReloadConfig = 'auto-reload-config';

export const autoReloads = (flags: {
  configAutoReload: boolean;
  enableFeatures: readonly string[];
}): boolean => flags.configAutoReload || flags.enableFeatures.includes(autoReloadConfig);

const deltaToCumulative = 'otlp-deltatocumulative';

export const sumsDeltas = (names: readonly string[]): boolean =>
  !names.includes('otlp-native-delta-ingestion');

const perStepStats = 'promql-per-step-stats';

export const countsSteps = (names: readonly string[]): boolean => names.includes(perStepStats);

export function engineFeatures(names: readonly string[]): EngineFeatures {
  const on = names.flatMap((name) => {
    const flag = Object.hasOwn(engineFlags, name) ? engineFlags[name] : undefined;
    return flag === undefined ? [] : [[flag, true] as const];
  });
  return Object.fromEntries(on);
}

/** Names that are accepted and do nothing. */
export function featuresWithoutEffect(names: readonly string[]): string[] {
  return names.filter(
    (name) =>
      !Object.hasOwn(engineFlags, name) &&
      !alwaysOn.has(name) &&
      !remoteFeatures.has(name) &&
      !scrapeFeatureNames.includes(name) &&
      !(name === deltaToCumulative && sumsDeltas(names)) &&
      name !== autoReloadConfig &&
      name !== perStepStats,
  );
}
