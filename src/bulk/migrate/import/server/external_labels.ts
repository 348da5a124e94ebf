/**
 * Prometheus adds its external labels to each series of a remote read that lacks a label of that name. An import removes
 * them, so that the series continue in those that the cluster scrapes.
 */
import { parse } from 'yaml';
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { type Labels, Matcher, MatchType } from '../../../../lib/model/index.ts';
import { labelValues } from './label_api.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';

export type ExternalLabels = Readonly<Record<string, string>>;

/** Series that have the same external labels added to them. */
export interface SeriesClass {
  readonly matchers: readonly Matcher[];
  readonly stored: (returned: Labels) => Labels;
}

/** Undefined if the server does not show its configuration, as Mimir and hosted services do not. */
export async function externalLabelsOf(
  server: SourceServer,
  signal: AbortSignal,
): Promise<ExternalLabels | undefined> {
  let text: unknown;
  try {
    text = ((await server.data('/api/v1/status/config', {}, signal)) as { yaml?: unknown } | undefined)?.yaml;
  } catch (error) {
    if (error instanceof SourceError && error.kind === 'fatal') return undefined;
    throw error;
  }
  if (typeof text !== 'string') return undefined;
  // The whole file can have megabytes.
  const section = /^global:.*(\n( .*)?)*/m.exec(text)?.[0] ?? '';
  const config = parse(section, { schema: 'failsafe', logLevel: 'error' });
  const labels: [string, string][] = Object.entries(config?.global?.external_labels ?? {});
  return Object.fromEntries(labels.filter(([, value]) => value !== ''));
}

/**
 * A response does not show whether `cluster="eu"` was added or is the series' own. If some series have such a label
 * of their own, they are therefore requested apart from the others. Usually there is one class, without matchers.
 */
export async function seriesClasses(
  server: SourceServer,
  external: ExternalLabels,
  range: TimeRange,
  signal: AbortSignal,
): Promise<SeriesClass[]> {
  let classes: { matchers: Matcher[]; added: string[] }[] = [{ matchers: [], added: [] }];
  for (const [name, value] of Object.entries(external)) {
    const isAmbiguous = (await labelValues(server, name, range, signal)).includes(value);
    classes = classes.flatMap(({ matchers, added }) => {
      if (!isAmbiguous) return { matchers, added: [...added, name] };
      return [
        { matchers: [...matchers, Matcher.create(MatchType.NotEqual, name, value)], added: [...added, name] },
        { matchers: [...matchers, onOwnLabel(Matcher.create(MatchType.Equal, name, value))], added },
      ];
    });
  }
  return classes.map(({ matchers, added }) => {
    const all = new Set(added);
    const stored = (labels: Labels): Labels => {
      const isAdded = (name: string): boolean => labels.get(name) === external[name];
      return labels.without(added.every(isAdded) ? all : new Set(added.filter(isAdded)));
    };
    return { matchers, stored: added.length === 0 ? (labels) => labels : stored };
  });
}

/** Prometheus reads `cluster="eu"` as `cluster=""` if that is an external label. It leaves a regular expression as it is. */
export function onOwnLabel(matcher: Matcher): Matcher {
  if (matcher.type !== MatchType.Equal || matcher.value === '') return matcher;
  return Matcher.create(MatchType.Regexp, matcher.name, matcher.value.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&'));
}
