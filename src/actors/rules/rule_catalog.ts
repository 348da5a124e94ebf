/**
 * The one list of a node's rule groups: those of its files and of operator resources, and those that the rules API has
 * stored in Raft. Each is confined to its tenant and to the present rights of its editors.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  apiFile,
  checkConfinement,
  confinementOf,
  type RuleFileChecks,
  type RuleGroupConfig,
  ruleGroupKey,
  selectorsOfOwners,
} from '../../alerts/rules/index.ts';
import { type RuleGroupStore, ruleGroupKind, type StoredGroup } from '../../alerts/state/index.ts';
import type { Clock, Problem, Timer } from '../../lib/base/index.ts';
import { type AccessEntry, isSubscope, type RuleOwner, type SeriesScope } from '../../lib/model/index.ts';
import { entryName, type Owners } from '../../storage/documents/index.ts';
import type { RuleOptions } from './messages.ts';
import type { RuleManager } from './rule_manager.ts';

/** Every worker gets the whole list, so changes are batched, with a delay that grows with the list. */
const collectMsMin = 100;
const collectMsPerGroup = 0.5;

export interface ConfiguredRules {
  readonly groups: readonly RuleGroupConfig[];
  readonly options: RuleOptions;
  /** Undefined if the entries may read all series. */
  readonly readableBy: (entries: readonly AccessEntry[], tenantLabel: string) => SeriesScope | undefined;
}

interface Deps {
  readonly store: Pick<RuleGroupStore, 'all'>;
  readonly manager: Pick<RuleManager, 'configure'>;
  readonly owners: Owners;
  readonly checks: RuleFileChecks;
  readonly clock: Clock;
}

export class RuleCatalog {
  readonly #deps: Deps;
  #configured: ConfiguredRules | undefined;
  #groups = new Map<string, RuleGroupConfig>();
  /** What `#groups` was made from, besides the configuration. */
  #inputs: readonly unknown[] = [];
  /** Caches, since the status is polled. `#revoked` is valid until a reload, `#misfits` until the selectors change. */
  #revoked = new WeakMap<StoredGroup, readonly string[]>();
  readonly #misfits = new WeakMap<
    StoredGroup,
    { owners: RuleOwner[] | undefined; first: string | undefined }
  >();
  #timer: Timer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** By `ruleGroupKey`. */
  get groups(): ReadonlyMap<string, RuleGroupConfig> {
    return this.#groups;
  }

  get isConfigured(): boolean {
    return this.#configured !== undefined;
  }

  /** Call after the owners are configured. */
  configure(configured: ConfiguredRules): void {
    this.#configured = configured;
    this.#revoked = new WeakMap();
    this.#inputs = [];
    this.publish();
  }

