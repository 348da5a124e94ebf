/** Orders the changes of all metrics, and finds those that belong together. */
import type { Change, ChangeGroup } from '../types.ts';
import { scoreMin } from './score.ts';

/** The labels that say where a series comes from, the most telling first. */
export const sourceLabels: readonly string[] = ['pod', 'instance', 'service', 'job'];
const groupsMax = 3;

const isTargetDown = ({ metric, measure, score, before, after }: Change): boolean =>
  metric === 'up' && measure === 'value' && after < before && score >= scoreMin;

/** Series that stop or start together, such as a target's, share one entry. */
export function ranked(changes: readonly Change[]): Change[] {
  const sorted = changes.toSorted(
    (a, b) =>
      Number(isTargetDown(b)) - Number(isTargetDown(a)) ||
      b.score - a.score ||
      (a.metric < b.metric ? -1 : 1),
  );
  const alike = Map.groupBy(sorted, (change) =>
    change.measure === 'series' ? JSON.stringify([change.labels, change.after > change.before]) : change,
  );
  const folded = Array.from(alike.values(), (group) => ({
    ...(group[0] as Change),
    similar: group.length - 1,
  }));
  const byPart = Map.groupBy(folded, (change) =>
    change.similar > 0 ? change : JSON.stringify([change.metric, Object.entries(change.labels).sort()]),
  );
  return Array.from(byPart.values(), ([first]) => first as Change);
}

interface Mention {
  readonly label: string;
  readonly value: string;
  readonly change: Change;
}

export const familyOf = (metric: string): string => metric.replace(/_(bucket|count|sum)$/, '');

/** The values that a change names share its score. Each further metric adds less, since many measure the same thing. */
function groupOf(mentions: readonly Mention[]): ChangeGroup {
  const { label, value } = mentions[0] as Mention;
  const families = Map.groupBy(mentions, ({ change }) => familyOf(change.metric));
  const changes = Array.from(families.values(), ([first]) => (first as Mention).change);
  const shares = changes.map(({ score, labels }) => score / (labels[label]?.length ?? 1));
  const score = shares.sort((a, b) => b - a).reduce((sum, share, at) => sum + share / (at + 1), 0);
  return { label, value, score: Number(score.toFixed(2)), metrics: changes.map(({ metric }) => metric) };
}

/**
 * The label values for which several of the ranked changes stand out. `sourceOf` returns the labels of a metric that only one
 * of the selected services or pods has, since its changes do not name them.
 */
export function groupsOf(
  changes: readonly Change[],
  sourceOf: (metric: string) => readonly [string, string][],
): ChangeGroup[] {
  const preference = ({ label }: ChangeGroup): number => sourceLabels.toReversed().indexOf(label);
  let mentions = changes
    .filter(({ score }) => score >= scoreMin)
    .flatMap((change): Mention[] => {
      const named = Object.entries(change.labels).flatMap(([label, values]) =>
        values.map((value): [string, string] => [label, value]),
      );
      const places = named.filter(([label]) => sourceLabels.includes(label));
      const pairs = places.length > 0 ? places : [...named, ...sourceOf(change.metric)];
      return pairs.filter(([, value]) => value !== '').map(([label, value]) => ({ label, value, change }));
    });
  const groups: ChangeGroup[] = [];
  while (groups.length < groupsMax) {
    const byValue = Map.groupBy(mentions, ({ label, value }) => JSON.stringify([label, value]));
    const [best] = Array.from(byValue.values(), groupOf)
      .filter(({ metrics }) => metrics.length > 1)
      .sort((a, b) => b.score - a.score || preference(b) - preference(a));
    // Weak changes that coincide must not be put before a much stronger one.
    if (best === undefined || best.score < (mentions[0] as Mention).change.score / 2) break;
    groups.push(best);
    const taken = new Set(byValue.get(JSON.stringify([best.label, best.value]))?.map(({ change }) => change));
    mentions = mentions.filter(
      ({ label, value, change }) => !taken.has(change) || (label === best.label && value !== best.value),
    );
  }
  return groups;
}
