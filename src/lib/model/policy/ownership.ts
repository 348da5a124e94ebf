/** Tenants, and the owners of rule groups, as plain data. */
import type { SeriesScope } from './series_scope.ts';

export function tenantProblem(name: string): string | undefined {
  if (/^[a-zA-Z0-9!\-_.*'()]{1,150}$/.test(name) && name !== '.' && name !== '..') return undefined;
  return "a tenant has 1 to 150 letters, digits and !-_.*'(), and is not . or ..";
}

/** Names an entry of the access file. */
export interface AccessEntry {
  readonly kind: 'user' | 'group' | 'team';
  readonly name: string;
}

/** An entry that has selectors. A team that has only tenants has one empty selector. */
export interface RuleOwner extends AccessEntry {
  readonly selectors: SeriesScope;
}

/** A team, or an editor with selectors of their own, in the present access file. */
export interface ListedOwner extends RuleOwner {
  /** Absent: all. */
  readonly tenants?: readonly string[] | undefined;
  readonly hasEditor: boolean;
  /** The teams into whose scope its rules may write. */
  readonly mayWriteTo?: readonly string[] | undefined;
}

/** The name of the team, if that is the only owner. */
export const teamOf = (owners: readonly RuleOwner[] | undefined): string | undefined =>
  owners?.length === 1 && owners[0]?.kind === 'team' ? owners[0].name : undefined;

/** The caller of the rules API or of a preview. */
export interface RuleAuthor {
  readonly tenant?: string | undefined;
  /** Absent if no selectors restrict the caller. */
  readonly owners?: readonly RuleOwner[] | undefined;
  /** The entries that give the caller their rights. Absent for the anonymous role, and without an access file. */
  readonly entries?: readonly AccessEntry[] | undefined;
  /** What the caller may read in all their tenants. Absent: everything. */
  readonly readable?: SeriesScope | undefined;
}
