/**
 * Inhibition: a firing source alert mutes target alerts whose `equal` labels are the same (missing = empty). An
 * alert that matches both sides is not inhibited by alerts that also match both.
 */
import { type Labels, type Matcher, matchesAll } from '../../lib/model/index.ts';
import { isResolved, type StoredAlert } from './alert.ts';
import { isCanary } from './canary.ts';
import type { InhibitRule } from './config.ts';
import { type OnFault, rethrow } from './faults.ts';
import { fingerprint } from './fingerprint.ts';
import { compileMatchers } from './matchers.ts';
import { ScopeIndex } from './teams/scope_index.ts';

interface CompiledRule {
  /** The position in its file. */
  readonly index: number;
  readonly teamId: string | undefined;
  readonly source: readonly Matcher[];
  readonly target: readonly Matcher[];
  readonly equal: readonly string[];
  /** Source alerts by the values of their `equal` labels, then by fingerprint. */
  readonly sources: Map<string, Map<string, StoredAlert>>;
}

function equalKey(labels: Labels, names: readonly string[]): string {
  return JSON.stringify(names.map((name) => labels.get(name)));
}

/**
 * The prefix of the consumer of alerts from confined rule groups. Such an alert mutes only those of the same
 * consumer.
 */
export const confinedConsumerPrefix = 'rules of ';

export class Inhibitor {
  readonly #rules: readonly CompiledRule[];
  readonly #ofTeams = new ScopeIndex<CompiledRule[]>();
  /** The consumers of confined alerts, by fingerprint. */
  readonly #confined = new Map<string, string>();
  readonly #onFault: OnFault;

  constructor(rules: readonly InhibitRule[], onFault: OnFault = rethrow) {
    this.#onFault = onFault;
    const compile = (rule: InhibitRule, index: number): CompiledRule => ({
      index,
      teamId: rule.team?.id,
      source: compileMatchers(rule.sourceMatchers),
      target: compileMatchers(rule.targetMatchers),
      equal: rule.equal,
      sources: new Map(),
    });
    this.#rules = rules.filter(({ team }) => !team).map(compile);
    for (const [team, own] of Map.groupBy(rules, (rule) => rule.team))
      if (team !== undefined) this.#ofTeams.add(team.scope, own.map(compile));
  }

  #rulesFor(labels: Labels): CompiledRule[] {
    return this.#rules.concat(...this.#ofTeams.find(labels));
  }

  /** Undefined if the matchers throw. */
  #matches(rule: CompiledRule, side: 'source' | 'target', labels: Labels): boolean | undefined {
    try {
      return matchesAll(rule[side], labels);
    } catch (error) {
      const owner = rule.teamId === undefined ? '' : ` of ${rule.teamId}`;
      this.#onFault(`Failed to evaluate inhibit_rules[${rule.index}]${owner}, so it mutes nothing`, error);
      return undefined;
    }
  }

  /** Adds or updates an alert. */
  put(alert: StoredAlert): void {
    if (isCanary(alert.labels)) return;
    if (alert.consumer?.startsWith(confinedConsumerPrefix))
      this.#confined.set(alert.fingerprint, alert.consumer);
    else this.#confined.delete(alert.fingerprint);
    for (const rule of this.#rulesFor(alert.labels)) {
      if (!this.#matches(rule, 'source', alert.labels)) continue;
      const key = equalKey(alert.labels, rule.equal);
      const same = rule.sources.get(key) ?? new Map<string, StoredAlert>();
      rule.sources.set(key, same.set(alert.fingerprint, alert));
    }
  }

  forget(alert: StoredAlert): void {
    this.#confined.delete(alert.fingerprint);
    for (const rule of this.#rulesFor(alert.labels)) {
      const key = equalKey(alert.labels, rule.equal);
      const same = rule.sources.get(key);
      if (same?.delete(alert.fingerprint) === true && same.size === 0) rule.sources.delete(key);
    }
  }

  /** The fingerprint of an alert that mutes this label set, if any. A team's rules apply only on its own routes. */
  inhibitedBy(labels: Labels, nowMs: number, teamId?: string): string | undefined {
    for (const rule of this.#rulesFor(labels)) {
      if ((rule.teamId ?? teamId) !== teamId || !this.#matches(rule, 'target', labels)) continue;
      const bothSides = this.#matches(rule, 'source', labels) !== false;
      for (const source of rule.sources.get(equalKey(labels, rule.equal))?.values() ?? []) {
        if (isResolved(source, nowMs)) continue;
        if (bothSides && this.#matches(rule, 'target', source.labels) !== false) continue;
        const consumer = rule.teamId === undefined ? this.#confined.get(source.fingerprint) : undefined;
        if (consumer !== undefined && consumer !== this.#confined.get(fingerprint(labels))) continue;
        return source.fingerprint;
      }
    }
    return undefined;
  }
}
