/** Compares and joins the lists of targets that nodes have read from files. Neither the order nor the files' paths matter. */
import { filePathLabel, type TargetGroup } from '../../collect/discovery/index.ts';
import { endsStep, type Steps } from '../../lib/base/index.ts';
import { xxHash64 } from '../../lib/model/index.ts';

type Groups = readonly TargetGroup[];

const ofLists = new WeakMap<Groups, string>();
const ofGroups = new WeakMap<TargetGroup, bigint>();

const labelsOf = ({ labels }: TargetGroup): string =>
  JSON.stringify(labels.flat.filter((_, at, all) => all[at - (at % 2)] !== filePathLabel));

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

/** The targets of the other lists that `own` lacks, each once. A group's source gets the name of its list. */
export function* addedSteps(
  own: Groups,
  others: readonly (readonly [string, Groups])[],
): Steps<TargetGroup[]> {
  const added: TargetGroup[] = [];
  if (others.every(([, groups]) => groups === own || groups.length === 0)) return added;
  const [seenGroups, seen] = [new Set<TargetGroup>(), new Set<string>()];
  let count = 0;
  for (const [name, groups] of [[undefined, own] as const, ...others]) {
    for (const group of groups) {
      if (seenGroups.has(group)) continue;
      seenGroups.add(group);
      const [labels, targets] = [labelsOf(group), [] as TargetGroup['targets'][number][]];
      for (const target of group.targets) {
        const { size } = seen;
        if (seen.add(labels + JSON.stringify(target.flat)).size > size) targets.push(target);
        if (endsStep(count++)) yield;
      }
      if (name !== undefined && targets.length > 0)
        added.push({ ...group, source: `${name}:${group.source}`, targets });
    }
  }
  return added;
}
