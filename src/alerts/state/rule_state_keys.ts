/**
 * Names the Raft entries of a group's alerts: `GROUP NAME/ALERT NAME AND LABELS.CONDITION/ALERT`, each part as a digest.
 * A key depends on its own rule alone, and not on the file's path, which may differ between nodes.
 */
import { hash } from 'node:crypto';
import { Labels } from '../../lib/model/index.ts';
import { familyOf, type IdentifiedGroup, type RuleGroupConfig } from '../rules/index.ts';
import { legacyGroupIds, legacyPrefixes } from './compat/rule_state_keys_0_2.ts';

export const digest = (text: string): string => hash('sha256', text, 'base64url').slice(0, 12);

export const namespaceOf = (key: string): string => key.slice(0, key.indexOf('/'));
export const prefixOf = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1);
/** The part of a prefix that stays when the rule's expression or durations are edited. */
const stemOf = (prefix: string): string => prefix.slice(0, prefix.indexOf('.') + 1);

const without = (all: Iterable<string>, others: ReadonlySet<string>): string[] =>
  [...all].filter((each) => !others.has(each));

interface RuleKey {
  readonly identity: string;
  readonly prefix: string;
}

const keysByGroup = new WeakMap<RuleGroupConfig, readonly RuleKey[]>();

function ruleKeys(group: RuleGroupConfig): readonly RuleKey[] {
  const keys =
    keysByGroup.get(group) ??
    group.rules
      .filter(({ alert }) => alert !== '')
      .map(({ alert, labels, expr, forMs, keepFiringForMs }) => {
        const identity = JSON.stringify([alert, Labels.fromRecord({ ...group.labels, ...labels }).flat]);
        const condition = digest(`${forMs} ${keepFiringForMs} ${expr}`);
        return { identity, prefix: `${digest(familyOf(group))}/${digest(identity)}.${condition}/` };
      });
  keysByGroup.set(group, keys);
  return keys;
}

const prefixesOf = ({ config }: IdentifiedGroup): string[] => ruleKeys(config).map(({ prefix }) => prefix);

export class RuleStateKeys {
  /** Where each alerting rule of the group saves its alerts. */
  readonly prefixes: readonly string[];
  /** The first parts of all keys that the group may have to read. */
  readonly namespaces: readonly string[];
  /** The consumer that the entries are charged to. It decides the eviction order when the space is full. */
  readonly consumer: string | undefined;
  readonly #legacy: readonly string[];
  readonly #namesakes: () => readonly IdentifiedGroup[];

  /** `namesakes` returns the configured groups of this family, including this one unless it has been removed. */
  constructor(group: IdentifiedGroup, namesakes: () => readonly IdentifiedGroup[]) {
    const identities = ruleKeys(group.config).map(({ identity }) => identity);
    this.prefixes = prefixesOf(group);
    this.#legacy = legacyPrefixes(group.id, identities, digest);
    this.#namesakes = namesakes;
    const { namespace, tenant, confinement } = group.config;
    const legacyIds = (namespace ?? tenant) === undefined ? legacyGroupIds(group, namesakes()) : [];
    this.consumer = confinement?.consumer;
    this.namespaces = [familyOf(group.config), ...legacyIds].map(digest);
  }

  /** The prefixes of all configured rules that share the group's namespace. */
  claimed(): Set<string> {
    return new Set(this.#namesakes().flatMap(prefixesOf));
  }

  /** For each rule, the stored prefix that it resumes from, if any. */
  sources(stored: ReadonlySet<string>): (string | undefined)[] {
    const claimed = this.claimed();
    const abandoned = Map.groupBy(without(stored, claimed), stemOf);
    const empty = Map.groupBy(without(claimed, stored), stemOf);
    return this.prefixes.map((prefix, i) => {
      const exact = [prefix, this.#legacy[i] as string].find((each) => stored.has(each));
      if (exact !== undefined) return exact;
      // Assume that the rule was edited while stopped, unless another rule with its name and labels could match.
      const [former, ...others] = abandoned.get(stemOf(prefix)) ?? [];
      return others.length === 0 && empty.get(stemOf(prefix))?.length === 1 ? former : undefined;
    });
  }

  /** The stored prefixes that no rule writes any more, and that no other group might resume from. */
  abandoned(stored: ReadonlySet<string>): string[] {
    const claimed = this.claimed();
    const othersStems = new Set(without([...claimed].map(stemOf), new Set(this.prefixes.map(stemOf))));
    return without(stored, claimed).filter((prefix) => !othersStems.has(stemOf(prefix)));
  }
}
