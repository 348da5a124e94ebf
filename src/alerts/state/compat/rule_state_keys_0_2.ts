/**
 * The keys under which release 0.2.0 stored rule state. They depend on the other groups of the same name and on a rule's
 * position among equal ones. A group reads them once, and saves its alerts under the current keys.
 */
import type { IdentifiedGroup } from '../../rules/index.ts';

type Digest = (text: string) => string;

/** `identities` are the names and labels of the group's alerting rules. */
export function legacyPrefixes(groupId: string, identities: readonly string[], digest: Digest): string[] {
  const seen = new Map<string, number>();
  return identities.map((identity) => {
    const position = seen.get(identity) ?? 0;
    seen.set(identity, position + 1);
    return `${digest(groupId)}/${digest(identity + position)}/`;
  });
}

/** The group's ID, and those that it may have had beside other groups and that none of them has now. */
export function legacyGroupIds(group: IdentifiedGroup, namesakes: readonly IdentifiedGroup[]): string[] {
  const { file, name } = group.config;
  const segments = file.split(/[\\/]/);
  const former = [...segments.keys(), segments.length].map((at) => `${segments.slice(at).join('/')};${name}`);
  return [group.id, ...former.filter((id) => !namesakes.some((other) => other.id === id))];
}
