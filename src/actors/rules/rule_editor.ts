/** The operations of the rules API: validates groups, decides who owns them, and stores them. */
import { isDeepStrictEqual } from 'node:util';
import {
  checkConfinement,
  checkForeignWrites,
  type GroupDefinition,
  groupDocument,
  parseNamespaces,
  parseRuleGroup,
  type RuleFileChecks,
  selectorsOfOwners,
  sloGroupNames,
} from '../../alerts/rules/index.ts';
import { ownershipOfGroup, type RuleGroupStore, type StoredGroup } from '../../alerts/state/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  AnchoredRegex,
  compareBytes,
  compileScope,
  isSubscope,
  type RuleAuthor,
  scopeText,
  teamOf,
} from '../../lib/model/index.ts';
import { asOneOwner, freeId, type Owners, restoredOwnership } from '../../storage/documents/index.ts';
import type { RuleCatalog } from './rule_catalog.ts';

const nameBytesMax = 500;
const charactersMax = 256 * 1024;
const repetitionsMax = 20_000;
const rulesMax = 200;
const intervalMsMin = 1_000;

/** Names become segments of a URL. */
function nameProblem(what: string, name: string): string | undefined {
  const isValid =
    !/^\.{0,2}$|\p{Cc}/u.test(name) && name.isWellFormed() && Buffer.byteLength(name) <= nameBytesMax;
  return isValid
    ? undefined
    : `a ${what} has 1 to ${nameBytesMax} bytes without control characters, and is not . or ..`;
}

const checkLimits: NonNullable<RuleFileChecks['validateGroup']> = ({ name, rules, intervalMs }, report) => {
  const problem = nameProblem('group name', name);
  if (problem !== undefined && name !== '') report(problem, 'name');
  if (rules.length === 0 || rules.length > rulesMax)
    report(`a group has 1 to ${rulesMax} rules, got ${rules.length}`, 'rules');
  if (rules.some(({ alert, record, expr }) => alert + record + expr === ''))
    report('a rule is empty', 'rules');
  if (intervalMs > 0 && intervalMs < intervalMsMin) report('the interval must be at least 1s', 'interval');
};

const ruleNames = (group: GroupDefinition | undefined): string[] =>
  group?.rules.map(({ alert, record }) => alert || record) ?? [];

interface GroupChange {
  readonly group: string;
  readonly deleted: readonly string[];
  /** The names of the new and the changed rules. */
  readonly saved: readonly string[];
}

function changeOf(before: GroupDefinition | undefined, after: GroupDefinition): GroupChange {
  const deleted = ruleNames(before);
  // Several rules may share a name.
  for (const name of ruleNames(after)) if (deleted.includes(name)) deleted.splice(deleted.indexOf(name), 1);
  const known = new Set(before?.rules.map((rule) => JSON.stringify(rule)));
  const saved = ruleNames({
    ...after,
    rules: after.rules.filter((rule) => !known.has(JSON.stringify(rule))),
  });
  return { group: after.name, deleted, saved };
}

/** `prod/slo.yml` and `staging/slo.yml` get the same namespace by default. */
function relabelWarning(
  before: StoredGroup | undefined,
  { namespace, group }: StoredGroup,
): string | undefined {
  const labels = group.rules[0]?.labels ?? {};
  const changed = Object.entries(before?.group.rules[0]?.labels ?? {}).find(
    ([name, value]) => (labels[name] ?? value) !== value,
  );
  return (
    changed &&
    `SLO "${labels['sloth_id']}" replaced one with the label ${changed.join('=')} in namespace "${namespace}"; to keep both, load each into its own namespace`
  );
}

/** A rule about the rest of the editor's series would look healthy and never fire. */
function narrowerScopeWarning(author: RuleAuthor, { owners }: StoredGroup): string | undefined {
  const [theirs, kept] = [asOneOwner(author).owners, owners].map(selectorsOfOwners);
  if (theirs === undefined || kept === undefined || isSubscope(theirs, kept)) return undefined;
  return `the group keeps its selectors ${scopeText(kept)}, which are narrower than yours; put rules for other series into a new group, or ask an admin for "torchring access transfer"`;
}

interface Path {
  readonly namespace?: string | undefined;
  readonly group?: string | undefined;
}

export class RuleEditor {
  readonly #store: RuleGroupStore;
  readonly #catalog: RuleCatalog;
  readonly #owners: Owners;
  readonly #checks: RuleFileChecks;

  constructor(store: RuleGroupStore, catalog: RuleCatalog, owners: Owners, checks: RuleFileChecks) {
    this.#store = store;
    this.#catalog = catalog;
    this.#owners = owners;
    this.#checks = checks;
  }

