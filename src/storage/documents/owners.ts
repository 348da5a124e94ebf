/** Who owns a stored document, by the present access file and policy. */
import { isDeepStrictEqual } from 'node:util';
import { CodedError } from '../../lib/base/index.ts';
import {
  type AccessEntry,
  compileScope,
  isSubscope,
  type RuleAuthor,
  type RuleOwner,
} from '../../lib/model/index.ts';

/** Stored with each document. */
export interface Ownership {
  readonly tenant?: string | undefined;
  /** The policy's tenant label at the time of saving. It applies if the policy loses its tenants section. */
  readonly tenantLabel?: string | undefined;
  /** With their selectors at the time of saving. Those apply if an owner is removed from the access file. */
  readonly owners?: readonly RuleOwner[] | undefined;
}

/** A restricted editor has one share of each limit, whichever tenants they name. */
export const consumerOf = ({ owners, tenant }: Ownership): string | undefined =>
  owners?.map(({ name }) => name).join(', ') ?? tenant;

export const entryName = ({ kind, name }: AccessEntry): string => `${kind} ${name}`;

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
  #fileTenantLabel: string | undefined;
  #listed = new Map<string, RuleOwner[]>();

  constructor(activeTenantLabel: () => string | undefined) {
    this.#activeTenantLabel = activeTenantLabel;
  }

  /** Takes the restricted editors of this node's access file, and the tenant label of its policy file. */
  configure(listed: readonly RuleOwner[], tenantLabel: string | undefined): void {
    this.#listed = Map.groupBy(listed, entryName);
    this.#fileTenantLabel = tenantLabel;
  }

  get tenantLabel(): string | undefined {
    return this.#activeTenantLabel() ?? this.#fileTenantLabel;
  }

  /** An owner removed from the access file keeps its saved selectors, so that the team's alerts keep working. */
  of({ owners }: Ownership): RuleOwner[] | undefined {
    return owners?.map((saved) => {
      const entries = this.#listed.get(entryName(saved)) ?? [];
      // A name is listed twice while its token is rotated.
      const isUnambiguous = entries.every((entry) => isDeepStrictEqual(entry, entries[0]));
      return (isUnambiguous ? entries[0] : undefined) ?? saved;
    });
  }

  hasLostOwner({ owners = [] }: Ownership): boolean {
    return owners.some((owner) => !this.#listed.has(entryName(owner)));
  }

  /** Whether the document is in the author's tenant, and their selectors cover those of its owners. */
  isOpenTo(author: RuleAuthor, stored: Ownership): boolean {
    const [theirs, own] = [author.owners, this.of(stored)].map((owners) =>
      owners?.flatMap(({ selectors }) => selectors),
    );
    const covers = theirs === undefined || (own !== undefined && isSubscope(own, theirs));
    return stored.tenant === author.tenant && covers;
  }

  /**
   * The ownership of what the author saves, or undefined if they may not replace the stored document. It keeps its
   * owners when a user with wider rights edits it, so that its scope never grows.
   */
  afterSave(author: RuleAuthor, replaced: Ownership | undefined): Ownership | undefined {
    const own = { tenant: author.tenant, tenantLabel: this.tenantLabel, owners: author.owners };
    if (replaced === undefined) return own;
    if (!this.isOpenTo(author, replaced)) return undefined;
    const isAdopted = this.hasLostOwner(replaced) && author.owners !== undefined;
    return isAdopted ? own : { ...own, owners: this.of(replaced) };
  }
}
