/**
 * The one list of a node's rule groups: those of its files and of operator resources, and those that the rules API has
 * stored in Raft. Each is confined to its tenant and to the present selectors of its owners.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  apiFile,
  confinementOf,
  type RuleGroupConfig,
  ruleGroupKey,
  selectorsOfOwners,
} from '../../alerts/rules/index.ts';
import { holderOfGroup, type RuleGroupStore, type StoredGroup } from '../../alerts/state/index.ts';
import type { Clock, Problem, Timer } from '../../lib/base/index.ts';
import type { RuleOwner } from '../../lib/model/index.ts';
import type { RuleOptions } from './messages.ts';
import type { RuleManager } from './rule_manager.ts';

/** Every worker gets the whole list, so changes are collected, and for longer as the list grows. */
const collectMsMin = 100;
const collectMsPerGroup = 0.5;

export interface ConfiguredRules {
  readonly groups: readonly RuleGroupConfig[];
  readonly options: RuleOptions;
  readonly owners: readonly RuleOwner[];
  /** In this node's policy file. */
  readonly tenantLabel: string | undefined;
}

interface Deps {
  readonly store: Pick<RuleGroupStore, 'all'>;
  readonly manager: Pick<RuleManager, 'configure'>;
  /** In the policy in force. */
  readonly tenantLabel: () => string | undefined;
  readonly clock: Clock;
}

export class RuleCatalog {
  readonly #deps: Deps;
  #configured: ConfiguredRules | undefined;
  #owners = new Map<string, RuleOwner[]>();
  #groups = new Map<string, RuleGroupConfig>();
  /** What `#groups` was made from, besides the configuration. */
  #inputs: readonly unknown[] = [];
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

  get tenantLabel(): string | undefined {
    return this.#deps.tenantLabel() ?? this.#configured?.tenantLabel;
  }

  configure(configured: ConfiguredRules): void {
    this.#configured = configured;
    this.#owners = Map.groupBy(configured.owners, entryName);
    this.#inputs = [];
    this.#publish();
  }

  /** Call when the stored groups or the policy may have changed. */
  refresh(): void {
    this.#timer ??= this.#deps.clock.after(collectMsMin + collectMsPerGroup * this.#groups.size, () => {
      this.#timer = undefined;
      this.#publish();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The stored group as it runs now. */
  configOf(stored: StoredGroup): RuleGroupConfig {
    const { namespace, group } = stored;
    const confinement = confinementOf({
      ...group,
      tenantLabel: this.tenantLabel ?? stored.tenantLabel,
      selectors: selectorsOfOwners(this.ownersOf(stored)),
      holder: holderOfGroup(stored),
    });
    return { ...group, file: apiFile(group.tenant, namespace), namespace, confinement };
  }

  /** An owner that has left the access file keeps the saved selectors: removing a user must not stop a team's alerts. */
  ownersOf({ owners }: StoredGroup): RuleOwner[] | undefined {
    return owners?.map((saved) => {
      const entries = this.#owners.get(entryName(saved)) ?? [];
      // A name is listed twice while its token is rotated.
      const isUnambiguous = entries.every((entry) => isDeepStrictEqual(entry, entries[0]));
      return (isUnambiguous ? entries[0] : undefined) ?? saved;
    });
  }

  hasLostOwner({ owners = [] }: StoredGroup): boolean {
    return owners.some((owner) => !this.#owners.has(entryName(owner)));
  }

  problems(): Problem[] {
    if (this.#configured === undefined) return [];
    const lacksTenant = ({ group }: StoredGroup): boolean =>
      group.tenant !== undefined && this.tenantLabel === undefined;
    const [first, ...others] = this.#deps.store
      .all()
      .filter((one) => this.hasLostOwner(one) || lacksTenant(one));
    if (first === undefined) return [];
    const reason = lacksTenant(first)
      ? `the tenant ${first.group.tenant}, but the policy has no tenants section`
      : `${first.owners?.map(entryName).join(' and ')}, which the access file does not list as an editor with selectors`;
    const more = others.length > 0 ? `, as do ${others.length} more without an owner` : '';
    const message = `Rule group "${first.group.name}" in namespace "${first.namespace}" belongs to ${reason}. It runs with the restrictions that it was saved with${more}`;
    return [{ code: 'rule_owner_missing', severity: 'warning', message }];
  }

  #publish(): void {
    if (this.#configured === undefined) return;
    const { tenantLabel } = this;
    const stored = this.#deps.store.all();
    const inputs = [tenantLabel, ...stored];
    if (inputs.length === this.#inputs.length && inputs.every((input, i) => input === this.#inputs[i]))
      return;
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

const entryName = ({ kind, name }: RuleOwner): string => `${kind} ${name}`;
