/** Compares and joins the lists of targets that nodes have read from files. Neither the order nor the files' paths matter. */
import { filePathLabel, type TargetGroup } from '../../collect/discovery/index.ts';
import { endsStep, type Steps } from '../../lib/base/index.ts';
import { type Labels, xxHash64 } from '../../lib/model/index.ts';

type Groups = readonly TargetGroup[];

const ofLists = new WeakMap<Groups, string>();
const ofGroups = new WeakMap<TargetGroup, bigint>();

const labelsOf = ({ labels }: TargetGroup): string =>
  JSON.stringify(labels.flat.filter((_, at, all) => all[at - (at % 2)] !== filePathLabel));

const keyOf = (groupLabels: string, target: Labels): string => groupLabels + JSON.stringify(target.flat);

/** Undefined until `digestSteps` has run for the list. */
export const knownDigest = (groups: Groups): string | undefined => ofLists.get(groups);

export function* digestSteps(groups: Groups): Steps<string> {
  const known = ofLists.get(groups);
  if (known !== undefined) return known;
  let [sum, count] = [0n, 0];
  for (const group of groups) {
    let digest = ofGroups.get(group);
    if (digest === undefined) {
      const labels = labelsOf(group);
      digest = 0n;
      for (const target of group.targets) {
        digest += xxHash64([labels, ...target.flat]);
        if (endsStep(count++)) yield;
      }
      ofGroups.set(group, digest);
    }
    sum += digest;
  }
  return ofLists.getOrInsert(groups, BigInt.asUintN(64, sum).toString(16));
}

/**
 * The targets of the other lists that `own` lacks. Nodes read a changed file at different moments, so a list usually
 * differs from its former self. Only the groups that differ are searched, and a group that is added whole keeps its
 * identity, so its targets are not placed again.
 */
export function* addedSteps(own: Groups, others: readonly Groups[]): Steps<TargetGroup[]> {
  const added: TargetGroup[] = [];
  let count = 0;
  for (const groups of new Set(others)) {
    const all = own.concat(added);
    const lacking = yield* without(groups, all);
    if (lacking.length === 0) continue;
    const seen = new Set<string>();
    for (const group of yield* without(all, groups)) {
      const labels = labelsOf(group);
      for (const target of group.targets) {
        seen.add(keyOf(labels, target));
        if (endsStep(count++)) yield;
      }
    }
    for (const group of lacking) {
      const labels = seen.size > 0 ? labelsOf(group) : '';
      const targets: Labels[] = [];
      for (const target of group.targets) {
        if (seen.size === 0 || !seen.has(keyOf(labels, target))) targets.push(target);
        if (endsStep(count++)) yield;
      }
      if (targets.length === 0) continue;
      added.push(targets.length < group.targets.length ? { ...group, targets } : group);
    }
  }
  return added;
}

/** The groups that equal none of `others`. */
function* without(groups: Groups, others: Groups): Steps<TargetGroup[]> {
  yield* digestSteps(groups);
  yield* digestSteps(others);
  const [known, rest] = [new Set<bigint | undefined>(), [] as TargetGroup[]];
  let count = 0;
  for (const group of others) {
    known.add(ofGroups.get(group));
    if (endsStep(count++)) yield;
  }
  for (const group of groups) {
    if (!known.has(ofGroups.get(group))) rest.push(group);
    if (endsStep(count++)) yield;
  }
  return rest;
}
