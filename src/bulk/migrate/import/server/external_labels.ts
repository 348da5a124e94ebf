/**
 * Prometheus adds its external labels to each series of a remote read that lacks a label of that name. An import removes
 * them, so that the series continue in those that the cluster scrapes.
 */
import { type Labels, Matcher, MatchType, quoteMeta } from '../../../../lib/model/index.ts';

export type ExternalLabels = Readonly<Record<string, string>>;

/** Series that have the same external labels added to them. */
export interface SeriesClass {
  readonly matchers: readonly Matcher[];
  readonly stored: (returned: Labels) => Labels;
}

/**
 * A response does not show whether `cluster="eu"` was added or is the series' own. If some series have such a label
 * of their own, they are therefore requested apart from the others. Usually there is one class, without matchers.
 */
export function seriesClasses(external: ExternalLabels, ambiguous: ReadonlySet<string>): SeriesClass[] {
  let classes: { matchers: Matcher[]; added: string[] }[] = [{ matchers: [], added: [] }];
  for (const [name, value] of Object.entries(external)) {
    classes = classes.flatMap(({ matchers, added }) => {
      if (!ambiguous.has(name)) return { matchers, added: [...added, name] };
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
  return Matcher.create(MatchType.Regexp, matcher.name, quoteMeta(matcher.value));
}
