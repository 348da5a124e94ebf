/**
 * Finds the series, targets or alerts that both servers have, but with a label that differs. One missing label would
 * otherwise show as many series that only A has, and as many that only B has.
 */
import type { Labels } from '../../lib/model/index.ts';
import { type Pair, sideNames } from './server.ts';

export interface Counterparts {
  readonly labels: Pair<Labels>;
  /** For example `label "cluster" is only on A`. It has no values, so it is equal for all that differ in this way. */
  readonly difference: string;
}

/** More differing labels than this make two label sets unrelated. */
const namesMax = 3;
/** Another value of these makes another metric or alert. */
const identities = ['__name__', 'alertname'];

/** Pairs the label sets that only one side has with their counterparts on the other side. */
export function counterpartsOf(sides: Pair<readonly Labels[]>): Counterparts[] {
  const keys = sides.map((all) => new Set(all.map((labels) => labels.key())));
  const onlyOn = (side: 0 | 1): Labels[] =>
    sides[side].filter((labels) => !keys[1 - side]?.has(labels.key()));
  const agreed = new Set(namesOf(sides[0].filter((labels) => keys[1]?.has(labels.key()))));
  const found: Counterparts[] = [];
  for (let rest: typeof sides = [onlyOn(0), onlyOn(1)]; rest[0].length > 0 && rest[1].length > 0;) {
    const pairs = candidatesOf(rest, agreed)
      .map((names) => pairedWithout(names, rest))
      .reduce((best, one) => (one.length > best.length ? one : best), []);
    if (pairs.length === 0) break;
    for (const labels of pairs) found.push({ labels, difference: differenceOf(labels) });
    const paired = new Set(pairs.flat());
    const unpaired = (all: readonly Labels[]): Labels[] => all.filter((labels) => !paired.has(labels));
    rest = [unpaired(rest[0]), unpaired(rest[1])];
  }
  return found;
}

const namesOf = (all: readonly Labels[]): string[] =>
  [...new Set(all.flatMap(({ flat }) => flat.filter((_, i) => i % 2 === 0)))].sort();

/**
 * Each label alone, and together those that one side never has. `agreed` are the labels of what both sides have. If both have
 * `instance="a"`, then `instance="b"` on A and `instance="c"` on B are two targets, not a label that differs everywhere.
 */
function candidatesOf(sides: Pair<readonly Labels[]>, agreed: ReadonlySet<string>): Set<string>[] {
  const [onA, onB] = [namesOf(sides[0]), namesOf(sides[1])];
  const names = [...new Set([...onA, ...onB])];
  const oneSided = names.filter((name) => onA.includes(name) !== onB.includes(name));
  const together = oneSided.length > 1 && oneSided.length <= namesMax ? [new Set(oneSided)] : [];
  const alone = names.filter(
    (name) => oneSided.includes(name) || !(agreed.has(name) || identities.includes(name)),
  );
  return [...alone.map((name) => new Set([name])), ...together];
}

/** Label sets that are equal without `names` are paired in sorted order, if both sides have equally many of them. */
function pairedWithout(names: ReadonlySet<string>, sides: Pair<readonly Labels[]>): Pair<Labels>[] {
  const grouped = (all: readonly Labels[]) => Map.groupBy(all, (labels) => labels.without(names).key());
  const sorted = (all: readonly Labels[]): Labels[] => all.toSorted((x, y) => x.compare(y));
  const onB = grouped(sides[1]);
  return [...grouped(sides[0])].flatMap(([key, a]) => {
    const b = sorted(onB.get(key) ?? []);
    return a.length === b.length ? sorted(a).map((labels, i) => [labels, b[i] as Labels] as const) : [];
  });
}

function differenceOf([a, b]: Pair<Labels>): string {
  return namesOf([a, b])
    .filter((name) => a.get(name) !== b.get(name))
    .map((name) => {
      const how =
        a.has(name) && b.has(name) ? 'has another value' : `is only on ${sideNames[a.has(name) ? 0 : 1]}`;
      return `label ${JSON.stringify(name)} ${how}`;
    })
    .join(' and ');
}

export const exampleOf = ({ labels: [a, b] }: Counterparts): string => `${a} on A, ${b} on B`;
