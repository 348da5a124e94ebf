/**
 * Who owns a stored document. That of a named team follows the team's selectors. Any other keeps the selectors that it
 * was saved with, so that no change to a person changes it.
 */
import { CodedError } from '../../lib/base/index.ts';
import {
  type AccessEntry,
  compileScope,
  isSameScope,
  isSubscope,
  type ListedOwner,
  MatchType,
  type Overlap,
  overlapsOf,
  type RuleAuthor,
  type RuleOwner,
  type SeriesScope,
  scopeText,
  teamOf,
} from '../../lib/model/index.ts';

/** Stored with each document. */
export interface Ownership {
  readonly tenant?: string | undefined;
  /** The policy's tenant label at the time of saving. It applies if the policy loses its tenants section. */
  readonly tenantLabel?: string | undefined;
  /** With their selectors at the time of saving. A team is always the only owner. */
  readonly owners?: readonly RuleOwner[] | undefined;
}

/** A restricted editor has one share of each limit, whichever tenants they name. */
export const consumerOf = ({ owners, tenant }: Ownership): string | undefined =>
  owners?.map((owner) => (owner.kind === 'team' ? entryName(owner) : owner.name)).join(', ') ?? tenant;

export const entryName = ({ kind, name }: AccessEntry): string => `${kind} ${name}`;

/** Such as `team:shop`, `user:shop`, `tenant:eu` or `tenant:eu:group:shop`. It has no slash. */
export function ownerIdOf({ tenant, owners = [] }: Ownership): string {
  const parts = [
    ...(tenant === undefined ? [] : ['tenant', tenant]),
    ...owners.flatMap(({ kind, name }) => [kind, name]),
  ];
  return parts.map((part) => part.replace(/[%:/]/g, encodeURIComponent)).join(':');
}

/** A document keeps its ID when its owner changes, so the ID that a new one would get may be taken. */
export function freeId(wanted: string, isTaken: (id: string) => boolean): string {
  let id = wanted;
  for (let number = 2; isTaken(id); number++) id = `${wanted}~${number}`;
  return id;
}

/** The author as the owner of a new document. Throws CodedError `bad_data` if they have to choose a team. */
export function asOneOwner(author: RuleAuthor): RuleAuthor {
  const { owners = [] } = author;
  if (owners.length < 2) return author;
  const personal = owners.filter(({ kind }) => kind !== 'team');
  if (personal.length > 0) return { ...author, owners: personal };
  throw new CodedError(
    'bad_data',
    `you belong to several teams; choose one of ${owners.map(({ name }) => name).join(', ')} with --team or the parameter "team"`,
  );
}

const scopeOf = (owners: readonly RuleOwner[] | undefined): SeriesScope =>
  owners?.flatMap(({ selectors }) => selectors) ?? [[]];

const withoutRights = ({ kind, name, selectors }: ListedOwner): RuleOwner => ({ kind, name, selectors });

/** Validates the ownership of a document from a backup. Throws CodedError `bad_data`. */
export function restoredOwnership({ tenant, tenantLabel, owners }: Ownership): Ownership {
  const hasEmptyOwner =
    owners?.length === 0 || owners?.some(({ selectors }) => compileScope(selectors).length === 0);
  if (hasEmptyOwner || (tenant !== undefined && !tenantLabel))
    throw new CodedError('bad_data', 'its restrictions are invalid');
  return { tenant, tenantLabel, owners };
}

export class Owners {
  readonly #activeTenantLabel: () => string | undefined;
  isConfigured = false;
  #fileTenantLabel: string | undefined;
  #listed: readonly ListedOwner[] = [];
  #teams = new Map<string | undefined, ListedOwner>();
  /** Caches until the next reload, since the status is polled. */
  readonly #orphaned = new Map<string, boolean>();
  readonly #overlaps = new Map<string, (Overlap & { team: string })[]>();

  constructor(activeTenantLabel: () => string | undefined) {
    this.#activeTenantLabel = activeTenantLabel;
  }

  /** Takes the teams and restricted editors of this node's access file, and the tenant label of its policy file. */
  configure(listed: readonly ListedOwner[], tenantLabel: string | undefined): void {
    this.isConfigured = true;
    this.#listed = listed;
    this.#teams = new Map(listed.filter(({ kind }) => kind === 'team').map((team) => [team.name, team]));
    this.#orphaned.clear();
    this.#overlaps.clear();
    this.#fileTenantLabel = tenantLabel;
  }

  get tenantLabel(): string | undefined {
    return this.#activeTenantLabel() ?? this.#fileTenantLabel;
  }

  hasTeam(name: string | undefined): boolean {
    return this.#teams.has(name);
  }

