/** Decides what a user may do on a route. Pure. */

import {
  type AccessEntry,
  type MatcherSpec,
  MatchType,
  quoteMeta,
  type RuleAuthor,
  type SeriesScope,
} from '../../lib/model/index.ts';
import { type Permit, type Role, type RouteAccess, roles } from '../api/index.ts';
import { type AccessFile, anonymousName, type Grant } from './access_file.ts';
import { Denial } from './denial.ts';
import { actsFor, asOwner, entryOf, grantsIn, inTeam } from './teams.ts';

export interface User {
  /** Undefined without an access file. */
  readonly name: string | undefined;
  /** One for each entry or group that applies. They add up. */
  readonly grants: readonly Grant[];
  /** Why a user from OpenID Connect is in no group of the access file. */
  readonly noGroupReason?: string | undefined;
}

/** The caller on a node without an access file. */
export const everybody: User = { name: undefined, grants: [{ role: 'admin' }] };

export interface Tenancy {
  /** The policy's tenant label, if it has one. */
  readonly label: string | undefined;
  /** From the request's header. */
  readonly named: readonly string[];
}

const lesserRoles: Readonly<Record<Role, readonly Role[]>> = {
  viewer: [],
  writer: [],
  responder: ['viewer'],
  editor: ['viewer', 'responder'],
  admin: roles,
};

export const includes = (role: Role | undefined, needed: Role): boolean =>
  role === needed || (role !== undefined && lesserRoles[role].includes(needed));

export const lacksRole = ({ name, noGroupReason }: User, role: Role): Denial =>
  new Denial(403, `user ${name} lacks the role ${role}${noGroupReason ? `: ${noGroupReason}` : ''}`);

/** The user with only the rights of one team. Throws Denial. */
export function actingFor(user: User, file: AccessFile | undefined, name: string): User {
  const team = file?.teams.find((one) => one.name === name);
  const grants = user.grants.flatMap((grant) => (team && actsFor(grant, team) ? inTeam(grant, team) : []));
  // Without any grant, `permitFor` asks for a credential.
  if (grants.length > 0 || user.grants.length === 0) return { ...user, grants };
  throw new Denial(
    403,
    team ? `user ${user.name} is not in the team ${name}` : `the access file has no team "${name}"`,
  );
}

/** Throws Denial. */
export function permitFor(
  user: User,
  { role, isScoped, isForRules }: RouteAccess & { role: Role },
  tenancy: Tenancy,
): Permit {
  const { name } = user;
  const grants = user.grants.filter((grant) => includes(grant.role, role));
  if (grants.length === 0) {
    if (name === anonymousName) throw new Denial(401, `a credential with the role ${role} is required`);
    throw lacksRole(user, role);
  }
  const named = role === 'writer' || isForRules ? oneTenant(user, grants, tenancy) : tenancy.named;
  const foreign = named.find((tenant) => !grants.some((grant) => grant.tenants?.includes(tenant) ?? true));
  if (foreign !== undefined) throw new Denial(403, `user ${name} may not use the tenant ${foreign}`);

  const scope = scopeOf(grants, { ...tenancy, named });
  if (scope !== undefined && !isScoped)
    throw new Denial(
      403,
      'this endpoint covers all series, so it is refused to a restricted user and with a tenant header',
    );
  const caller = [name, named.join('|')].filter((part) => part).join(' as tenant ') || undefined;
  const isRestricted = grants.every(({ selectors, tenants }) => selectors ?? tenants);
  const [value] = named;
  const { label } = tenancy;
  const tenant =
    role === 'writer' && label !== undefined && value !== undefined ? { label, value } : undefined;
  const silenced = named.length > 0 ? named : ownTenants(grants);
  const hasMatcher = role === 'responder' && label !== undefined && silenced.length > 0;
  return {
    ...(name !== undefined && { user: name }),
    ...(caller !== undefined && { caller, consumer: isRestricted ? name : caller }),
    ...(scope && { scope }),
    ...(tenant && { tenant }),
    ...(grants.some(({ partialResponse }) => partialResponse === false) && { refusesPartial: true }),
    ...(isForRules && { author: authorOf(grants, label, value) }),
    ...(hasMatcher && { tenantMatcher: tenantMatcher(label, silenced) }),
  };
}

function authorOf(
  grants: readonly Grant[],
  label: string | undefined,
  tenant: string | undefined,
): RuleAuthor {
  const own = grants.filter(({ tenants }) => tenants?.includes(tenant ?? '') ?? true);
  const isRestricted = own.every(({ selectors, team }) => selectors ?? team);
  // Several groups of a user can be in one team.
  const distinct = [...new Map(own.map((grant) => [grant.team ?? grant, grant])).values()];
  return {
    tenant,
    owners: isRestricted ? distinct.map(asOwner) : undefined,
    entries: grants.every(({ name, team }) => name ?? team) ? grants.map(entryOf) : undefined,
    readable: scopeOf(grants, { label, named: [] }),
  };
}

/** Returns a function that gives the series that some entries may read together, or undefined for all series. */
export function readRights(
  file: AccessFile | undefined,
): (entries: readonly AccessEntry[], tenantLabel: string) => SeriesScope | undefined {
  const readers = Map.groupBy(
    [
      ...grantsIn(file).filter(({ role, team }) => team === undefined && includes(role, 'viewer')),
      ...(file?.teams ?? []).map((team) => inTeam({ role: 'viewer' }, team)),
    ],
    (grant) => entryOf(grant).name,
  );
  const grantsOf = ({ kind, name }: AccessEntry): Grant[] =>
    readers.get(name)?.filter((grant) => entryOf(grant).kind === kind) ?? [];
  return (entries, label) => file && scopeOf(entries.flatMap(grantsOf), { label, named: [] });
}

/** Empty if the user is not limited to tenants. */
function ownTenants(grants: readonly Grant[]): readonly string[] {
  if (grants.some(({ tenants }) => tenants === undefined)) return [];
  return [...new Set(grants.flatMap(({ tenants = [] }) => tenants))];
}

/** A write or a rule group has one tenant. A user with only one need not name it. */
function oneTenant({ name }: User, grants: readonly Grant[], { named }: Tenancy): readonly string[] {
  if (named.length > 1)
    throw new Denial(
      400,
      'a write or a request about rule groups, receivers or dashboards must name one tenant, not several',
    );
  if (named.length === 1) return named;
  const own = ownTenants(grants);
  if (own.length > 1)
    throw new Denial(400, `user ${name} has several tenants; name one in the X-Scope-OrgID header`);
  return own;
}

/** Undefined if the grants allow all series. */
function scopeOf(grants: readonly Grant[], { label, named }: Tenancy): SeriesScope | undefined {
  const scope = grants.flatMap(({ selectors = [[]], tenants }) => {
    const allowed = named.length === 0 ? tenants : named.filter((one) => tenants?.includes(one) ?? true);
    if (allowed === undefined) return selectors;
    if (label === undefined)
      throw new Denial(
        503,
        'this user is limited to tenants, but the policy in force has no tenants section',
      );
    return allowed.length === 0
      ? []
      : selectors.map((selector) => [...selector, tenantMatcher(label, allowed)]);
  });
  return scope.some(({ length }) => length === 0) ? undefined : scope;
}

function tenantMatcher(name: string, tenants: readonly string[]): MatcherSpec {
  const [only, second] = tenants;
  if (only !== undefined && second === undefined) return { type: MatchType.Equal, name, value: only };
  return {
    type: MatchType.Regexp,
    name,
    value: tenants.map(quoteMeta).join('|'),
  };
}
