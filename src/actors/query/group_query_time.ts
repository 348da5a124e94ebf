/** Charges the time of a query to the groups of the series limits that it is confined to. */
import type { Clock, Registry } from '../../lib/base/index.ts';
import {
  compileScope,
  Labels,
  limitId,
  type Matcher,
  MatchType,
  matchesAll,
  type SeriesLimit,
  type SeriesScope,
} from '../../lib/model/index.ts';
import { type GroupCounter, groupKey } from '../../storage/tsdb/index.ts';
import { groupCounter } from '../group_metrics.ts';

/** The control thread parses no PromQL, so this finds the matchers in the text. */
const matcherPattern = /[{,]\s*(\w+)\s*(=~?)\s*"([^"]*)"/g;
/** A dashboard's variable with one value becomes such a regular expression. */
const isLiteral = (regex: string): boolean => /^[\w-]+$/.test(regex);

type Pin = readonly [name: string, value: string | undefined];

/** The labels for which all pins name the same value. */
function agreed(pins: readonly Pin[]): [string, string][] {
  return [...Map.groupBy(pins, ([name]) => name)].flatMap(([name, [first, ...others]]) => {
    const value = first?.[1];
    return value !== undefined && others.every(([, other]) => other === value) ? [[name, value]] : [];
  });
}

function pinnedLabels(expr: string, scope: SeriesScope = []): Labels {
  const pin = (name: string, isRegex: boolean, value: string): Pin => [
    name,
    isRegex && !isLiteral(value) ? undefined : value,
  ];
  const inText = Array.from(expr.matchAll(matcherPattern), ([, name = '', op, value = '']) =>
    pin(name, op === '=~', value),
  );
  const ofSelectors = scope.map((selector) =>
    selector.flatMap(({ type, name, value }) =>
      type === MatchType.Equal || type === MatchType.Regexp
        ? [pin(name, type === MatchType.Regexp, value)]
        : [],
    ),
  );
  const inScope = agreed(ofSelectors.flat()).filter(([name]) =>
    ofSelectors.every((pins) => pins.some(([other]) => other === name)),
  );
  return Labels.fromRecord(Object.fromEntries([...agreed(inText), ...inScope]));
}

export class GroupQueryTime {
  readonly #counter: GroupCounter;
  readonly #limits: () => readonly SeriesLimit[] | undefined;
  readonly #compiled = new WeakMap<
    readonly SeriesLimit[],
    (SeriesLimit & { id: string; matchers: Matcher[] })[]
  >();

  constructor(limits: () => readonly SeriesLimit[] | undefined, deps: { registry: Registry; clock: Clock }) {
    this.#limits = limits;
    this.#counter = groupCounter(
      'torchring_group_query_seconds_total',
      "Time of the queries and rules that are confined to a series limit's group, without their wait in the queue.",
      deps,
    );
  }

  add(
    { expr, scope }: { readonly expr: string; readonly scope?: SeriesScope | undefined },
    seconds: number,
  ): void {
    const limits = this.#limits();
    if (limits === undefined || limits.length === 0) return;
    const labels = pinnedLabels(expr, scope);
    const compiled = this.#compiled.getOrInsertComputed(limits, () => [
      ...new Map(
        limits.map((one) => [
          limitId(one),
          { ...one, id: limitId(one), matchers: compileScope([one.match]).flat() },
        ]),
      ).values(),
    ]);
    for (const limit of compiled)
      if (limit.per.every((name) => labels.get(name) !== '') && matchesAll(limit.matchers, labels))
        this.#counter.add(groupKey(limit, labels), limit, Math.max(0, seconds));
  }
}
