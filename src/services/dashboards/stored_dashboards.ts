/** The dashboards that users save in the cluster: their UIDs, and who may see and change them. */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { confinementOf } from '../../alerts/rules/index.ts';
import { CodedError, type Problem } from '../../lib/base/index.ts';
import {
  compileScope,
  isSubscope,
  type RuleAuthor,
  type SeriesScope,
  teamOf,
} from '../../lib/model/index.ts';
import { uidFrom } from '../../server/dashboards/index.ts';
import {
  asOneOwner,
  consumerOf,
  type DocumentKind,
  type DocumentStore,
  freeId,
  type Owners,
  type Ownership,
  restoredOwnership,
} from '../../storage/documents/index.ts';
import { jsonBytesMax } from './calls.ts';
import type { PackedDashboard } from './pack.ts';

/** Also the form in backups. */
interface StoredDashboard extends PackedDashboard, Ownership {
  readonly folder: string;
  /** The UID in the file, if it has characters that `uid` cannot have. */
  readonly writtenUid?: string | undefined;
}

/** A dashboard's ownership as one reader sees it. */
export interface OwnerView {
  /** Empty if no selectors or tenant restrict it. */
  readonly owner: string;
  readonly tenant: string | undefined;
  /** The reader may read all that the owner may. */
  readonly coversOwner: boolean;
  /** The reader may read series that the owner may not. */
  readonly exceedsOwner: boolean;
}

export interface SavedDashboard {
  readonly uid: string;
  readonly title: string;
  readonly owner: string;
  readonly replaced: boolean;
}

interface SaveOptions {
  /** Undefined keeps that of the replaced dashboard. */
  readonly folder?: string | undefined;
  readonly expected?: string | undefined;
  /** The UIDs of this node's files and built-in dashboards. */
  readonly reserved: ReadonlySet<string>;
}

const folderLengthMax = 200;

const ownerName = ({ owners, tenant }: Ownership): string =>
  [consumerOf({ owners }), tenant && `tenant ${tenant}`].filter(Boolean).join(' in ');

const nameOf = (stored: StoredDashboard): string =>
  [`dashboard "${stored.title}"`, ownerName(stored)].filter(Boolean).join(' of ');

export const dashboardKind: DocumentKind<StoredDashboard> = {
  space: 'dashboard',
  plural: 'dashboards',
  bytesMax: 512 * 1024,
  consumerLimits: { entries: 1_000, bytes: 4 * 1024 * 1024 },
  keyOf: ({ uid }) => uid,
  localNameOf: ({ uid }) => uid,
  nameOf,
  ownershipOf: (stored) => stored,
};

/** Within Grafana's limit of 40 characters. */
function derivedUid(name: string, qualifier: string): string {
  const hash = createHash('sha256').update(`${name}\n${qualifier}`).digest('hex');
  const stem = uidFrom(name.slice(0, 31)).replace(/^-+|-+$/g, '');
  return `${stem || 'dashboard'}-${hash.slice(0, 8)}`;
}

function checkedFolder(folder: string): string {
  if (folder.length <= folderLengthMax && !/\p{Cc}/u.test(folder)) return folder.trim();
  throw new CodedError(
    'bad_data',
    `a folder has up to ${folderLengthMax} characters, without control characters`,
  );
}

export async function jsonOf({ uid, gzip }: StoredDashboard): Promise<string> {
  const rest = await promisify(gunzip)(Buffer.from(gzip, 'base64'), { maxOutputLength: jsonBytesMax });
  return `{"uid":${JSON.stringify(uid)},${rest.subarray(1)}`;
}

export class StoredDashboards {
  readonly #store: DocumentStore<StoredDashboard>;
  readonly #owners: Owners;
  readonly #pack: (text: string) => Promise<PackedDashboard>;

  constructor(
    store: DocumentStore<StoredDashboard>,
    owners: Owners,
    pack: (text: string) => Promise<PackedDashboard>,
  ) {
    this.#store = store;
    this.#owners = owners;
    this.#pack = pack;
  }

