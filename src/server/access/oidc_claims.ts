/** Reads a user's name and groups from the claims of an OpenID Connect provider. */
import type { OidcSettings } from './access_file.ts';
import { Denial } from './denial.ts';
import type { Identity } from './identity.ts';

export type Claims = Readonly<Record<string, unknown>>;

/** Dots lead into nested claims. A name may contain dots itself, as Auth0's `https://example.com/roles` does. */
export function claimAt(claims: unknown, path: string): unknown {
  if (typeof claims !== 'object' || claims === null) return undefined;
  if (Object.hasOwn(claims, path)) return (claims as Claims)[path];
  return Object.entries(claims)
    .filter(([name]) => path.startsWith(`${name}.`))
    .map(([name, inner]) => claimAt(inner, path.slice(name.length + 1)))
    .find((value) => value !== undefined);
}

/** Cognito sends `email_verified` as a string, and Entra ID does not send it. */
const isUnverified = (claims: Claims, path: string): boolean =>
  String(claimAt(claims, `${path}_verified`) ?? true).toLowerCase() !== 'true';

/** Throws Denial if the role would depend on an address that the user may have made up. */
export function identityOf(claims: Claims, { issuer, groupsClaim, groups }: OidcSettings): Identity {
  const email = isUnverified(claims, 'email') ? undefined : claims['email'];
  const name = String(
    [email, claims['preferred_username'], claims['sub']].find((one) => typeof one === 'string'),
  );
  if (isUnverified(claims, groupsClaim))
    throw new Denial(403, `the OpenID Connect provider has not verified the ${groupsClaim} of user ${name}`);
  const given = [claimAt(claims, groupsClaim)].flat();
  // A user may have hundreds of groups, so only those of the access file are kept.
  const known = groups.map((group) => group.name).filter((group) => given.includes(group));
  const identity = { via: 'oidc', name, issuer, groups: known } as const;
  return known.length > 0 ? identity : { ...identity, noGroupReason: noGroupReason(claims, groupsClaim) };
}

function noGroupReason(claims: Claims, path: string): string {
  if (claimAt(claims, path) !== undefined) return `no value of the claim ${path} is listed in oidc.groups`;
  if (claimAt(claims, `_claim_names.${path}`) !== undefined || claims[`has${path}`] !== undefined)
    return `the provider left out the claim ${path} because the user has too many groups (Entra ID sends up to 200); have it send only the groups assigned to the application, or use app roles`;
  return `the provider sent no claim ${path}; check oidc.groups_claim and oidc.scopes`;
}