  /** Those that can own a document of the tenant, or one without a tenant. */
  listedIn(tenant: string | undefined): RuleOwner[] {
    return this.#in(tenant).map(withoutRights);
  }

  #in(tenant: string | undefined): ListedOwner[] {
    return this.#listed.filter(({ tenants }) => tenants?.includes(tenant ?? '') ?? true);
  }

  /** With the selectors in force. A team that is removed keeps the saved ones, so that its alerts keep working. */
  of({ owners, tenant }: Ownership): readonly RuleOwner[] | undefined {
    const team = this.#teams.get(teamOf(owners));
    // The selectors of a team with tenants are meant for those tenants only.
    return team && (team.tenants?.includes(tenant ?? '') ?? true) ? [withoutRights(team)] : owners;
  }

  /** Whether the document is the listed owner's own: by its team, or else by having exactly their selectors. */
  belongsTo(owner: RuleOwner, stored: Ownership): boolean {
    const team = teamOf(stored.owners);
    if (owner.kind === 'team' && this.#teams.has(team)) return owner.name === team;
    return isSameScope(owner.selectors, scopeOf(this.of(stored)));
  }

  /** Whether no editor has the document as their own. Those with wider rights may still change it. */
  isOrphaned({ tenant, owners = [] }: Ownership): boolean {
    const key = JSON.stringify([tenant, owners]);
    const hasEditor = (saved: RuleOwner): boolean =>
      this.#in(tenant)
        // No team edits what a member of several groups has saved.
        .filter((listed) => listed.hasEditor && (listed.kind !== 'team' || owners.length === 1))
        .some((listed) => this.belongsTo(listed, { tenant, owners: [saved] }));
    const isOrphaned = this.#orphaned.get(key) ?? !owners.every(hasEditor);
    this.#orphaned.set(key, isOrphaned);
    return isOrphaned;
  }

  /** For the status: completes a sentence about an orphaned document. */
  orphanProblem(stored: Ownership): string | undefined {
    if (!this.isOrphaned(stored)) return undefined;
    const lack = teamOf(stored.owners) ? 'in that team' : 'with exactly these selectors';
    return `belongs to ${ownerIdOf(stored)} and stays in use for ${scopeText(scopeOf(this.of(stored)))}, but the access file has no editor ${lack}`;
  }

  /** Where the rules of a named team could write into the scope of another, and may not. */
  overlaps({ tenant, owners }: Ownership): readonly (Overlap & { team: string })[] {
    const own = this.#teams.get(teamOf(owners));
    if (own === undefined) return [];
    const key = JSON.stringify([tenant, own.name]);
    const overlaps =
      this.#overlaps.get(key) ??
      // A rule without a tenant can set the tenant label.
      (tenant === undefined ? this.#listed : this.#in(tenant))
        .filter(({ kind, name }) => kind === 'team' && !own.mayWriteTo?.includes(name))
        .flatMap((other) =>
          overlapsOf(own.selectors, tenant === undefined ? this.#withTenants(other) : other.selectors).map(
            (overlap) => ({ ...overlap, team: other.name }),
          ),
        );
    this.#overlaps.set(key, overlaps);
    return overlaps;
  }

  #withTenants({ selectors, tenants }: ListedOwner): SeriesScope {
    const name = this.tenantLabel;
    if (name === undefined || tenants === undefined) return selectors;
    return tenants.flatMap((value) =>
      selectors.map((one) => [...one, { type: MatchType.Equal, name, value }]),
    );
  }

  /** Whether the document is in the author's tenant, and is their team's or within their own selectors. */
  isOpenTo({ tenant, owners }: RuleAuthor, stored: Ownership): boolean {
    if (stored.tenant !== tenant) return false;
    return (
      owners?.some((owner) => owner.kind === 'team' && this.belongsTo(owner, stored)) ||
      isSubscope(scopeOf(this.of(stored)), scopeOf(owners?.filter(({ kind }) => kind !== 'team')))
    );
  }

  /**
   * The ownership of what the author saves, or undefined if they may not replace the stored document. It keeps its
   * owners when a user with wider rights edits it, so that its scope never grows. Throws as `asOneOwner`.
   */
  afterSave(author: RuleAuthor, replaced: Ownership | undefined): Ownership | undefined {
    const place = { tenant: author.tenant, tenantLabel: this.tenantLabel };
    if (replaced === undefined) return { ...place, owners: asOneOwner(author).owners };
    if (!this.isOpenTo(author, replaced)) return undefined;
    // A document is open to a team only if it is the team's, or has the same selectors.
    const isAdopted = replaced.owners !== undefined && teamOf(author.owners) !== undefined;
    return { ...place, owners: isAdopted ? author.owners : this.of(replaced) };
  }
}
