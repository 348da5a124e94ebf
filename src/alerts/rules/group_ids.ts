/** Names rule groups so that nodes agree on them wherever each node keeps its rule files. */
import type { RuleGroupConfig } from './config.ts';

type Named = Pick<RuleGroupConfig, 'file' | 'name' | 'namespace'>;

/** Stands for the file of a group from the rules API, in metrics and logs too. */
export const apiFile = (tenant: string | undefined, namespace: string, qualifier?: string): string =>
  `api:${tenant ?? ''}${qualifier ? `@${qualifier}` : ''}/${namespace.replace(/[%;]/g, encodeURIComponent)}`;

/** For a rule file without a `namespace` field: its name without the extension, as in mimirtool. */
export const namespaceOfFile = (path: string): string => pathSuffix(path, 1).replace(/(?<=.)\.[^.]*$/, '');

/** Groups with the same family continue each other's alerts. Those of different tenants, teams or namespaces never do. */
export function familyOf({ name, namespace, tenant, qualifier }: RuleGroupConfig): string {
  if (qualifier !== undefined) return JSON.stringify([tenant, namespace, name, qualifier]);
  return (namespace ?? tenant) === undefined ? `name ${name}` : JSON.stringify([tenant, namespace, name]);
}

const pathSuffix = (file: string, segments: number): string => file.split(/[\\/]/).slice(-segments).join('/');

function distinguishingSuffix(file: string, others: readonly string[]): string {
  if (others.length === 0) return '';
  for (let segments = 1; segments < file.length; segments++) {
    const suffix = pathSuffix(file, segments);
    if (others.every((other) => pathSuffix(other, segments) !== suffix)) return suffix;
  }
  return file;
}

/** The groups by ID: the group's name, after as much of the end of its path as tells it from groups of the same name. */
export function groupsById<G extends Named>(groups: readonly G[]): Map<string, G> {
  const byName = Map.groupBy(
    groups.filter(({ namespace }) => namespace === undefined),
    ({ name }) => name,
  );
  return new Map(
    groups.map((group) => {
      if (group.namespace !== undefined) return [`${group.file};${group.name}`, group];
      const others = (byName.get(group.name) ?? [])
        .map(({ file }) => file)
        .filter((file) => file !== group.file);
      return [`${distinguishingSuffix(group.file, others)};${group.name}`, group];
    }),
  );
}

export interface IdentifiedGroup {
  /** See `groupsById`. It changes with the other groups, so it serves only to compare the lists of two nodes. */
  readonly id: string;
  readonly config: RuleGroupConfig;
}

/** The key that places a group. It leaves out a file's path, so groups of one name in several files run together. */
export function placementKey({
  file,
  name,
  namespace,
  isObject,
}: Named & Pick<RuleGroupConfig, 'isObject'>): string {
  return `${isObject || namespace !== undefined ? file : ''};${name}`;
}