  /** Call when the stored groups or the policy may have changed. */
  refresh(): void {
    this.#timer ??= this.#deps.clock.after(collectMsMin + collectMsPerGroup * this.#groups.size, () => {
      this.#timer = undefined;
      this.publish();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The effective configuration of a stored group. */
  configOf(stored: StoredGroup): RuleGroupConfig {
    const { namespace, group } = stored;
    const confinement = confinementOf({
      ...group,
      sourceTenants: group.sourceTenants?.filter((one) => !this.#revokedTenants(stored).includes(one)),
      tenantLabel: this.#deps.owners.tenantLabel ?? stored.tenantLabel,
      selectors: selectorsOfOwners(this.#deps.owners.of(stored)),
      consumer: ruleGroupKind.consumerOf(stored),
    });
    return { ...group, file: apiFile(group.tenant, namespace), namespace, confinement };
  }

  problems(): Problem[] {
    if (this.#configured === undefined) return [];
    const all = this.#deps.store.all();
    const report = (
      code: Problem['code'],
      describe: (stored: StoredGroup) => string | undefined,
    ): Problem[] => {
      const [first, ...others] = all.filter(describe);
      if (first === undefined) return [];
      const { name, tenant } = first.group;
      const place = `namespace "${first.namespace}"${tenant === undefined ? '' : ` of tenant ${tenant}`}`;
      const more = others.length > 0 ? ` (${others.length + 1} groups are affected)` : '';
      return [
        { code, severity: 'warning', message: `Rule group "${name}" in ${place} ${describe(first)}${more}` },
      ];
    };
    return [
      ...report('rule_owner_missing', (stored) => this.#ownerProblem(stored)),
      ...report('rule_tenant_revoked', (stored) => this.#tenantProblem(stored)),
      ...report('rule_outside_selectors', (stored) => this.#selectorProblem(stored)),
    ];
  }

  #ownerProblem(stored: StoredGroup): string | undefined {
    const lacksTenant = stored.group.tenant !== undefined && this.#deps.owners.tenantLabel === undefined;
    if (!lacksTenant && !this.#deps.owners.hasLostOwner(stored)) return undefined;
    const reason = lacksTenant
      ? 'a tenant, but the policy has no tenants section'
      : `${entryNames(stored.owners)}, which the access file does not list as an editor with selectors`;
    return `belongs to ${reason}. It runs with the selectors and tenant that it was saved with`;
  }

  #tenantProblem(stored: StoredGroup): string | undefined {
    const revoked = this.#revokedTenants(stored);
    if (revoked.length === 0) return undefined;
    return `no longer reads the source_tenants [${revoked.join(', ')}], because its last editor, ${entryNames(stored.savedBy)}, has lost access to them`;
  }

  /** Repeats the validation done on save: an alert outside its selectors looks healthy until it should fire. */
  #selectorProblem(stored: StoredGroup): string | undefined {
    const owners = this.#deps.owners.of(stored);
    if (isDeepStrictEqual(owners, stored.owners)) return undefined;
    let checked = this.#misfits.get(stored);
    if (checked === undefined || !isDeepStrictEqual(checked.owners, owners)) {
      const found: string[] = [];
      checkConfinement({}, this.configOf(stored), (message) => found.push(message), this.#deps.checks);
      checked = { owners, first: found[0] };
      this.#misfits.set(stored, checked);
    }
    return (
      checked.first &&
      `does not fit the changed selectors of ${entryNames(owners)}, so it may fail or mislabel its results. Rule ${checked.first}`
    );
  }

  /** The `source_tenants` that the last editor may no longer read. A group can always read its own tenant. */
  #revokedTenants(stored: StoredGroup): readonly string[] {
    const { group, savedBy } = stored;
    const tenantLabel = this.#deps.owners.tenantLabel ?? stored.tenantLabel;
    if (savedBy === undefined || tenantLabel === undefined) return [];
    const known = this.#revoked.get(stored);
    if (known !== undefined) return known;
    const readable = this.#configured?.readableBy(savedBy, tenantLabel);
    const selectors = selectorsOfOwners(this.#deps.owners.of(stored));
    const mayRead = (tenant: string): boolean =>
      readable === undefined ||
      isSubscope(confinementOf({ tenantLabel, tenant, selectors })?.reads ?? [[]], readable);
    const revoked = group.sourceTenants?.filter((one) => one !== group.tenant && !mayRead(one)) ?? [];
    this.#revoked.set(stored, revoked);
    return revoked;
  }

  /** As `refresh`, without the delay. */
  publish(): void {
    if (this.#configured === undefined) return;
    const { tenantLabel } = this.#deps.owners;
    const stored = this.#deps.store.all();
    const inputs = [tenantLabel, ...stored];
    if (inputs.length === this.#inputs.length && inputs.every((input, i) => input === this.#inputs[i]))
      return;
    if (tenantLabel !== this.#inputs[0]) this.#revoked = new WeakMap();
    this.#inputs = inputs;
    const groups = [
      ...this.#configured.groups.map((group) => ({
        ...group,
        confinement: confinementOf({ ...group, tenantLabel }),
      })),
      ...stored.map((one) => this.configOf(one)),
    ];
    this.#groups = new Map(groups.map((group) => [ruleGroupKey(group.file, group.name), group]));
    this.#deps.manager.configure(groups, this.#configured.options);
  }
}

const entryNames = (entries: readonly AccessEntry[] = []): string => entries.map(entryName).join(' and ');