  /** Sorted by namespace and name. A path that names one group also gets its version. */
  async list(
    author: RuleAuthor,
    path: Path,
  ): Promise<{ namespace: string; document: object; version?: string }[]> {
    await this.#store.catchUp();
    return this.#find(author, path)
      .sort((a, b) => compareBytes(a.namespace, b.namespace) || compareBytes(a.group.name, b.group.name))
      .map((stored) => ({
        namespace: stored.namespace,
        document: groupDocument(stored.group),
        ...(path.group !== undefined && { version: this.#store.versionOf(stored) }),
      }));
  }

  /** Creates or replaces a group. Rejects with ConfigError, CodedError or ProposalError. */
  async save(
    author: RuleAuthor,
    namespace: string,
    text: string,
    expected?: string,
  ): Promise<GroupChange & { warning: string | undefined }> {
    await this.#store.catchUp();
    const group = this.#parse(namespace, text, this.#validator(author, namespace));
    const savedBy = group.sourceTenants && author.entries;
    const stored = { ...this.#owned(author, namespace, group), savedBy };
    const before = this.#store.replacedBy(stored);
    // A tool that writes back what it has read does not separate an SLO from its source.
    const isSame = before && isDeepStrictEqual(groupDocument(before.group), groupDocument(group));
    await this.#store.put({ ...stored, slo: isSame ? before.slo : undefined }, expected);
    return { ...changeOf(before?.group, group), warning: narrowerScopeWarning(author, stored) };
  }

  /** Creates or replaces the SLOs of a Sloth file, if all are valid. Rejects as `save`. */
  async saveSlos(
    author: RuleAuthor,
    namespace: string,
    text: string,
    expected?: string,
  ): Promise<{ ids: string[]; warnings: string[] }> {
    await this.#store.catchUp();
    const { tenantLabel } = this.#owners;
    const documents = this.#decode(namespace, this.#validator(author, namespace), (checks) =>
      parseNamespaces(text, namespace, {
        ...checks,
        enforcedLabels: author.tenant && tenantLabel ? [tenantLabel] : [],
      }),
    );
    const slos = documents.flatMap((document) => document.slos ?? []);
    const ids = slos.map(({ id }) => id);
    if (ids.length === 0 || documents.some((document) => document.groups.length > 0 && !document.slos))
      throw new CodedError('bad_data', 'the body must be a Sloth file or a PrometheusServiceLevel');
    if (new Set(ids).size < ids.length)
      throw new CodedError('bad_data', 'SLOs of the same name need different namespaces');
    if (expected !== undefined && ids.length > 1)
      throw new CodedError('bad_data', 'If-Match and If-None-Match apply to one SLO, not to several');
    const groups = slos.flatMap((slo) =>
      slo.groups.map((group) => ({ ...this.#owned(author, namespace, group), slo: slo.source })),
    );
    const warnings = groups
      .flatMap((stored) => [
        relabelWarning(this.#store.replacedBy(stored), stored),
        narrowerScopeWarning(author, stored),
      ])
      .filter((one) => one !== undefined);
    // One command for each SLO, so that it fits into a Raft message.
    for (const pair of Map.groupBy(groups, ({ slo }) => slo).values())
      await this.#store.putAll(pair, expected);
    return { ids, warnings: [...new Set(warnings)] };
  }

  /** Rejects with CodedError `not_found` also if the groups no longer follow from one source. */
  async getSlo(
    author: RuleAuthor,
    namespace: string,
    id: string,
  ): Promise<{ source: object; version: string }> {
    const [burn, budget] = await this.#sloGroups(author, namespace, id);
    if (burn?.slo !== undefined && isDeepStrictEqual(burn.slo, budget?.slo))
      return { source: burn.slo, version: this.#store.versionOf(burn) };
    throw new CodedError(
      'not_found',
      `SLO "${id}" has no source, because its groups were saved or changed as rules; load its file again`,
    );
  }

  async deleteSlo(author: RuleAuthor, namespace: string, id: string, expected?: string): Promise<void> {
    await this.#store.remove(await this.#sloGroups(asOneOwner(author), namespace, id), expected);
  }

  async #sloGroups(author: RuleAuthor, namespace: string, id: string): Promise<StoredGroup[]> {
    await this.#store.catchUp();
    const groups = sloGroupNames(id).flatMap((group) => this.#find(author, { namespace, group }));
    if (groups.length > 0) return groups;
    throw new CodedError(
      'not_found',
      `namespace "${namespace}" has no stored SLO "${id}"; "torchring slos list" shows the namespace, team and tenant to name`,
    );
  }

  #validator(author: RuleAuthor, namespace: string): typeof checkLimits {
    return (parsed, report) => {
      checkLimits(parsed, report);
      if ((parsed.sourceTenants ?? parsed.tenant) && this.#owners.tenantLabel === undefined)
        report('the policy file has no tenants section', parsed.tenant ? 'tenant' : 'source_tenants');
      else if ((parsed.tenant ?? author.tenant) !== author.tenant)
        report('it must be the tenant of the X-Scope-OrgID header', 'tenant');
      const stored = this.#owned(author, namespace, parsed);
      const remedy = narrowerScopeWarning(author, stored);
      const withRemedy: typeof report = (message, at) =>
        report(remedy ? `${message} (${remedy})` : message, at);
      checkConfinement(author, this.#catalog.configOf(stored, []), withRemedy, this.#checks);
      checkForeignWrites(parsed, this.#owners.overlaps(ownershipOfGroup(stored)), report);
    };
  }

  /** Resolves with the names of the deleted groups' rules. */
  async delete(author: RuleAuthor, path: Path, expected?: string): Promise<string[]> {
    await this.#store.catchUp();
    const groups = this.#find(asOneOwner(author), path);
    if (groups.length > 0) await this.#store.remove(groups, expected);
    return groups.flatMap(({ group }) => ruleNames(group));
  }

  /** For a backup. */
  all(): StoredGroup[] {
    return this.#store.all();
  }

  /** Adds a group of a backup, unless the cluster has one of that name. */
  async restore(item: object): Promise<'added' | 'present'> {
    const {
      namespace,
      owners,
      savedBy,
      savedSelectors,
      tenantLabel,
      qualifier,
      slo,
      group: given,
    } = item as StoredGroup;
    const { tenant } = given;
    const group = { ...this.#parse(namespace, JSON.stringify(groupDocument(given)), checkLimits), tenant };
    restoredOwnership({ tenant, tenantLabel, owners });
    const hasNoSelectors = savedSelectors !== undefined && compileScope(savedSelectors).length === 0;
    if (hasNoSelectors || savedBy?.some(({ name }) => !name) || !/^[\w.~-]+$/.test(qualifier ?? '-'))
      throw new CodedError('bad_data', 'its restrictions are invalid');
    return this.#store.restore({
      namespace,
      group,
      tenantLabel,
      owners,
      qualifier,
      savedBy,
      savedSelectors,
      slo,
    });
  }

  #decode<T>(namespace: string, validateGroup: typeof checkLimits, parse: (checks: RuleFileChecks) => T): T {
    const problem = nameProblem('namespace', namespace);
    if (problem !== undefined) throw new CodedError('bad_data', problem);
    return AnchoredRegex.withBudget(repetitionsMax, () =>
      parse({ ...this.#checks, charactersMax, validateGroup }),
    );
  }

  #parse(namespace: string, text: string, validateGroup: typeof checkLimits): GroupDefinition {
    const group = this.#decode(namespace, validateGroup, (checks) => parseRuleGroup(text, namespace, checks));
    if (group === undefined)
      throw new CodedError('bad_data', 'the body must be one rule group in YAML, with a name and rules');
    return group;
  }

  #owned(caller: RuleAuthor, namespace: string, definition: GroupDefinition): StoredGroup {
    const author = asOneOwner(caller);
    const group = { ...definition, tenant: author.tenant };
    const storedAs = (qualifier?: string): StoredGroup | undefined =>
      this.#store.replacedBy({ namespace, group, qualifier });
    const team = teamOf(author.owners);
    const [own] = this.#find(author, { namespace, group: group.name });
    const qualifier = own ? own.qualifier : team && freeId(team, (id) => storedAs(id) !== undefined);
    const replaced = storedAs(qualifier);
    const ownership = this.#owners.afterSave(author, replaced && ownershipOfGroup(replaced));
    if (ownership === undefined)
      throw new CodedError(
        'forbidden',
        `group "${group.name}" in namespace "${namespace}" was saved with other selectors than you have now; choose another namespace or name, or ask an admin for a named team or for "torchring access transfer"`,
      );
    return { namespace, group, tenantLabel: ownership.tenantLabel, owners: ownership.owners, qualifier };
  }

  /** A team's names are its own, so an admin who names no team neither replaces nor deletes its groups. */
  #find(author: RuleAuthor, path: Path): StoredGroup[] {
    const open = this.#store
      .all()
      .filter(
        ({ namespace, group }) =>
          group.tenant === author.tenant &&
          namespace === (path.namespace ?? namespace) &&
          group.name === (path.group ?? group.name),
      )
      .filter((stored) => this.#owners.isOpenTo(author, ownershipOfGroup(stored)));
    const own = open.filter(
      (stored) =>
        stored.qualifier !== undefined &&
        author.owners?.some((owner) => this.#owners.belongsTo(owner, ownershipOfGroup(stored))),
    );
    const shared = open.filter(({ qualifier }) => qualifier === undefined);
    const { localNameOf } = this.#store.kind;
    const names = new Set(own.map(localNameOf));
    if (names.size < own.length)
      throw new CodedError(
        'bad_data',
        'several of your teams have a group of the same name; choose one with --team or the parameter "team"',
      );
    return [...own, ...shared.filter((stored) => !names.has(localNameOf(stored)))];
  }
}