  /** This node's copy, which needs no quorum. */
  all(): StoredDashboard[] {
    return this.#store.all();
  }

  problems(): Problem[] {
    const [first, ...others] = this.all().filter((stored) => this.#owners.isOrphaned(stored));
    if (first === undefined) return [];
    const more = others.length > 0 ? ` (${others.length + 1} dashboards are affected)` : '';
    const message = `Dashboard "${first.title}" ${this.#owners.orphanProblem(first)}${more}`;
    return [{ code: 'dashboard_owner_missing', severity: 'warning', message }];
  }

  /** Compares scopes once for each owner, since there may be thousands of dashboards. */
  visibleIn(
    scope: SeriesScope | undefined,
  ): { stored: StoredDashboard; view: OwnerView; version: () => string }[] {
    const byOwner = Map.groupBy(this.all(), ({ tenant, tenantLabel, owners }) =>
      JSON.stringify([tenant, tenantLabel, owners]),
    );
    return [...byOwner.values()].flatMap((dashboards) => {
      const view = dashboards[0] && this.#viewOf(dashboards[0], scope);
      return view
        ? dashboards.map((stored) => ({ stored, view, version: () => this.#store.versionOf(stored) }))
        : [];
    });
  }

  /**
   * Undefined if the dashboard is hidden from a reader with this scope. That of an editor with selectors is for those
   * who may read all that the editor may. Any other is for its whole tenant, or without one for everybody.
   */
  #viewOf(stored: Ownership, scope: SeriesScope | undefined): OwnerView | undefined {
    const { tenant } = stored;
    const tenantLabel = this.#owners.tenantLabel ?? stored.tenantLabel;
    const selectors = this.#owners.of(stored)?.flatMap((owner) => owner.selectors);
    const owned = confinementOf({ tenantLabel, tenant, selectors })?.reads ?? [[]];
    const readable = scope ?? [[]];
    const view = {
      owner: ownerName(stored),
      tenant,
      coversOwner: isSubscope(owned, readable),
      exceedsOwner: !isSubscope(readable, owned),
    };
    if (view.coversOwner) return view;
    const isInTenant =
      tenant === undefined ||
      compileScope(readable)
        .map((matchers) => matchers.filter(({ name }) => name === tenantLabel))
        .some((matchers) => matchers.length > 0 && matchers.every((one) => one.matches(tenant)));
    return selectors === undefined && isInTenant ? view : undefined;
  }

  /** Creates or replaces a dashboard. Rejects with CodedError or ProposalError. */
  async save(
    author: RuleAuthor,
    text: string,
    { folder, expected, reserved }: SaveOptions,
  ): Promise<SavedDashboard> {
    const packed = await this.#pack(text);
    await this.#store.catchUp();
    const wanted = uidFrom(packed.uid) || derivedUid(packed.title.toLowerCase(), folder ?? '');
    const writtenUid = uidFrom(packed.uid) === packed.uid ? undefined : packed.uid;
    const place = (uid: string): string =>
      // A version belongs to the dashboard with exactly that UID.
      expected ? uid : this.#uidFor(asOneOwner(author), { uid, title: packed.title, folder }, reserved);
    const uid = writtenUid === undefined ? place(wanted) : this.#distinctUid(packed, place);
    const replaced = this.#store.get(uid);
    const ownership = this.#owners.afterSave(author, replaced);
    if (ownership === undefined || reserved.has(uid))
      throw new CodedError(
        'forbidden',
        `the UID "${uid}" belongs to a file, another tenant or an editor with other selectors; choose another, or, if your selectors have changed, ask an admin for "torchring access transfer"`,
      );
    const stored = {
      ...packed,
      uid,
      writtenUid: writtenUid ?? replaced?.writtenUid,
      folder: checkedFolder(folder ?? replaced?.folder ?? ''),
      ...ownership,
    };
    if (expected === '' && replaced !== undefined && JSON.stringify(replaced) !== JSON.stringify(stored))
      throw new CodedError('precondition_failed', `${nameOf(replaced)} already has the UID "${uid}"`);
    // Conditional when new, so that of two teams that take a UID at once, neither replaces the other's dashboard.
    await this.#store.put(stored, expected ?? (replaced === undefined ? '' : undefined));
    return { uid, title: stored.title, owner: ownerName(stored), replaced: replaced !== undefined };
  }

  /** Resolves with its title. */
  async delete(author: RuleAuthor, uid: string, expected?: string): Promise<string> {
    await this.#store.catchUp();
    const stored = this.#store.get(uid);
    if (stored === undefined || this.#viewOf(stored, author.readable) === undefined)
      throw new CodedError(
        'not_found',
        `no saved dashboard has the UID "${uid}"; files and built-in dashboards cannot be deleted here`,
      );
    if (!this.#owners.isOpenTo(author, stored)) {
      const isOtherTenant = stored.tenant !== undefined && stored.tenant !== author.tenant;
      const reason = isOtherTenant
        ? 'name its tenant with --tenant or X-Scope-OrgID'
        : `it belongs to ${teamOf(stored.owners) ? 'another team' : 'an editor with wider rights'}`;
      throw new CodedError('forbidden', `cannot delete ${nameOf(stored)}: ${reason}`);
    }
    await this.#store.remove([stored], expected);
    return stored.title;
  }

  /** Adds a dashboard of a backup, unless the cluster has one with its UID. */
  async restore(item: object): Promise<'added' | 'present'> {
    const given = item as StoredDashboard;
    const packed = await this.#pack(await jsonOf(given));
    if (packed.uid === '' || packed.uid !== uidFrom(packed.uid))
      throw new CodedError('bad_data', 'its UID is invalid');
    return this.#store.restore({
      ...packed,
      writtenUid: given.writtenUid,
      folder: checkedFolder(given.folder),
      ...restoredOwnership(given),
    });
  }

  /** `uidFrom` can give two UIDs the same result. The first dashboard keeps it, and the other gets a hash. */
  #distinctUid({ uid, title }: PackedDashboard, place: (uid: string) => string): string {
    const [plain, hashed] = [place(uidFrom(uid)), place(derivedUid(uid, ''))];
    if (this.#store.get(hashed) !== undefined) return hashed;
    const holder = this.#store.get(plain);
    if (holder === undefined) return /\w/.test(uid) ? plain : hashed;
    // A stored dashboard may lack the written UID.
    return (holder.writtenUid === undefined ? holder.title === title : holder.writtenUid === uid)
      ? plain
      : hashed;
  }

  /**
   * Several teams load the same public dashboard, but `/d/UID` must mean one. So a UID that is taken gets a suffix,
   * which is the same each time that the author loads the file.
   */
  #uidFor(
    author: RuleAuthor,
    { uid: wanted, title, folder }: { uid: string; title: string; folder: string | undefined },
    reserved: ReadonlySet<string>,
  ): string {
    const isTheirs = (uid: string): boolean => {
      const stored = this.#store.get(uid);
      // An admin who loads the same file as a team does not mean to replace the team's version.
      return (
        stored !== undefined && this.#owners.isOpenTo(author, stored) && !(stored.owners && !author.owners)
      );
    };
    const isTaken = (uid: string): boolean =>
      reserved.has(uid) || (this.#store.get(uid) !== undefined && !isTheirs(uid));
    const suffixed = derivedUid(
      wanted,
      freeId(ownerName(author), (name) => isTaken(derivedUid(wanted, name))),
    );
    if (!isTaken(wanted)) return !isTheirs(wanted) && isTheirs(suffixed) ? suffixed : wanted;
    if (isTheirs(suffixed)) return suffixed;
    // A colleague or a former owner has loaded it, under the suffix of their own name.
    const earlier = this.all().find(
      (one) =>
        one.title === title &&
        one.folder === (folder ?? one.folder) &&
        one.uid.replace(/[\da-f]{8}$/, '') === suffixed.slice(0, -8) &&
        !isTaken(one.uid) &&
        author.owners?.some((owner) => this.#owners.belongsTo(owner, one)),
    );
    return earlier?.uid ?? suffixed;
  }
}
