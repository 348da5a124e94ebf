/** The teams of the access file: the rights of their members, and who can own stored documents. Pure. */
import {
  type AccessEntry,
  isSubscope,
  type ListedOwner,
  overlapsOf,
  type RuleOwner,
  scopeText,
} from '../../lib/model/index.ts';
import type { AccessFile, Entry, Grant, TeamEntry } from './access_file.ts';

export const inTeam = (grant: Grant, { name, selectors, tenants }: TeamEntry): Grant => ({
  ...grant,
  team: name,
  selectors,
  tenants,
});

/** An entry has its role in each of its teams. */
export function grantsOf({ teams }: AccessFile, entry: Entry): Grant[] {
  if (entry.teams === undefined) return [entry];
  return teams.filter(({ name }) => entry.teams?.includes(name)).map((team) => inTeam(entry, team));
}

export const grantsIn = (file: AccessFile | undefined): Grant[] =>
  file ? [...file.users, ...(file.oidc?.groups ?? [])].flatMap((entry) => grantsOf(file, entry)) : [];

/** Members act for a team, as do admins and other users outside teams who have all of its rights. */
export function actsFor({ team: own, selectors = [[]], tenants }: Grant, team: TeamEntry): boolean {
  if (own !== undefined) return own === team.name;
  const hasTenants = tenants === undefined || team.tenants?.every((one) => tenants.includes(one)) === true;
  return hasTenants && isSubscope(team.selectors ?? [[]], selectors);
}

export function entryOf(grant: Grant): AccessEntry {
  if (grant.team !== undefined) return { kind: 'team', name: grant.team };
  return { kind: 'tokenSha256' in grant ? 'user' : 'group', name: grant.name ?? '' };
}

export const asOwner = (grant: Grant): RuleOwner => ({
  ...entryOf(grant),
  selectors: grant.selectors ?? [[]],
});

export function ruleOwners(file: AccessFile | undefined): ListedOwner[] {
  const editors = grantsIn(file).filter(({ role }) => role === 'editor');
  const staffed = new Set(editors.map(({ team }) => team));
  return [
    ...(file?.teams ?? []).map(
      (team): ListedOwner => ({
        ...team,
        kind: 'team',
        selectors: team.selectors ?? [[]],
        hasEditor: staffed.has(team.name),
      }),
    ),
    ...editors
      .filter(({ team, selectors }) => team === undefined && selectors)
      .map((grant) => ({ ...asOwner(grant), tenants: grant.tenants, hasEditor: true })),
  ];
}

/** Names each editor whose rules can write into the scope of others, and would not be refused. */
export function overlapWarnings(file: AccessFile): string[] {
  const owners = ruleOwners(file);
  const readers = grantsIn(file)
    .filter(({ role, team }) => team === undefined && (role === 'viewer' || role === 'responder'))
    .map((grant) => ({ ...asOwner(grant), tenants: grant.tenants }));
  const warnings = owners
    .filter(({ hasEditor }) => hasEditor)
    .flatMap((own) => {
      for (const other of own.kind === 'team'
        ? owners.filter(({ kind }) => kind !== 'team')
        : [...owners, ...readers]) {
        const sharesTenant = own.tenants?.some((one) => other.tenants?.includes(one) ?? true) ?? true;
        const [overlap] = sharesTenant ? overlapsOf(own.selectors, other.selectors) : [];
        if (overlap !== undefined)
          return `the rules of ${own.kind} ${own.name} can write series and alerts into ${scopeText([overlap.selector])} of ${other.kind} ${other.name}; put both in teams to refuse such rules`;
      }
      return [];
    });
  return [...new Set(warnings)];
}
